/**
 * The text of an expression as a tree, read by a package for CEL. Names that the package knows and we don't are
 * refused where the tree becomes functions.
 * Runs on: filter worker. Touches: nothing.
 */
import { Environment, ParseError } from '@marcbachmann/cel-js'
import { FilterError } from './filter.js'

export interface Node {
  readonly op: string
  /** Nodes, lists of nodes, names and values, as the operator has them. */
  readonly args: unknown
  /** Its first character, and the one behind it. */
  readonly start: number
  readonly end: number
}

/** Of a text of at most 2,000 characters. Lists of ids are the longest that people write. */
const limits = { maxAstNodes: 1000, maxDepth: 50, maxListElements: 500, maxMapEntries: 0, maxCallArguments: 8 }
const environment = new Environment({ unlistedVariablesAreDyn: true, limits })

/** Throws FilterError, with the place. */
export function readExpression(text: string): Node {
  try {
    return environment.parse(text).ast as unknown as Node
  } catch (error) {
    if (!(error instanceof ParseError)) throw error
    const { summary = 'it is no expression', range } = error as ParserComplaint
    const { start, end } = range ?? { start: 0, end: 0 }
    const what = summary.replace('EOF', 'the end').replace(/^U/, 'u').replace(/^E/, 'e')
    throw new FilterError(withPosition(start, syntaxHintAt(text, start, end) ?? what))
  }
}

interface ParserComplaint {
  readonly summary?: string
  readonly range?: { readonly start: number; readonly end: number }
}

/** What other languages write. */
const syntaxHints: Readonly<Record<string, string>> = {
  '=': 'use == to compare',
  and: 'use && for "and"',
  '&': 'use && for "and"',
  or: 'use || for "or"',
  '|': 'use || for "or"',
  in: 'write "in" in small letters',
  like: 'use .contains("x") or .matches("x.*y")',
}

/** What to write instead of text[start, end), where the parser gave up; undefined: what it says has to do. */
function syntaxHintAt(text: string, start: number, end: number): string | undefined {
  const before = text.slice(0, start)
  if (/\bnot\s+$/i.test(before)) return 'use ! for "not"'
  if (text[start] === '>' && before.endsWith('<')) return 'use != for "is not"'
  const word = text.slice(start, end).toLowerCase()
  if (Object.hasOwn(syntaxHints, word)) return syntaxHints[word]
  return /^[a-z]\w*$/.test(word) ? `unexpected word "${text.slice(start, end)}"` : undefined
}

export function withPosition(start: number, what: string): string {
  return `at character ${start + 1}: ${what}`
}

export function wrong({ start }: Node, what: string): FilterError {
  return new FilterError(withPosition(start, what))
}

export function partsOf({ args }: Node): readonly Node[] {
  return args as readonly Node[]
}

/** The value that is written there; undefined: it is none that is written. */
export function literalOf(node: Node): { readonly value: unknown } | undefined {
  if (node.op === '-_') {
    const literal = literalOf(node.args as Node)
    return typeof literal?.value === 'number' ? { value: -literal.value } : undefined
  }
  if (node.op !== 'value') return undefined
  const { args: value } = node
  if (typeof value === 'bigint') return { value: Number(value) }
  if (value !== null && typeof value === 'object') throw wrong(node, 'use a number without u, or a text without b')
  return { value }
}

/** A text that is written there. */
export function textOf(node: Node): string | undefined {
  const value = literalOf(node)?.value
  return typeof value === 'string' ? value : undefined
}
