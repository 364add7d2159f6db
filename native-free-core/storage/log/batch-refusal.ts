/**
 * Packs the refusal of a batch into one integer for a shard's response: the wire code in the lower 16 bits, and the
 * problem above them.
 * Runs on: shards, main. Touches: nothing.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { type BatchProblem, batchProblems } from './record-batch.js'

const problems = Object.keys(batchProblems) as BatchProblem[]
/** Problems are numbered from 1, because 0 means an error that isn't a problem with the batch. */
const codes = new Map(
  problems.map((problem, index) => [problem, errorTable[batchProblems[problem][0]].code | ((index + 1) << 16)]),
)

export function refusalCode(problem: BatchProblem): number {
  return codes.get(problem)!
}

/** Extracts the error table's code from a shard's response. */
export function errorCodeIn(answer: number): number {
  return (answer << 16) >> 16
}

/** Extracts the problem from a shard's response, or returns undefined if it has none. */
export function problemIn(answer: number): BatchProblem | undefined {
  return answer < 0 ? undefined : problems[(answer >>> 16) - 1]
}

/** Explains the number that a shard sent with the refusal of a batch. `detail` is -1 if it sent none. */
export function refusalDetail(code: number, detail: number): string {
  if (detail === -1) return ''
  switch (code) {
    case errorTable.INVALID_TIMESTAMP.code:
      return ` The timestamp is ${detail}.`
    case errorTable.INVALID_PRODUCER_EPOCH.code:
      return ` The latest epoch is ${detail}.`
    case errorTable.OUT_OF_ORDER_SEQUENCE_NUMBER.code:
    case errorTable.DUPLICATE_SEQUENCE_NUMBER.code:
      return ` The next sequence is ${detail}.`
    default:
      return ''
  }
}
