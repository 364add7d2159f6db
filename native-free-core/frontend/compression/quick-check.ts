/**
 * Checks a small compressed batch on the spot. Passing it to a thread of libuv and back costs more than unpacking it.
 * Runs on: front-end threads. Touches: the batch (reads).
 */
import { isBadDelay, isBadTime, type TimeLimits } from '#core/storage/log/bad-records.js'
import { isCopied } from '#core/storage/log/copied-batch.js'
import type { KeyRules } from '#core/storage/log/key-rules.js'
import { batchHeaderBytes, type RecordBatchView } from '#core/storage/log/record-batch.js'
import { RecordCheck } from '#core/storage/log/record-check.js'

export const maxQuickPackedBytes = 64 * 1024
const check = new RecordCheck()

/** Returns undefined if the result would be large, and may throw. The result is valid until the next call. */
export type QuickUnpack = (bytes: Uint8Array) => Uint8Array | undefined

export interface QuickRules {
  readonly keys: KeyRules
  readonly limits: TimeLimits | undefined
  readonly nowMs: number
}

/**
 * Returns true if the records are right, and the header needs no correction. Otherwise the full check must run, which
 * also finds the reason. The shard checks the header and the CRC either way.
 */
export function passesQuickCheck(batch: RecordBatchView, unpack: QuickUnpack, rules: QuickRules): boolean {
  const { keys, limits, nowMs } = rules
  if (isCopied(batch.view, batch.position, batch.bytes.length)) return false
  const packed = batch.bytes.subarray(batchHeaderBytes)
  try {
    const records = unpack(packed)
    if (records === undefined) return false
    check.keys = keys
    if (check.check(records, 0, records.length, batch.recordCount) !== 'ok') return false
    const { baseTimestamp, maxTimestamp } = batch
    const minTimestamp = baseTimestamp + check.minDelta
    if (baseTimestamp + check.largestDelta !== maxTimestamp || !Number.isSafeInteger(minTimestamp)) return false
    if (limits === undefined) return true
    if (isBadDelay(baseTimestamp + check.dueDelta, limits, nowMs)) return false
    return !isBadTime(minTimestamp, limits, nowMs) && !isBadTime(maxTimestamp, limits, nowMs)
  } catch {
    // The bytes can't be unpacked, or a timestamp is beyond 2^53 - 1.
    return false
  }
}
