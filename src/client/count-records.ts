/**
 * Sends CountRecords. Web pages load this file on first use.
 * Runs on: main thread of clients, browsers. Touches: the connection.
 */
import { totalOf } from '#core/client/record-total.js'
import {
  Api,
  type OffsetRange,
  type PartitionCount,
  type PartitionDetail,
  readCountRecordsResponse,
  readDescribeTopicResponse,
  writeCountRecordsRequest,
  writeDescribeTopicRequest,
} from '#core/wire/protocol/codecs.generated.js'
import { countProtocolVersion } from '#core/wire/protocol/protocol-version.js'
import type { CountedRange, TopicCount } from './admin-types.js'
import type { Call, Connection } from './connection.js'

/** A broker of 0.26 doesn't know the message, so its answer is the number of offsets. */
export function countCall(connection: Connection, name: string, wanted?: readonly CountedRange[]): Call<TopicCount> {
  const ranges = (wanted ?? []).map(({ partition, fromOffset = 0, endOffset = -1 }) => {
    return { partition, fromOffset, endOffset }
  })
  // The message is chosen for each attempt, because the connection may move to another broker.
  const canCount = (): boolean => connection.hello!.protocolVersion >= countProtocolVersion
  return {
    get api() {
      return canCount() ? Api.CountRecords : Api.PartialDescribeTopic
    },
    write: (writer) =>
      canCount() ? writeCountRecordsRequest(writer, { name, ranges }) : writeDescribeTopicRequest(writer, { name }),
    read(reader) {
      const counts = canCount()
        ? readCountRecordsResponse(reader).counts
        : offsetsIn(readDescribeTopicResponse(reader).partitions, ranges)
      const partitions = wanted?.length === 0 ? [] : counts
      return { ...totalOf(partitions), partitions }
    },
    isRepeatable: true,
  }
}

/** Returns the number of offsets where the records can't be counted. */
export async function recordsIn(
  connection: Connection,
  name: string,
  range: OffsetRange,
  signal: AbortSignal | undefined,
): Promise<number> {
  const offsets = range.endOffset - range.fromOffset
  if (connection.hello!.protocolVersion < countProtocolVersion) return offsets
  const { records } = await connection.request(countCall(connection, name, [range]), { signal })
  return records < 0 ? offsets : records
}

function offsetsIn(details: readonly PartitionDetail[], ranges: readonly OffsetRange[]): PartitionCount[] {
  const whole = details.map(({ partition }) => ({ partition, fromOffset: 0, endOffset: -1 }))
  return (ranges.length === 0 ? whole : ranges).map(({ partition, fromOffset, endOffset }) => {
    const { logStartOffset, highWatermark } = details[partition] ?? { logStartOffset: -1, highWatermark: -1 }
    const end = endOffset < 0 ? highWatermark : Math.min(endOffset, highWatermark)
    const records = highWatermark < 0 ? -1 : Math.max(0, end - Math.max(fromOffset, logStartOffset))
    return { partition, records, isExact: records === 0 }
  })
}
