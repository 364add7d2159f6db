/**
 * Unpacks a task's first batches before its time limit starts.
 * Runs on: the schemas worker. Touches: the batches.
 *
 * The limit ends a task anywhere, and skips `finally`. Inside zlib, that aborts the process or keeps the termination
 * lock held. Unpacking needs no time limit, because its size has one.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { batchHeaderBytes, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { unpack } from '../shared/unpack.js'

/** A task ends early at either limit, so that other tasks get their turn. */
export const fullBytes = 512 * 1024
export const turnMs = 20

/** For each task's batches: the records or the failure, by the position of the packed records. */
const results = new WeakMap<Uint8Array, Map<number, Uint8Array | Error>>()

export function hasRecordsFrom(batch: RecordBatchView, fromOffset: number): boolean {
  return !batch.isControl && batch.recordCount > 0 && batch.lastOffset >= fromOffset
}

/** Without `fromOffset`, it passes over no batch. */
export function unpackAhead({ batches, fromOffset }: { batches: Uint8Array; fromOffset?: number }): void {
  const unpacked = new Map<number, Uint8Array | Error>()
  results.set(batches, unpacked)
  const endMs = performance.now() + turnMs / 2
  let sizeBytes = 0
  for (const batch = new RecordBatchView(batches); batch.position < batches.length; batch.position += batch.sizeBytes) {
    const start = batch.position + batchHeaderBytes
    if (start > batches.length || batch.sizeBytes < batchHeaderBytes) return
    if (batch.codec === 0 || (fromOffset !== undefined && !hasRecordsFrom(batch, fromOffset))) continue
    try {
      const { bytes } = new RecordReader().over(batch, unpack)
      unpacked.set(start, bytes)
      sizeBytes += bytes.length
    } catch (error) {
      unpacked.set(start, StreamBusError.from(error))
      return
    }
    if (sizeBytes >= fullBytes || performance.now() > endMs) return
  }
}

/** Takes the place of `unpack` inside a task. Also throws for a batch that is left to the next task. */
export function unpackedAhead(_codec: number, batches: Uint8Array, start: number): Uint8Array {
  const result = results.get(batches)?.get(start)
  if (result instanceof Uint8Array) return result
  throw result ?? new StreamBusError('UNKNOWN_SERVER_ERROR', 'a batch was not unpacked')
}
