/**
 * The pattern of ListTransactions: an RE2 expression that has to match a whole transactional id.
 * Runs on: Kafka worker. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { PatternCost } from '../../shared/pattern-cost.js'

/** Limits the pattern's instructions times the length of an id, because a match can't be interrupted. */
const maxStepsPerId = 2_000_000
const stepsPerSlice = 100_000

const invalid = (reason: string): StreamBusError =>
  new StreamBusError('INVALID_REGULAR_EXPRESSION', `the pattern can't be used: ${reason}`)

/** Returns the rows whose id matches. Rejects with INVALID_REGULAR_EXPRESSION. */
export async function withMatchingId<Row extends { readonly id: string }>(
  pattern: string,
  rows: readonly Row[],
): Promise<Row[]> {
  const regex = await compile(pattern)
  const instructions = regex.programSize()
  const matching: Row[] = []
  let steps = 0
  for (const row of rows) {
    if (instructions * row.id.length > maxStepsPerId) throw invalid('it is too large for the longest id')
    if (regex.testExact(row.id)) matching.push(row)
    steps += instructions * row.id.length
    if (steps < stepsPerSlice) continue
    steps = 0
    await new Promise((resolve) => setImmediate(resolve))
  }
  return matching
}

async function compile(pattern: string) {
  const remedy = new PatternCost().add(pattern)
  if (remedy !== undefined) throw invalid(`it is too large; ${remedy}`)
  // Few brokers ever need the package.
  const { RE2JS } = await import('re2js')
  try {
    const regex = RE2JS.compile(pattern)
    // Disable the DFA: each of its states takes 0.3 ms to build, and a pattern can need one for each character.
    regex.re2Input.dfa.failed = true
    return regex
  } catch (error) {
    throw invalid(error instanceof Error ? error.message : String(error))
  }
}
