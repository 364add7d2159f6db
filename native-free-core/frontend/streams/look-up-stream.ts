/**
 * Finds the headers from which a machine loads a stream. Usually that is just the header of its last record.
 * Runs on: main. Touches: the key index.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { KeyIndex } from '../keys/key-index.js'
import { forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import type { LoadStream } from '#core/coordinators/streams/stream-commands.js'
import { readStreamHeader, streamHeaderIn } from '#core/coordinators/streams/stream-record.js'

export type StreamIndex = Pick<KeyIndex, 'latest' | 'batches' | 'list'>

export async function lookUpStream(
  index: StreamIndex,
  partitionId: number,
  name: string,
  coverOffset: number,
): Promise<LoadStream> {
  const key = encodeUtf8(name)
  const { record, endOffset } = await index.latest(partitionId, key, { coverOffset, omitsValues: true })
  if (record === undefined) return { kind: 'load', endOffset, headers: [] }
  const last = streamHeaderIn(record.headers)
  const headers: Uint8Array[] = []
  const reader = new RecordReader()
  for (let fromOffset = readStreamHeader(last).listsOffset ?? -1; fromOffset >= 0;) {
    const range = { coverOffset: endOffset, fromOffset, belowOffset: record.offset }
    const { batches, nextOffset } = await index.batches(partitionId, key, range)
    forEachBatch(batches, 0, batches.length, (batch) => {
      fromOffset = batch.lastOffset + 1
      if (batch.lastOffset >= record.offset) return
      for (reader.over(batch); reader.next();) if (reader.headerCount > 0) headers.push(streamHeaderIn(reader.headers)!)
    })
    fromOffset = nextOffset < 0 || fromOffset >= record.offset ? -1 : Math.max(fromOffset, nextOffset)
  }
  return { kind: 'load', endOffset, headers: [...headers, last!] }
}
