/**
 * What a front end asks a coordinator to find out how far behind a group is. DescribeGroup and FetchOffsets would say
 * it as well, with all texts that clients have stored: too much for a question that is asked about every group all day.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { Uuid } from '#core/base/bytes/uuid.js'

/** Beyond the numbers that clients' messages can have. The request is that of DescribeGroup. */
export const groupProgressApi = 0x1_0000

interface OfPartition {
  readonly topicId: Uuid
  readonly partition: number
}

export interface GroupProgress {
  /** Committed ones. */
  readonly offsets: readonly (OfPartition & { readonly offset: number })[]
  /** Those that read. */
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
