/**
 * Compiles the text of a filter into a matcher for records.
 * Runs on: filter worker. Touches: nothing.
 */
import { expressionFilter } from './expression.js'
import type { Filter } from './filter.js'
import { isPlain, wordFilter, wordsOf } from './plain-words.js'

/** Throws FilterError. */
export function compileFilter(text: string): Filter {
  return isPlain(text) ? wordFilter(wordsOf(text)) : expressionFilter(text)
}
