/**
 * The records of an append that its client has agreed to leave out. The client keeps them as skips, so that a retry at
 * any broker gives the same batches, even if the topic's rules or the time have changed.
 * Runs on: main. Touches: nothing.
 *
 * A skip is twice the record's index, plus 1 if the record keeps its sequence number. It must keep it if an earlier
 * call may have stored its batch: later batches would otherwise be taken for duplicates of other records.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { BatchRefusalError } from '#core/base/errors/batch-refusal-error.js'
import { withDoubt } from '#core/base/errors/may-be-stored.js'
import type { SplitBatch, SplitRecords } from './split-records.js'

export interface Refusal {
  /** The record's index in its append. */
  readonly index: number
  readonly problem: { readonly name: string; readonly message: string; readonly remedy: string }
}

/** Returns the refusal of a record that an earlier call may have stored. */
export function inDoubt({ index, problem }: Refusal): Refusal {
  return { index, problem: { ...problem, message: withDoubt(problem.message) } }
}

export function skipOf(index: number, keepsSequence: boolean): number {
  return index * 2 + Number(keepsSequence)
}

/** Returns the indexes of the skipped records, each with whether it keeps its sequence number. */
export function skippedBy(skips: readonly number[]): Map<number, boolean> {
  return new Map(skips.map((skip) => [skip >>> 1, (skip & 1) === 1]))
}

export function namesRecords({ error }: SplitBatch): boolean {
  return error instanceof BatchRefusalError && error.records.length > 0
}

/** Lists the first bad records of the batches that were refused. */
export function refusalsIn(topicName: string, split: SplitRecords): Refusal[] {
  const refusals: Refusal[] = []
  for (const { error, partition } of split.batches) {
    if (!(error instanceof BatchRefusalError) || error.records.length === 0) continue
    const { name, remedy } = error
    const indexes = split.indexesIn(partition)
    for (const { index, message } of error.records) {
      const problem = { name, message: `${topicName}-${partition}: ${message}`, remedy }
      if (refusals.push({ index: indexes[index]!, problem }) === fixedLimits.refusedRecords) return refusals
    }
  }
  return refusals
}
