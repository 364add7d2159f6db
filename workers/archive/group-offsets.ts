/**
 * Puts the groups' offsets of a point in place, by reading its copy of __consumer_offsets. Members join again by
 * themselves.
 * Runs on: the archivist. Touches: the store (reads), the groups' coordinators.
 */
import { type Catalog, groupsTopicName, type PartitionEntry } from '#core/archive/catalog.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { groupPartitionOf } from '#core/coordinators/common/group-partition.js'
import { decodeRecord, recordKinds } from '#core/coordinators/group/group-records.js'
import { RecordReader } from '#core/storage/log/record-batch.js'
import type { OffsetToCommit } from '#core/wire/protocol/codecs.generated.js'
import { askCoordinator } from './cluster-calls.js'
import { committedPieces } from './committed-batches.js'
import type { FillTarget } from './filler.js'
import type { ArchiveHost } from './host.js'
import type { Objects } from './objects.js'
import { eachOf } from './tasks.js'

type GroupOffset = OffsetToCommit & { readonly group: string }

/** With the longest metadata, this many offsets fit into the smallest batch. */
const offsetsPerRequest = 32
/** A group further behind than this has not merely stopped before markers and aborted records. */
const maxTrailingOffsets = 10_000

/** The last value of each key counts. Offsets of open transactions are records of another kind. */
export async function storedOffsets(objects: Objects, entry: PartitionEntry): Promise<GroupOffset[]> {
  const offsets = new Map<string, GroupOffset>()
  const reader = new RecordReader()
  for await (const { batches } of committedPieces(objects, entry, entry.start, entry.end)) {
    for (const batch of batches) {
      for (reader.over(batch); reader.next(); ) {
        const { key, value } = reader
        const record = key?.[0] === 0 && key[1] === recordKinds.offset.type ? decodeRecord(key, value) : undefined
        if (record?.kind !== 'offset') continue
        const { group, topic, partition } = record.key
        const name = `${topic}/${partition}/${group}`
        if (record.value === null) offsets.delete(name)
        else offsets.set(name, { ...record.value, group, partition, leaderEpoch: -1 })
      }
    }
  }
  return [...offsets.values()]
}

/** A group that had read everything moves to the new end, so that its lag doesn't count the leap. */
export async function restoreOffsets(
  host: ArchiveHost,
  objects: Objects,
  catalog: Catalog,
  targets: readonly FillTarget[],
): Promise<void> {
  const bySource = new Map<Uuid, FillTarget>(targets.map((target) => [target.sourceId, target]))
  const stored = [...catalog.topics.values()].find(({ name, isInternal }) => isInternal && name === groupsTopicName)
  for (const groupsEntry of stored?.partitions ?? []) {
    const groups = new Map<string, OffsetToCommit[]>()
    await eachOf(await storedOffsets(objects, groupsEntry), 8, async ({ group, ...one }) => {
      const target = bySource.get(one.topicId)
      const entry = target && catalog.topics.get(one.topicId)!.partitions[one.partition]
      if (target === undefined || entry === undefined) return
      const end = target.ends![one.partition]!
      const offset = end > entry.end && (await hasReadAll(objects, entry, one.offset)) ? end : Math.min(end, one.offset)
      if (!groups.has(group)) groups.set(group, [])
      groups.get(group)!.push({ ...one, topicId: target.topicId, offset })
    })
    if (groups.size > 0) await host.createGroupsTopic()
    await eachOf(groups, 8, ([group, offsets]) => commit(host, group, offsets))
  }
}

async function hasReadAll(objects: Objects, entry: PartitionEntry, offset: number): Promise<boolean> {
  if (offset < entry.start || entry.end - offset > maxTrailingOffsets) return false
  // A staged point lacks the rows that the standby had already.
  const first = entry.pages[0] ?? entry.chunks[0] ?? entry.tail[0]
  if (offset < (first?.baseOffset ?? entry.end)) return false
  for await (const { batches } of committedPieces(objects, entry, offset, entry.end)) {
    if (batches[Symbol.iterator]().next().done !== true) return false
  }
  return true
}

async function commit(host: ArchiveHost, group: string, all: readonly OffsetToCommit[]): Promise<void> {
  const { partitions } = host.image().topicByName(groupsTopicName)!
  const { partitionId } = partitions[groupPartitionOf(group, partitions.length)]!
  for (let at = 0; at < all.length; at += offsetsPerRequest) {
    const request = { group, memberId: '', memberEpoch: -1, offsets: all.slice(at, at + offsetsPerRequest) }
    const [problem] = (await askCoordinator(host, partitionId, 'restoreOffsets', request)).problems
    if (problem !== undefined) throw StreamBusError.fromCode(problem.code, `group ${group}: ${problem.message}`)
  }
}
