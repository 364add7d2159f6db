/**
 * Finds strings that a record must contain to match an expression. Whole batches are scanned for them at gigabytes per
 * second, and only the records that contain them are evaluated.
 * Runs on: filter worker. Touches: the bytes it is given.
 */
import type { Filter } from './filter.js'
import { type FieldPath, pathOf } from './record-fields.js'
import { type Node, partsOf, textOf } from './syntax.js'

interface Needle {
  readonly text: string
  /** Whether the text is inside a JSON value, where any character may be escaped. */
  readonly isJson: boolean
}

type Hint = Pick<Filter, 'nextHint' | 'release'>

/** Only this many bytes of a longer text are searched for, because V8 may take that many steps per byte scanned. */
const maxHintBytes = 200
const doNothing = (): void => undefined
const isLocal = (): boolean => false
/** JSON writes these characters as \", \\, \/ or \n. All others appear literally, or as \u and four digits. */
const hasOtherEscape = /["\\/\p{Cc}]/u
const unicodeEscape = Buffer.from('\\u')
const searchingMethods = ['contains', 'startsWith', 'endsWith']

/** The result has no `nextHint` if no text is required, or if it would be in every record. */
export function literalHint(root: Node): Hint {
  const needle = needleOf(root)
  if (needle === undefined) return { nextHint: undefined, release: doNothing }
  const bytes = Buffer.from(needle.text).subarray(0, maxHintBytes)
  if (!needle.isJson) return { nextHint: (records, from) => records.indexOf(bytes, from), release: doNothing }
  const literal = new NextPlace(bytes)
  const escape = new NextPlace(unicodeEscape)
  return {
    nextHint(records, from) {
      const place = literal.after(records, from)
      const escaped = escape.after(records, from)
      return place < 0 || (escaped >= 0 && escaped < place) ? escaped : place
    },
    release() {
      literal.release()
      escape.release()
    },
  }
}

/** Caches the next occurrence while it is still ahead, because with two needles one is usually far away. */
class NextPlace {
  private readonly needle: Buffer
  private records: Buffer | undefined
  private from = 0
  private place = -1

  constructor(needle: Buffer) {
    this.needle = needle
  }

  after(records: Buffer, from: number): number {
    const isKnown = records === this.records && from >= this.from && (this.place < 0 || this.place >= from)
    if (!isKnown) this.place = records.indexOf(this.needle, from)
    this.records = records
    this.from = from
    return this.place
  }

  release(): void {
    this.records = undefined
  }
}

function needleOf(node: Node): Needle | undefined {
  if (node.op === '&&') {
    const [one, other] = partsOf(node).map(needleOf)
    if (one === undefined || other === undefined) return one ?? other
    return one.text.length >= other.text.length ? one : other
  }
  if (node.op === '==') {
    const [left, right] = partsOf(node) as [Node, Node]
    return needleIn(left, right) ?? needleIn(right, left)
  }
  if (node.op === 'in') {
    const [item, list] = partsOf(node) as [Node, Node]
    const text = textOf(item)
    const isOfHeaders = list.op === 'call' && (list.args as [string])[0] === 'headerValues'
    return isOfHeaders && text ? { text, isJson: false } : undefined
  }
  if (node.op !== 'rcall') return undefined
  const [name, subject, [argument]] = node.args as [string, Node, readonly Node[]]
  return searchingMethods.includes(name) && argument !== undefined ? needleIn(subject, argument) : undefined
}

function needleIn(field: Node, literal: Node): Needle | undefined {
  const text = textOf(literal)
  const path = pathOf(field, isLocal)
  if (text === undefined || text === '' || path === undefined) return undefined
  const isJson = isInJson(path)
  return isJson && hasOtherEscape.test(text) ? undefined : { text, isJson }
}

function isInJson({ root, steps }: FieldPath): boolean {
  return root === 'value' || (root === 'key' && steps.length > 0)
}
