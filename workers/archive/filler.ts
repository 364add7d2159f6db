/**
 * Fills the partitions that this broker leads from a point, for a restore or a standby. Batches go in at their own
 * offsets, so the log's end is the only checkpoint, and a repeated call does no harm.
 * Runs on: the archive worker. Touches: the store (reads), the shards' rings.
 */
import type { ArchiveProblem } from '#core/archive/archive-api.js'
import type { PartitionEntry } from '#core/archive/catalog.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { isTiered } from '#core/base/config/topic-config.js'
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { PartitionPlace } from '#core/cluster/metadata/metadata-image.js'
import type { Archives, Place } from './archives.js'
import { asCopy, gapCopies } from './batches.js'
import { committedPieces } from './committed-batches.js'
import type { ArchiveHost } from './host.js'
import { checkInvariants } from './invariants.js'
import type { Objects } from './objects.js'
import { problemOf } from './refusal.js'
import { eachOf } from './tasks.js'

export interface FillTarget {
  readonly topicId: Uuid
  readonly sourceId: Uuid
  /**
   * By partition: the log takes all committed records, and then a gap up to this offset. Without it, the log is filled
   * up to the stable end, so that a later point can continue it.
   */
  readonly ends?: readonly number[] | undefined
}

export interface FillCall {
  readonly place: Place
  /** The object of the point. */
  readonly point: string
  readonly targets: readonly FillTarget[]
}

export interface FillResult {
  /** For each partition that this broker leads: its id, its end, and whether it is done. */
  readonly partitions: readonly (readonly [number, number, boolean])[]
  readonly problems: readonly ArchiveProblem[]
}

interface Fill extends PartitionPlace {
  readonly entry: PartitionEntry
  readonly finalEnd: number | undefined
}

/** A call reports its progress after about this time. */
export const fillBudgetMs = 2000
/** A call that continues within a tail reads all its markers again, so a tail that has begun gets more time. */
const tailBudgetMs = 30_000
const partitionsAtOnce = 4

export class Filler {
  private readonly host: ArchiveHost
  private readonly archives: Archives
  /** Two calls for one partition would refuse each other's batches. */
  private readonly busy = new Set<number>()

  constructor(host: ArchiveHost, archives: Archives) {
    this.host = host
    this.archives = archives
  }

  /** Returns the id and the end of each partition that this broker leads. */
  async ends(): Promise<[number, number][]> {
    const { host } = this
    const ids = host.image().topics.flatMap(({ partitions }) => partitions.map(({ partitionId }) => partitionId))
    const endOf = async (id: number): Promise<[number, number]> => [id, (await host.logs.cut(id)).highWatermark]
    const results = await Promise.allSettled(ids.filter((id) => host.holds(id)).map(endOf))
    return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
  }

  async fill({ place, point, targets }: FillCall): Promise<FillResult> {
    const { host } = this
    const repository = this.archives.at(place)
    const { topics } = await repository.catalog(point)
    const fills = targets.flatMap(({ topicId, sourceId, ends }): Fill[] => {
      const topic = host.image().topicById(topicId)
      return topics.get(sourceId)!.partitions.flatMap((entry, number) => {
        const partition = topic?.partitions[number]
        if (partition === undefined || !host.holds(partition.partitionId)) return []
        return { topic: topic!, partition, entry, finalEnd: ends?.[number] }
      })
    })
    for (const {
      partition: { partitionId },
      entry: { hold },
    } of fills) {
      if (hold !== undefined) host.logs.tell(partitionId, { kind: 'primaryHold', partitionId, hold })
    }
    const cuts = await Promise.allSettled(fills.map(({ partition }) => host.logs.cut(partition.partitionId)))
    const untilMs = host.clock.steadyMs() + fillBudgetMs
    const partitions: [number, number, boolean][] = []
    const problems: ArchiveProblem[] = []
    await eachOf(fills.entries(), partitionsAtOnce, async ([index, fill]) => {
      const [cut, { partitionId, partition }] = [cuts[index]!, fill.partition]
      if (cut.status === 'rejected' || this.busy.has(partitionId)) return
      const log = { start: cut.value.start, end: cut.value.highWatermark }
      this.busy.add(partitionId)
      const isDone = await this.fillOne(repository.objects, fill, log, untilMs).catch((error: unknown) => {
        const { name, retriable } = StreamBusError.from(error)
        const hasPassed = name === 'UNKNOWN_TOPIC_ID' || (retriable && !/^ARCHIVE_|^DISK_|STORAGE/.test(name))
        if (!hasPassed) problems.push(problemOf(`${fill.topic.name}-${partition} can't be filled`, error))
        return false
      })
      this.busy.delete(partitionId)
      partitions.push([partitionId, log.end, isDone])
    })
    return { partitions, problems: problems.slice(0, 5) }
  }

  /** Keeps `log` up to date, and returns whether the partition is done. */
  private async fillOne(
    objects: Objects,
    fill: Fill,
    log: { start: number; end: number },
    untilMs: number,
  ): Promise<boolean> {
    const { logs, clock } = this.host
    const {
      topic,
      entry,
      finalEnd,
      partition: { partitionId },
    } = fill
    const recordsEnd = finalEnd === undefined ? entry.stable : entry.end
    // The older records of a tiered topic stay in the archive.
    const start = topic.archive?.isAdopting === true && isTiered(topic.configs) ? entry.chunkedEnd : entry.start
    let timeMs = 0
    const appendUpTo = async (endOffset: number, batches: Uint8Array[] = [], nextOffset = log.end): Promise<void> => {
      // A transaction above the stable end may still commit, and a later point couldn't fill in its records.
      const isDecided = finalEnd !== undefined || endOffset <= entry.stable
      checkInvariants(this.host, () => assert(isDecided, 'a standby is filled only up to the stable end'))
      await logs.append(partitionId, [...batches, ...gapCopies(nextOffset, endOffset, timeMs)])
      log.end = Math.max(nextOffset, endOffset)
    }
    if (log.end < recordsEnd) {
      if (clock.steadyMs() > untilMs) return false
      for await (const piece of committedPieces(objects, entry, Math.max(start, log.end), recordsEnd)) {
        const batches: Uint8Array[] = []
        let nextOffset = log.end
        for (const batch of piece.batches) {
          timeMs = batch.maxTimestamp
          batches.push(...gapCopies(nextOffset, batch.baseOffset, timeMs), asCopy(batch))
          nextOffset = batch.lastOffset + 1
        }
        timeMs = piece.gapMs ?? timeMs
        await appendUpTo(piece.endOffset, batches, nextOffset)
        const extraMs = log.end > entry.chunkedEnd ? tailBudgetMs : 0
        if (log.end < recordsEnd && clock.steadyMs() > untilMs + extraMs) return false
      }
    }
    if (log.end < (finalEnd ?? recordsEnd)) await appendUpTo(finalEnd ?? recordsEnd)
    // A tiered topic of a standby gets its start through the metadata.
    const mayTrim = !isTiered(topic.configs) || topic.archive?.state === 'restoring'
    if (log.start < start && mayTrim) await logs.trim(partitionId, start)
    return true
  }
}
