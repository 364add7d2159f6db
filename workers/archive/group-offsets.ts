/**
 * Puts the groups' offsets of a point in place, by reading its copy of __consumer_offsets. Members join again by
 * themselves.
 * Runs on: the archivist. Touches: the store (reads), the groups' coordinators.
 */
import { type Catalog, groupsTopicName, isArchived, type PartitionEntry } from '#core/archive/catalog.js'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { groupPartitionOf } from '#core/coordinators/common/group-partition.js'
import { decodeRecord, recordKinds } from '#core/coordinators/group/group-records.js'
import { RecordReader } from '#core/storage/log/record-batch.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import type { OffsetToCommit } from '#core/wire/protocol/codecs.generated.js'
import { askCoordinator } from './cluster-calls.js'
import { committedPieces } from './committed-batches.js'
import type { FillTarget } from './filler.js'
import type { ArchiveHost } from './host.js'
import type { Objects } from './objects.js'
import { eachOf } from './tasks.js'

type GroupOffset = OffsetToCommit & { readonly group: string }

const { Api } = codecs
const listGroups = [Api.ListGroups, codecs.writeListGroupsRequest, codecs.readListGroupsResponse] as const
const fetchOffsets = [Api.FetchOffsets, codecs.writeFetchOffsetsRequest, codecs.readFetchOffsetsResponse] as const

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
      for (reader.over(batch); reader.next();) {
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
export async function restoredOffset(
  objects: Objects,
  entry: PartitionEntry,
  offset: number,
  end: number,
): Promise<number> {
  return end > entry.end && (await hasReadAll(objects, entry, offset)) ? end : Math.min(end, offset)
}

/** A name belongs to a consumer group or to a queue, and may have changed sides since the point. */
export function unlessNameIsTaken(host: ArchiveHost, subject: string, restoring: Promise<void>): Promise<void> {
  return restoring.catch((error: unknown) => {
    if (!StreamBusError.is(error) || error.name !== 'GROUP_ID_NOT_FOUND') throw error
    host.log('warn', `archive: ${subject} was not restored: ${error.message}`)
  })
}

export function coordinatorOf(host: ArchiveHost, group: string): number {
  const { partitions } = host.image().topicByName(groupsTopicName)!
  return partitions[groupPartitionOf(group, partitions.length)]!.partitionId
}

/** Returns the keys of the offsets that it has set. */
export async function restoreOffsets(
  host: ArchiveHost,
  objects: Objects,
  catalog: Catalog,
  targets: readonly FillTarget[],
): Promise<ReadonlySet<string>> {
  const keys = new Set<string>()
  const bySource = new Map<Uuid, FillTarget>(targets.map((target) => [target.sourceId, target]))
  const stored = [...catalog.topics.values()].find(({ name, isInternal }) => isInternal && name === groupsTopicName)
  for (const groupsEntry of stored?.partitions ?? []) {
    const groups = new Map<string, OffsetToCommit[]>()
    await eachOf(await storedOffsets(objects, groupsEntry), 8, async ({ group, ...one }) => {
      const target = bySource.get(one.topicId)
      const entry = target && catalog.topics.get(one.topicId)!.partitions[one.partition]
      if (target === undefined || entry === undefined) return
      const offset = await restoredOffset(objects, entry, one.offset, target.ends![one.partition]!)
      if (!groups.has(group)) groups.set(group, [])
      groups.get(group)!.push({ ...one, topicId: target.topicId, offset })
      keys.add(keyOf(group, { ...one, topicId: target.topicId }))
    })
    if (groups.size > 0) await host.createGroupsTopic()
    await eachOf(groups, 8, ([group, offsets]) =>
      unlessNameIsTaken(host, `group ${group}`, commit(host, group, offsets)),
    )
  }
  return keys
}

function keyOf(group: string, { topicId, partition }: Pick<OffsetToCommit, 'topicId' | 'partition'>): string {
  return `${topicId}/${partition}/${group}`
}

/**
 * Deletes what a former primary still has beyond `kept`, because the other region has deleted it meanwhile. Offsets of
 * topics that exist only here stay.
 */
export async function dropOtherOffsets(host: ArchiveHost, kept: ReadonlySet<string>): Promise<void> {
  const isShared = (topicId: Uuid): boolean => {
    const topic = host.image().topicById(topicId)
    return topic !== undefined && isArchived(topic)
  }
  await eachOf(host.image().topicByName(groupsTopicName)?.partitions ?? [], 4, ({ partitionId }) =>
    eachOf(groupsOf(host, partitionId), 8, async (group) => {
      const { offsets } = await ask(host, partitionId, fetchOffsets, { group, topicIds: [] })
      const others = offsets.filter((one) => isShared(one.topicId) && !kept.has(keyOf(group, one)))
      for (let at = 0; at < (offsets.length === 0 ? 1 : others.length); at += offsetsPerRequest) {
        const partitions = others.slice(at, at + offsetsPerRequest)
        await askCoordinator(host, partitionId, 'dropOffsets', { group, partitions })
      }
    }),
  )
}

async function* groupsOf(host: ArchiveHost, partitionId: number): AsyncGenerator<string> {
  let after = ''
  do {
    const { groups, next } = await ask(host, partitionId, listGroups, { prefix: '', after, limit: 0 })
    yield* groups.flatMap(({ group, kind }) => (kind === 'share' ? [] : group))
    after = next
  } while (after !== '')
}

async function hasReadAll(objects: Objects, entry: PartitionEntry, offset: number): Promise<boolean> {
  if (offset < entry.start || entry.end - offset > maxTrailingOffsets) return false
  if (offset >= (entry.last?.end ?? entry.end)) return true
  // A staged point lacks the rows that the standby had already.
  const first = entry.pages[0] ?? entry.chunks[0] ?? entry.tail[0]
  if (offset < (first?.baseOffset ?? entry.end)) return false
  for await (const { batches } of committedPieces(objects, entry, offset, entry.end)) {
    if (batches[Symbol.iterator]().next().done !== true) return false
  }
  return true
}

async function commit(host: ArchiveHost, group: string, all: readonly OffsetToCommit[]): Promise<void> {
  const partitionId = coordinatorOf(host, group)
  for (let at = 0; at < all.length; at += offsetsPerRequest) {
    const request = { group, memberId: '', memberEpoch: -1, offsets: all.slice(at, at + offsetsPerRequest) }
    const [problem] = (await askCoordinator(host, partitionId, 'restoreOffsets', request)).problems
    if (problem !== undefined) throw StreamBusError.fromCode(problem.code, `group ${group}: ${problem.message}`)
  }
}

async function ask<Request, Response>(
  host: ArchiveHost,
  partitionId: number,
  [api, write, read]: readonly [
    number,
    (writer: ByteWriter, request: Request) => void,
    (reader: ByteReader) => Response,
  ],
  request: Request,
): Promise<Response> {
  const writer = new ByteWriter(256)
  write(writer, request)
  return read(new ByteReader(await host.coordinate(partitionId, api, writer.copy())))
}
