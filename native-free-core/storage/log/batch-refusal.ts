/**
 * A refusal of a batch in one integer, for the answers of shards: the wire code in the lower 16 bits, above them the
 * problem.
 * Runs on: shards, main. Touches: nothing.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { type BatchProblem, batchProblems } from './record-batch.js'

const problems = Object.keys(batchProblems) as BatchProblem[]
/** Problems count from 1: 0 is an error that is no problem of the batch. */
const codes = new Map(
  problems.map((problem, index) => [problem, errorTable[batchProblems[problem][0]].code | ((index + 1) << 16)]),
)

export function refusalCode(problem: BatchProblem): number {
  return codes.get(problem)!
}

/** The code of the error table in an answer of a shard. */
export function errorCodeIn(answer: number): number {
  return (answer << 16) >> 16
}

/** The problem in an answer of a shard; undefined: it names none. */
export function problemIn(answer: number): BatchProblem | undefined {
  return answer < 0 ? undefined : problems[(answer >>> 16) - 1]
}

/** What the number says that a shard sent with the refusal of a batch; -1: it sent none. */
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
