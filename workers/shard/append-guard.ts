/**
 * Decides whether a partition takes a guarded batch; see guarded-batch.ts.
 * Runs on: shard worker. Touches: the request ring's bytes (reads).
 */
import { batchBaseOffset } from '#core/storage/log/record-batch.js'
import type { IncomingBatch } from './incoming-batch.js'

interface Log {
  readonly logEndOffset: number
  readonly servingEpoch: number
}

/** No guarded batch lies at or after `endOffset`. A new leader doesn't know, so it assumes its log's end. */
const guards = new WeakMap<Log, { readonly epoch: number; readonly endOffset: number }>()

export function passesGuard(log: Log, { view, at }: IncomingBatch): boolean {
  if (guards.get(log)?.epoch !== log.servingEpoch) noteGuarded(log)
  const readOffset = batchBaseOffset(view, at)
  return readOffset >= guards.get(log)!.endOffset && readOffset <= log.logEndOffset
}

/** Call it after appending a guarded batch. */
export function noteGuarded(log: Log): void {
  guards.set(log, { epoch: log.servingEpoch, endOffset: log.logEndOffset })
}
