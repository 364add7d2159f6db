/**
 * The request with which a front end finds out how far behind a group is. DescribeGroup and FetchOffsets have the same
 * data, but add all the text that clients have stored. That is too much for a request that is sent for every group all
 * day.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { Uuid } from '#core/base/bytes/uuid.js'

/** Outside the range of client message numbers. The request is the same as DescribeGroup's. */
export const groupProgressApi = 0x1_0000

interface OfPartition {
  readonly topicId: Uuid
  readonly partition: number
}

export interface GroupProgress {
  /** The committed offsets. */
  readonly offsets: readonly (OfPartition & { readonly offset: number })[]
  /** The members that have partitions assigned. */
  readonly members: readonly { readonly memberId: string; readonly assigned: readonly OfPartition[] }[]
}

export function writeGroupProgress(writer: ByteWriter, { offsets, members }: GroupProgress): void {
  writer.u32(offsets.length)
  for (const { topicId, partition, offset } of offsets) {
    writer.uuid(topicId)
    writer.i32(partition)
    writer.i64(offset)
  }
  writer.u32(members.length)
  for (const { memberId, assigned } of members) {
    writer.string(memberId)
    writer.u32(assigned.length)
    for (const { topicId, partition } of assigned) {
      writer.uuid(topicId)
      writer.i32(partition)
    }
  }
}

export function readGroupProgress(reader: ByteReader): GroupProgress {
  const listOf = <Item>(read: () => Item): Item[] => Array.from({ length: reader.u32() }, read)
  const ofPartition = (): OfPartition => ({ topicId: reader.uuid(), partition: reader.i32() })
  const offsets = listOf(() => ({ ...ofPartition(), offset: reader.i64() }))
  const members = listOf(() => ({ memberId: reader.string(), assigned: listOf(ofPartition) }))
  return { offsets, members }
}
