/**
 * The method `matches`. JavaScript's regular expressions can take exponential time: `(a+)+$` needs 36 s for 27 letters.
 * RE2's time grows with the text's length times the expression's size.
 * Runs on: filter worker. Touches: the package's automaton, whose memory it bounds.
 */
import { RE2JS } from 're2js'
import { PatternCost } from '../shared/pattern-cost.js'
import type { Candidate } from './candidate.js'
import { FilterError } from './filter.js'
import { nothing } from './nothing.js'

/** The total over all regular expressions in one filter. */
const maxInstructions = 2000
/**
 * The package builds an automaton lazily, state by state. That is fast for typical expressions, at 15 ns per character.
 * But `.*a.{300}` would need 2^300 states, at 0.3 ms each. Once this memory is used up, the expression runs without an
 * automaton. The second expression in a filter may use half as much, and so on.
 */
const automatonBytes = 64 * 1024
const minAutomatonBytes = 8 * 1024
/** Without its automaton, the package backtracks in short texts. It bounds that work itself. */
const maxBacktracking = 262_144

/** Measured in table entries. An instruction takes about as much memory as 50 of them. */
const maxShortcutSize = 4000

export type Matcher = (record: Candidate, text: unknown) => unknown

export class RegularExpressions {
  private instructions = 0
  private count = 0
  private readonly cost = new PatternCost()

  /** Throws FilterError. */
  matcher(pattern: string): Matcher {
    const remedy = this.cost.add(pattern)
    if (remedy !== undefined) throw tooLarge(remedy)
    const regex = compilePattern(pattern)
    const instructions = regex.programSize()
    this.instructions += instructions
    if (this.instructions > maxInstructions) throw tooLarge('repeat fewer times')
    const engine = regex.re2Input
    const automaton = engine.dfa
    automaton.memBudget = Math.max(minAutomatonBytes, automatonBytes >> this.count++)
    // This is the memory that the package could discard in order to start over.
    automaton.stateBudget = 0

    let payer: Candidate | undefined
    const simulate = engine.doExecuteNFA.bind(engine)
    engine.doExecuteNFA = (input, ...others) => {
      payer?.spend(2 * instructions * (input as { endPos(): number }).endPos())
      return simulate(input, ...others) as unknown
    }
    return (record, text) => {
      if (typeof text !== 'string') return nothing
      record.spend(instructions + text.length)
      if (automaton.failed) record.spend(Math.min(instructions * text.length, maxBacktracking))
      payer = record
      const isFound = regex.test(text)
      if (automaton.memBudget <= 0) automaton.failed = true
      return isFound
    }
  }
}

function tooLarge(remedy: string): FilterError {
  return new FilterError(`the regular expression is too large: ${remedy}`)
}

/** Throws FilterError. */
export function compilePattern(pattern: string): RE2JS {
  const regex = compiled(pattern)
  // A shortcut for expressions that begin with ^ copies each class for each repeat: 8 MiB for ^\pL{900}$.
  const engine = regex.re2Input as { onepass: { inst: { runes?: ArrayLike<number> | null }[] } | null }
  const tableSize = engine.onepass?.inst.reduce((sum, { runes }) => sum + 50 + (runes?.length ?? 0), 0) ?? 0
  if (tableSize > maxShortcutSize) engine.onepass = null
  return regex
}

function compiled(pattern: string): RE2JS {
  try {
    return RE2JS.compile(pattern)
  } catch (error) {
    const what = error instanceof Error ? error.message : String(error)
    throw new FilterError(`${what}. Regular expressions are those of RE2, without (?=...) and \\1`)
  }
}
