/**
 * Decides when the sweep runs, and says what `backup forget` has erased and what it hasn't.
 * Runs on: the archivist. Touches: the store.
 */
import type { Erasure } from '#core/archive/archive-api.js'
import { type Catalog, isBefore, type PartitionEntry, userTopicsOf } from '#core/archive/catalog.js'
import { topicConfigOf } from '#core/base/config/topic-config.js'
import type { Archives } from './archives.js'
import type { ArchiveHost } from './host.js'
import type { Ownership } from './ownership.js'
import { isCompactable } from './partition-upload.js'
import { listText } from './refusal.js'
import type { Rounds } from './rounds.js'
import { Sweep, type SweepOutcome } from './sweep.js'
import { Alarm } from './tasks.js'

const dayMs = 86_400_000
const sharedPacks =
  'The oldest point shares packs with earlier ones, and those may hold deleted records. Repeat this once open ' +
  'transactions have ended, and all partitions are current.'

export class Sweeper {
  readonly alarm: Alarm
  /** The outcome of the last finished sweep, with the number of its point. */
  last: (SweepOutcome & { readonly point: number }) | undefined
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly ownership: Ownership
  private readonly rounds: Rounds
  private running: Sweep | undefined
  private error: unknown
  /** A sweep of this point or a later one is due. */
  private wantedPoint = -1

  constructor(host: ArchiveHost, archives: Archives, ownership: Ownership, rounds: Rounds) {
    this.host = host
    this.archives = archives
    this.ownership = ownership
    this.rounds = rounds
    this.alarm = new Alarm(host.clock)
  }

  /** Returns the time until the next step. */
  async step(): Promise<number> {
    const { host, rounds } = this
    const intervalMs = Math.min(dayMs, host.config.backupRetentionMs / 2)
    const isCurrent = rounds.outcome?.catalog.head.archiveId === host.image().archive?.point?.archiveId
    const catalog = rounds.error === undefined && isCurrent ? rounds.outcome?.catalog : undefined
    const sinceMs = host.clock.timeMs() - (rounds.sweptMs ?? catalog?.head.sweptMs ?? 0)
    const isDue = this.wantedPoint > (this.last?.point ?? -1) || Math.abs(sinceMs) >= intervalMs
    if (catalog === undefined || !isDue) return Math.min(60_000, intervalMs / 4)
    this.running = new Sweep(host, this.archives.own, this.ownership)
    const outcome = await this.running.run(catalog).catch((error: unknown) => {
      this.error = error
      throw error
    })
    rounds.sweptMs = host.clock.timeMs()
    this.last = { ...outcome, point: catalog.head.number }
    this.error = undefined
    if (outcome.deleted > 0) host.log('info', `archive: deleted ${outcome.deleted} objects that no point needs`)
    for (const sentence of outcome.undeleted) host.log('info', `archive: ${sentence}`)
    return Math.min(60_000, intervalMs / 4)
  }

  want(point: number): void {
    this.wantedPoint = Math.max(this.wantedPoint, Math.min(point, this.host.image().archive?.point?.number ?? -1))
    this.alarm.ring()
  }

  /** Throws the failure of the sweep, which goes on trying. */
  async erase(point: number): Promise<Erasure> {
    const { last, error, running } = this
    if (last === undefined || last.point < point) {
      this.error = undefined
      this.want(point)
      if ((error ?? this.rounds.error) !== undefined) throw error ?? this.rounds.error
      return { isDone: false, deleted: running?.deleted ?? 0, left: [] }
    }
    const { head } = (await this.archives.noted())!
    const left = remainsIn(await this.archives.at('own').catalogAt(head, head.horizon))
    if (this.host.config.peerArchiveUrl !== '') {
      const command = '`streambus --server OTHER_REGION backup forget --before 0s`'
      left.push(`The other region has points of its own. To give up those, run ${command}.`)
    }
    return { isDone: true, deleted: last.deleted, left: [...last.undeleted, ...left] }
  }
}

/** Objects are deleted whole, so the oldest point's may hold more than its records. */
function remainsIn(catalog: Catalog): string[] {
  const topics = userTopicsOf(catalog)
  const namesWith = (holds: (entry: PartitionEntry) => boolean): string[] =>
    topics.flatMap(({ name, partitions }) => (partitions.some(holds) ? name : []))
  const beginsEarly = ({ start, pages, chunks, tail }: PartitionEntry): boolean => {
    const first = pages[0] ?? chunks[0] ?? tail[0]
    return first !== undefined && (first.baseOffset < start || first.beginsEarly === true)
  }
  const entries = [...catalog.topics.values()].flatMap(({ partitions }) => partitions)
  const sharesPacks = entries.some(({ tail }) => tail.some((row) => isBefore(row, catalog.head.number)))
  const remains = [
    [namesWith(beginsEarly), 'Some deleted records of NAMES share a chunk with live ones, and stay until those go.'],
    [
      topics.flatMap(({ name, configs }) => (isCompactable(topicConfigOf(configs)) ? name : [])),
      'Replaced values of NAMES stay until the archive has twice the size of the log.',
    ],
  ] as const
  return [
    ...remains.flatMap(([names, sentence]) => (names.length === 0 ? [] : sentence.replace('NAMES', listText(names)))),
    ...(sharesPacks ? [sharedPacks] : []),
  ]
}
