/**
 * Writes a record if its key is in the expected state. The index checks that up to some offset, and the leader's shard
 * appends only if the key has no record from that offset on. If the shard can't be sure, both steps are retried.
 * Runs on: keys worker. Touches: the index, the log.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type KeyRecord, keyRecordsIn } from '#core/frontend/keys/key-index.js'
import { Expected, type KeyQuery } from '#core/frontend/keys/key-query.js'
import { errorCodeIn, problemIn } from '#core/storage/log/batch-refusal.js'
import { batchError, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { Indexer, IndexerContext } from './indexer.js'
import type { Appended } from './logs.js'
import type { Queries } from './queries.js'
import type { RunningQuery } from './waiters.js'

/** After this many attempts, the partition's other writers are held back, a little longer with each further attempt. */
const politeAttempts = 2
const holdStepMs = 20

/** Returns the record's offset. */
export async function writeIfExpected(
  { logs, loop }: IndexerContext,
  queries: Queries,
  indexer: Indexer,
  runningQuery: RunningQuery,
  query: KeyQuery,
): Promise<number> {
  const { key: batch, expectedOffset } = query
  const { partitionId } = indexer.partition
  const lookUp = { ...query, kind: 'latest', key: keyOf(batch), omitsValues: true, fromOffset: 0 } as const
  if (expectedOffset === Expected.anything) return offsetIn(await logs.append(partitionId, batch, -1, 0))
  let coverOffset = -1
  for (let attempt = 1; loop.nowMs() < runningQuery.deadlineMs; attempt++) {
    const { batches, endOffset } = await queries.read(indexer, runningQuery, { ...lookUp, coverOffset })
    checkExpectation(keyRecordsIn(batches)[0], expectedOffset)
    const appended = await logs.append(
      partitionId,
      batch,
      endOffset,
      Math.max(0, attempt - politeAttempts) * holdStepMs,
    )
    if (appended.code !== errorTable.KEY_CHANGED.code) return offsetIn(appended)
    coverOffset = appended.offset
  }
  throw new StreamBusError('THROTTLING_QUOTA_EXCEEDED', 'other writes kept coming first, so nothing was written')
}

function keyOf(bytes: Uint8Array): Uint8Array {
  const batch = new RecordBatchView(bytes)
  const problem = batch.validate()
  if (problem !== 'ok') throw batchError(problem, 'the batch')
  const record = new RecordReader()
  const isPlain = batch.codec === 0 && batch.recordCount === 1 && batch.producerId === -1
  if (isPlain && record.over(batch).next() && record.key !== null) return record.key
  throw new StreamBusError('INVALID_RECORD', 'expected one record with a key, uncompressed and without a producer id')
}

function checkExpectation(latest: KeyRecord | undefined, expectedOffset: number): void {
  const offset = latest === undefined || latest.value === null ? Expected.noValue : latest.offset
  if (offset === expectedOffset || (expectedOffset === Expected.anyValue && offset >= 0)) return
  const actual = offset < 0 ? 'the key has no value' : `the key's value has offset ${offset}`
  const wanted = expectedOffset >= 0 ? `offset ${expectedOffset}` : offset < 0 ? 'one' : 'no value'
  throw new StreamBusError('KEY_CHANGED', `${actual}; expected ${wanted}`)
}

function offsetIn({ code, offset }: Appended): number {
  if (code === 0) return offset
  const problem = problemIn(code)
  throw problem === undefined ? StreamBusError.fromCode(errorCodeIn(code), '') : batchError(problem, 'the batch')
}
