/**
 * Checks a usual compressed batch on the spot. Passing it to a thread of libuv and back costs more than unpacking it.
 * Runs on: front-end threads. Touches: the batch's max timestamp and CRC.
 */
import { isBadDelay, isBadTime, type TimeLimits } from '#core/storage/log/bad-records.js'
import { isCopied } from '#core/storage/log/copied-batch.js'
import type { KeyRules } from '#core/storage/log/key-rules.js'
import { batchHeaderBytes, correctMaxTimestamp, type RecordBatchView } from '#core/storage/log/record-batch.js'
import { RecordCheck } from '#core/storage/log/record-check.js'

/** These bound the work for one batch, at a few milliseconds. The size applies both packed and unpacked. */
export const maxQuickBytes = 1 << 20
export const maxQuickBlocks = 256
const maxQuickRecords = 50_000
const maxQuickHeaders = 50_000

/**
 * Returns undefined if the bytes are damaged, unusual or beyond the bounds above. The result is valid until the next
 * call.
 */
export type QuickUnpack = (codec: number, packed: Uint8Array) => Uint8Array | undefined

export interface TimeRules {
  readonly limits: TimeLimits | undefined
  readonly nowMs: number
}

export interface TimeProblem {
  readonly verdict: 'number' | 'delay' | 'timestamp'
  /** The record with a bad delay, the bad timestamp, or -1. */
  readonly detail: number
}

const check = new RecordCheck()

/**
 * Returns the unpacked records if they are right. Otherwise the full check must run, which also finds the reason. The
 * shard checks the header and the CRC either way.
 */
export function quicklyChecked(
  batch: RecordBatchView,
  unpack: QuickUnpack,
  rules: TimeRules & { readonly keys: KeyRules },
): Uint8Array | undefined {
  const { bytes, view, recordCount } = batch
  if (recordCount > maxQuickRecords || isCopied(view, 0, bytes.length)) return undefined
  const records = unpack(batch.codec, bytes.subarray(batchHeaderBytes))
  if (records === undefined) return undefined
  check.keys = rules.keys
  check.headersLeft = maxQuickHeaders
  if (check.check(records, 0, records.length, recordCount) !== 'ok' || check.headersLeft <= 0) return undefined
  try {
    return applyTimes(batch, check, rules) === undefined ? records : undefined
  } catch {
    // A timestamp of the header is beyond 2^53 - 1.
    return undefined
  }
}

/** Judges the times that `found` has seen in all records. If they are right, it corrects the header's max timestamp. */
export function applyTimes(batch: RecordBatchView, found: RecordCheck, rules: TimeRules): TimeProblem | undefined {
  const { limits, nowMs } = rules
  const { baseTimestamp } = batch
  const [min, max] = [baseTimestamp + found.minDelta, baseTimestamp + found.largestDelta]
  if (!Number.isSafeInteger(max) || !Number.isSafeInteger(min)) return { verdict: 'number', detail: -1 }
  if (limits !== undefined) {
    if (isBadDelay(baseTimestamp + found.dueDelta, limits, nowMs)) return { verdict: 'delay', detail: found.dueIndex }
    if (isBadTime(max, limits, nowMs)) return { verdict: 'timestamp', detail: max }
    if (isBadTime(min, limits, nowMs)) return { verdict: 'timestamp', detail: min }
  }
  // A new CRC must not hide damage from the shard.
  if (max !== batch.maxTimestamp && batch.validate() === 'ok') correctMaxTimestamp(batch.bytes, batch.view, 0, max)
  return undefined
}
