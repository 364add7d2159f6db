/**
 * Finds the records for which a batch is refused, so that its producer can send the others again.
 * Runs on: shards, and front-end threads for compressed batches; only after a refusal. Touches: the batch (reads).
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { TopicConfig } from '#core/base/config/topic-config.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { problemIn } from './batch-refusal.js'
import { isDelayed } from './delayed-record.js'
import { isMisplaced, type KeyRules } from './key-rules.js'
import { type RecordBatchView, RecordReader } from './record-batch.js'

export type TimeLimits = Pick<TopicConfig, 'timestampBeforeMaxMs' | 'timestampAfterMaxMs' | 'hasDelays'>

export interface Refused {
  /** See batch-refusal.ts. */
  readonly code: number
  readonly keys: KeyRules
  readonly limits: TimeLimits | undefined
  readonly nowMs: number
}

/** A timestamp far in the future would keep its segment forever. -1 means that the producer set none. */
export function isBadTime(timestamp: number, limits: TimeLimits, nowMs: number): boolean {
  if (timestamp - nowMs > limits.timestampAfterMaxMs) return true
  return timestamp !== -1 && Math.min(nowMs - timestamp, Number.MAX_SAFE_INTEGER) > limits.timestampBeforeMaxMs
}

/** Only a topic with `delay.max.ms` has an index of due times. `dueMs` is the timestamp of a delayed record. */
export function isBadDelay(dueMs: number, limits: TimeLimits, nowMs: number): boolean {
  return dueMs - nowMs > queueLimits.clockSkewMs && !limits.hasDelays
}

/** Returns the indexes of the first records that break the same rule. A compressed batch needs its `records`. */
export function findBadRecords(batch: RecordBatchView, refused: Refused, records?: Uint8Array): number[] {
  const isBad = testFor(refused)
  const indexes: number[] = []
  if (isBad === undefined) return indexes
  try {
    const record = new RecordReader().over(batch, records && (() => records))
    for (let index = 0; indexes.length < fixedLimits.refusedRecords && record.next(); index++) {
      if (isBad(record)) indexes.push(index)
    }
  } catch {
    // The check that refused the batch stopped at its first bad record, so a later one may be unreadable.
  }
  return indexes
}

function testFor({ code, keys, limits, nowMs }: Refused): ((record: RecordReader) => boolean) | undefined {
  if (problemIn(code) === 'keyless') return (record) => record.keyStart < 0
  if (problemIn(code) === 'misplacedKey')
    return ({ bytes, keyStart, keyEnd }) => keyStart >= 0 && isMisplaced(keys, bytes, keyStart, keyEnd)
  if (limits === undefined) return undefined
  if (problemIn(code) === 'delay') return (record) => isBadDelay(record.timestamp, limits, nowMs) && isDelayed(record)
  if (code !== errorTable.INVALID_TIMESTAMP.code) return undefined
  return (record) => isBadTime(record.timestamp, limits, nowMs)
}
