/**
 * Puts the queues of a point in place, by reading its copy of __consumer_offsets: their settings, cursors and open
 * jobs. Jobs that were under way become ready, and that attempt doesn't count.
 * Runs on: the archivist. Touches: the store (reads), the queues' coordinators.
 */
import { type Catalog, groupsTopicName, type PartitionEntry } from '#core/archive/catalog.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { hasQueues } from '#core/cluster/metadata/internal-topics.js'
import { decode, encode, type Shape } from '#core/coordinators/common/shapes.js'
import type { JobRun } from '#core/coordinators/share/job-run.js'
import { type Cursors, cursorsAt } from '#core/coordinators/share/job-window.js'
import { restoreMessages } from '#core/coordinators/share/restore-requests.js'
import { fromLogStart } from '#core/coordinators/share/share-group.js'
import { type StoredQueue, StoredQueues } from '#core/coordinators/share/share-records.js'
import { RecordReader } from '#core/storage/log/record-batch.js'
import type { LetterFacts } from '#core/wire/protocol/dead-letter-headers.js'
import { committedPieces } from './committed-batches.js'
import type { FillTarget } from './filler.js'
import { coordinatorOf, restoredOffset, unlessNameIsTaken } from './group-offsets.js'
import type { ArchiveHost } from './host.js'
import { marksSince, runsForMarks } from './lost-redrives.js'
import type { Objects } from './objects.js'
import { eachOf } from './tasks.js'

/** Roughly the size of one request's runs, which the coordinator stores in one batch. */
const partBytes = 64 * 1024
const letterTopicSetting = 'errors.deadletterqueue.topic.name'

export class QueueRestore {
  private readonly host: ArchiveHost
  private readonly objects: Objects
  private readonly catalog: Catalog
  private readonly revision: number

  constructor(host: ArchiveHost, objects: Objects, catalog: Catalog, revision: number) {
    this.host = host
    this.objects = objects
    this.catalog = catalog
    this.revision = revision
  }

  /** Restores the queues that read these topics. With the scope `all`, the others get their settings too. */
  async restore(targets: readonly FillTarget[], scope: 'topics' | 'all'): Promise<void> {
    const { host } = this
    const bySource = new Map(targets.map((target) => [target.sourceId, target]))
    for await (const { queues, lastMs } of this.storedQueues()) {
      const wanted = [...queues].flatMap(([group, queue]) => {
        const sourceIds = new Set(Array.from(queue.windows.values(), ({ topicId }) => topicId))
        const own = [...sourceIds].flatMap((topicId) => bySource.get(topicId) ?? [])
        return queue.facts !== undefined && (own.length > 0 || scope === 'all') ? { group, queue, own } : []
      })
      if (wanted.length > 0 && !hasQueues(host.image())) {
        await host.createGroupsTopic()
        await host.change({ type: 'useQueues', version: 1 })
      }
      await eachOf(wanted, 8, async ({ group, queue, own }) => {
        const marks = await this.lateMarks(group, queue, targets, lastMs)
        await unlessNameIsTaken(host, `queue ${group}`, this.restoreOne(group, queue, own, marks))
      })
    }
  }

  /** Deletes the queues that a former primary still has, because the other region has deleted them meanwhile. */
  async dropOthers(): Promise<void> {
    const { host, revision } = this
    if (!hasQueues(host.image())) return
    const kept = new Set<string>()
    for await (const { queues } of this.storedQueues()) {
      for (const [group, { facts }] of queues) if (facts?.exists === true) kept.add(group)
    }
    const { api, request, response } = restoreMessages.names
    await eachOf(host.image().topicByName(groupsTopicName)!.partitions, 4, async ({ partitionId }) => {
      for (let after: string | undefined = ''; after !== undefined;) {
        const answer: Uint8Array = await host.coordinate(partitionId, api, encode(request, { after }))
        const names = decode(response, answer)
        const others = names.filter((group) => !kept.has(group))
        await eachOf(others, 8, (group) => this.send(restoreMessages.drop, { revision, group }))
        after = names.at(-1)
      }
    })
  }

