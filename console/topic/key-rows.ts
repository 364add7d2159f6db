/**
 * One page of a topic's keys, as the table keeps it.
 * Runs on: browsers. Touches: the broker.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { liveStreamOf } from '#core/frontend/keys/listed-stream.js'
import { type ListPartition, type ListPlace, listTopicKeys } from '#core/frontend/keys/topic-keys.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { StreamState } from '#core/coordinators/streams/stream-state.js'
import type { Client, TopicDescription } from '#src/client/exports.js'
import { listKeys } from '../store/broker.js'
import { decodedKeyRows, tokenOf } from './decoded-keys.js'
import { decodedTopics } from './read-spans.js'
import { type ShownRecord, shownRecord } from './records.js'

export interface KeyRow {
  /** Stays the same when the value changes. */
  readonly id: string
  readonly record: ShownRecord
  readonly stream: StreamState | undefined
}

export interface KeyRows {
  readonly rows: readonly KeyRow[]
  readonly next: ListPlace | undefined
}

export interface Wanted {
  readonly topic: TopicDescription
  readonly prefix: string
  readonly from: ListPlace | undefined
}

const pageRows = 200
const start: ListPlace = { name: new Uint8Array(0), partition: 0 }

export async function keyRows(client: Client, wanted: Wanted, signal: AbortSignal): Promise<KeyRows> {
  const { topic, prefix, from } = wanted
  const hasStreams = topic.configs['kind'] === 'streams'
  if (decodedTopics.has(topic.name) && !hasStreams) return decodedKeyRows(wanted, pageRows, signal)
  const list: ListPartition = (partition, { cursor, limit }) => {
    const { partitionId } = topic.partitions[partition]!
    return listKeys(client, { partitionId, prefix: encodeUtf8(prefix), cursor, limit, belowOffset: -1 }, signal)
  }
  const { items, next } = await listTopicKeys([...topic.partitions.keys()], list, from ?? start, pageRows)
  const rows = items.map(({ name, partition, record }): KeyRow => {
    const reader = new RecordReader().over(new RecordBatchView(record.batch))
    reader.next()
    const stream = hasStreams ? liveStreamOf(record, Date.now()) : undefined
    return { id: tokenOf({ partition, name }), record: shownRecord(topic.name, partition, reader), stream }
  })
  return { rows: hasStreams ? rows.filter(({ stream }) => stream !== undefined) : rows, next }
}
