/**
 * Adds a request's trace headers to a batch that the broker has built for it.
 * Runs on: front-end threads. Touches: nothing.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { type HeaderBytes, RecordBatchBuilder } from './record-batch-builder.js'
import { maxRecordHeaders, RecordBatchView, RecordReader } from './record-batch.js'

export interface TraceHeader extends HeaderBytes {
  readonly value: Uint8Array
}

/**
 * Records with a trace header of their own stay as they are. Tracing must not make a write fail, so the whole batch
 * stays as it is if it would exceed `maxBytes`. The batch must be valid and uncompressed.
 */
export function tracedBatch(bytes: Uint8Array, added: readonly HeaderBytes[], maxBytes: number): Uint8Array {
  if (added.length === 0) return bytes
  const batch = new RecordBatchView(bytes)
  const builder = new RecordBatchBuilder(bytes.length)
  for (const record = new RecordReader().over(batch); record.next();) {
    const headers = record.headerCount === 0 ? added : joinedHeaders(record, added)
    if (builder.append(record.key, record.value, record.timestamp, headers) > maxBytes) return bytes
  }
  return builder.finish(batch)
}

function joinedHeaders({ headers }: RecordReader, added: readonly HeaderBytes[]): readonly HeaderBytes[] {
  const own = headers.map(({ key, value }) => ({ key: encodeUtf8(key), value }))
  const hasContext = headers.some(({ key }) => /^trace(parent|state)$/i.test(key))
  return hasContext || own.length + added.length > maxRecordHeaders ? own : [...own, ...added]
}
