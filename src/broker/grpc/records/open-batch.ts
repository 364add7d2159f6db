/**
 * Opens a stored batch for reading. A gRPC client never sees the batch, so the broker checks and unpacks it.
 * Runs on: main; codecs on the threads of libuv. Touches: the budget for unpacking.
 */
import { openStoredBatch, unpackingFor } from '#core/frontend/compression/stored-batch.js'
import { type RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { GrpcCall } from '../grpc-call.js'

/** Resolves with undefined if the batch has no records for programs. `where` names its partition. */
export async function openBatch(
  call: GrpcCall,
  batch: RecordBatchView,
  where: string,
): Promise<RecordReader | undefined> {
  const unpacked = openStoredBatch(batch, unpackingFor(call.services, call.account), where)
  const records = unpacked && (await unpacked)
  if (batch.isControl || batch.recordCount === 0) return undefined
  return new RecordReader().over(batch, records && (() => records))
}
