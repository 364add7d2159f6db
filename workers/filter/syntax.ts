/**
 * Parses an expression into a tree, using a CEL package. Names that the package knows but we don't are rejected when
 * the tree is compiled.
 * Runs on: filter worker. Touches: nothing.
 */
import { Environment, ParseError } from '@marcbachmann/cel-js'
import { FilterError } from './filter.js'
import { isNumeric, negated, numberOfText } from './numbers.js'

export interface Node {
  readonly op: string
  /** Nodes, lists of nodes, names or values, depending on the operator. */
  readonly args: unknown
  /** The whole expression. */
  readonly input: string
  /** The node's character range. `end` is exclusive. */
  readonly start: number
  readonly end: number
}

/** Limits for a text of at most 2,000 characters. Lists of ids are the longest expressions that people write. */
const limits = { maxAstNodes: 1000, maxDepth: 50, maxListElements: 500, maxMapEntries: 0, maxCallArguments: 8 }
const environment = new Environment({ unlistedVariablesAreDyn: true, limits })

/** Throws FilterError with the position. */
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

/** Hints for syntax from other languages. */
const syntaxHints: Readonly<Record<string, string>> = {
  '=': 'use == to compare',
  and: 'use && for "and"',
  '&': 'use && for "and"',
  or: 'use || for "or"',
  '|': 'use || for "or"',
  in: 'write "in" in small letters',
  like: 'use .contains("x") or .matches("x.*y")',
}

/**
 * Suggests what to write instead of text[start, end), where parsing failed. Returns undefined if the parser's message
 * has to do.
 */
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

/** Returns a literal's value, or undefined if the node is not a literal. */
export function literalOf(node: Node): { readonly value: unknown } | undefined {
  if (node.op === '-_') {
    const literal = literalOf(node.args as Node)
    return isNumeric(literal?.value) ? { value: negated(literal.value) } : undefined
  }
  if (node.op !== 'value') return undefined
  const { args: value } = node
  if (typeof value === 'bigint') return { value: numberOfText(String(value)) }
  // The parser has rounded it.
  if (typeof value === 'number') return { value: numberOfText(node.input.slice(node.start, node.end)) }
  if (value !== null && typeof value === 'object') throw wrong(node, 'use a number without u, or a text without b')
  return { value }
}

/** Returns the value of a string literal, or undefined for any other node. */
export function textOf(node: Node): string | undefined {
  const value = literalOf(node)?.value
  return typeof value === 'string' ? value : undefined
}