  /** Yields those of one coordinator at a time, which bounds the memory, with the time of its last record. */
  private async *storedQueues(): AsyncGenerator<{ queues: ReadonlyMap<string, StoredQueue>; lastMs: number }> {
    const reader = new RecordReader()
    for (const entry of [...this.catalog.topics.values()].find((topic) => topic.hasQueues)?.partitions ?? []) {
      const stored = new StoredQueues()
      let lastMs = 0
      for await (const { batches } of committedPieces(this.objects, entry, entry.start, entry.end)) {
        for (const batch of batches) {
          // A client's transaction brings its own clock.
          if (!batch.isTransactional) lastMs = batch.maxTimestamp
          for (reader.over(batch); reader.next();) if (reader.keyStart >= 0) stored.load(reader.key!, reader.value)
        }
      }
      yield { queues: stored.queues, lastMs }
    }
  }

  /** A dead-letter topic that isn't restored has seen what happened after the point, so its marks stand. */
  private async lateMarks(group: string, { facts }: StoredQueue, targets: readonly FillTarget[], sinceMs: number) {
    const name = facts!.entries[letterTopicSetting]
    const topic = targets.map(({ sourceId }) => this.catalog.topics.get(sourceId)!).find((one) => one.name === name)
    const marks: LetterFacts[][] = []
    for (const entry of topic?.partitions ?? []) marks.push(await marksSince(this.objects, entry, group, sinceMs))
    return marks.flat()
  }

  private async restoreOne(
    group: string,
    queue: StoredQueue,
    targets: readonly FillTarget[],
    marks: readonly LetterFacts[],
  ): Promise<void> {
    const { revision } = this
    const facts = { ...queue.facts!, letterSources: queue.facts!.letterSources.withoutVersions() }
    const topicIds = targets.map(({ topicId }) => topicId)
    await this.send(restoreMessages.queue, { revision, group, facts, totals: queue.totals, topicIds })
    for (const { topicId, sourceId, ends } of targets) {
      const { name, partitions } = this.catalog.topics.get(sourceId)!
      await eachOf(partitions.entries(), 4, async ([partition, entry]) => {
        const stored = queue.windows.get(`${sourceId}/${partition}`)
        // The queue had yet to learn of a new partition, or has reached its limit of partitions.
        if (stored === undefined && queue.windows.size >= queueLimits.partitions) return
        const known = stored?.cursors ?? { ...cursorsAt(-1, 0), beginOffset: fromLogStart }
        const open = restoredRuns(stored?.runs.values() ?? [], entry)
        const own = marks.filter((mark) => mark.topic === name && mark.partition === partition)
        const failed = runsForMarks(own, open, known, entry)
        const cursors = await this.restoredCursors(known, entry, ends![partition]!)
        // The coordinator knows the partition's id.
        const window = { topicId, partition, partitionId: -1, kind: 'changed', cursors } as const
        for (const [part, runs] of inParts([...open, ...failed]).entries()) {
          await this.send(restoreMessages.window, { revision, group, part, window: { ...window, runs } })
        }
      })
    }
  }

  private async restoredCursors(cursors: Cursors, entry: PartitionEntry, endOffset: number): Promise<Cursors> {
    if (cursors.offset < 0) return cursors
    const offset = await restoredOffset(this.objects, entry, cursors.offset, endOffset)
    const { beginOffset, floorOffset } = cursors
    return {
      ...cursors,
      offset,
      beginOffset: Math.min(beginOffset, offset),
      floorOffset: Math.min(floorOffset, offset),
    }
  }

  private async send<Asked extends { readonly group: string }>(
    { api, request }: { readonly api: number; readonly request: Shape<Asked> },
    asked: Asked,
  ): Promise<void> {
    await this.host.coordinate(coordinatorOf(this.host, asked.group), api, encode(request, asked))
  }
}

/** A point may lack the newest records of a topic that isn't synced at each write, and so may one that isn't whole. */
export function restoredRuns(stored: Iterable<JobRun>, { end }: Pick<PartitionEntry, 'end'>): JobRun[] {
  const runs = [...stored].filter(({ offset }) => offset < end).sort((one, other) => one.rank - other.rank)
  for (const run of runs) {
    run.count = Math.min(run.count, end - run.offset)
    if (run.state !== 'locked') continue
    run.state = 'ready'
    run.attempts--
    run.isAlone = false
  }
  return runs
}

/** Returns at least one part. */
function inParts(runs: readonly JobRun[]): JobRun[][] {
  const parts: JobRun[][] = [[]]
  let sizeBytes = 0
  for (const run of runs) {
    if (sizeBytes >= partBytes) {
      parts.push([])
      sizeBytes = 0
    }
    parts.at(-1)!.push(run)
    sizeBytes += 48 + 3 * run.reason.length
  }
  return parts
}
