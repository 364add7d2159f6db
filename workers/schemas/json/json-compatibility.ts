/**
 * Decides whether one JSON Schema allows every value of another. Where it can't prove that, it reports a problem.
 * Runs on: the schemas worker. Touches: nothing. Source: JSON Schema's validation vocabulary, drafts 4 to 2020-12.
 */
import type { Schema } from '@cfworker/json-schema'
import { isObject } from '#core/wire/schemas/schema-json.js'
import { shownValue } from '#core/wire/schemas/schema-problem.js'
import {
  allowsType,
  type Case,
  casesOf,
  itemOf,
  type JsonType,
  listedValuesOf,
  propertyOf,
  tupleOf,
} from './json-cases.js'
import { type JsonDocument, mapKeywords, type Node, schemaKeywords } from './json-document.js'

type Problems = Generator<string>

const annotations = [
  'title',
  'description',
  'default',
  'examples',
  'deprecated',
  '$comment',
  '$id',
  '$defs',
  'definitions',
]
const sizeWords: Partial<Record<JsonType, string>> = { string: 'Length', array: 'Items', object: 'Properties' }
/** The reader may have each group only if the writer has the same. */
const fixedGroups: readonly (readonly [JsonType | 'any', ...string[]])[] = [
  ['any', 'not'],
  ['any', 'if', 'then', 'else'],
  ['string', 'pattern'],
  ['array', 'contains', 'minContains', 'maxContains'],
  ['object', 'propertyNames'],
  ['object', 'dependencies'],
  ['object', 'dependentRequired'],
  ['object', 'dependentSchemas'],
]
const beLenient = "set the subject's compatibilityPolicy to LENIENT"

export class JsonComparison {
  private readonly reader: JsonDocument
  private readonly writer: JsonDocument
  /** Assumes that writers send only the properties that they declare, and that no value fits two of `oneOf`. */
  private readonly isLenient: boolean
  /** The comparisons under way. One that meets itself again inside a value holds if the rest does. */
  private readonly open: (readonly [Node, readonly Node[]])[] = []

  constructor(reader: JsonDocument, writer: JsonDocument, isLenient: boolean) {
    this.reader = reader
    this.writer = writer
    this.isLenient = isLenient
  }

  problems(): Problems {
    return this.compare(this.reader.root, [this.writer.root], '#')
  }

  /** The written values fit all of `written`. */
  private *compare(node: Node, written: readonly Node[], path: string): Problems {
    if (node === true || written.some((one) => this.isSame(node, one))) return
    if (this.open.some(([reader, writers]) => reader === node && writers.every((one) => written.includes(one)))) return
    this.open.push([node, written])
    try {
      for (const one of casesOf(this.writer, written)) {
        const problems = [...this.compareCase(node, one, path)]
        if (problems.length > 0) return yield* problems
      }
    } finally {
      this.open.pop()
    }
  }

  private *compareCase(node: Node, written: Case, path: string): Problems {
    if (written.values !== undefined) {
      const refused = written.values.find((value) => this.reader.errorsOf(value, node).length > 0)
      if (refused !== undefined) yield `${path}: the writer allows ${shownValue(refused)}, and the reader doesn't`
      return
    }
    for (const part of this.reader.partsOf(node)) {
      if (typeof part === 'boolean') yield `${path}: the writer allows it, and the reader doesn't`
      else if (!allowsType(part, written.type)) yield `${path}: ${written.type} can't be read as ${String(part.type)}`
      else if (!written.parts.some((one) => this.isSame(part, one))) yield* this.comparePart(part, written, path)
    }
  }

  private *comparePart(part: Schema, written: Case, path: string): Problems {
    for (const keyword of this.stricterKeywords(part, written))
      yield `${path}: the reader's "${keyword}" may refuse values that the writer allows`
    if (part.anyOf !== undefined) yield* this.compareBranches(part.anyOf, [], written, path)
    if (part.oneOf !== undefined)
      yield* this.compareBranches(part.oneOf, this.isLenient ? [] : part.oneOf, written, path)
    if (written.type === 'object') yield* this.compareProperties(part, written, path)
    if (written.type !== 'array') return
    const length = Math.max(...[part, ...written.parts].map((one) => tupleOf(one).length))
    for (let index = 0; index <= length; index++) {
      const items = written.parts.map((one) => itemOf(one, index))
      yield* this.compare(itemOf(part, index), items, `${path}/${index < length ? index : '*'}`)
    }
  }

  private *stricterKeywords(part: Schema, { type, parts }: Case): Generator<string> {
    if (listedValuesOf(part) !== undefined) yield 'enum'
    for (const [of, ...group] of fixedGroups) {
      const pick = (from: Schema): Schema => Object.fromEntries(group.map((keyword) => [keyword, from[keyword]]))
      const applies = (of === 'any' || of === type) && part[group[0]!] !== undefined
      if (applies && !parts.some((one) => this.isSame(pick(part), pick(one)))) yield group[0]!
    }
    const size = sizeWords[type]
    if (size !== undefined) {
      if ((part[`unevaluated${size}`] ?? true) !== true) yield `unevaluated${size}`
      if (part[`min${size}`] > Math.max(0, ...parts.map((one) => one[`min${size}`] ?? 0))) yield `min${size}`
      if (part[`max${size}`] < Math.min(...parts.map((one) => one[`max${size}`] ?? Infinity))) yield `max${size}`
      if (type === 'array' && part.uniqueItems && !parts.some((one) => one.uniqueItems)) yield 'uniqueItems'
      return
    }
    const steps = [...parts.map((one) => one.multipleOf ?? Number.NaN), type === 'integer' ? 1 : Number.NaN]
    const { multipleOf } = part
    if (multipleOf !== undefined && !steps.some((step) => Number.isInteger(step / multipleOf))) yield 'multipleOf'
    for (const side of ['minimum', 'maximum'] as const) {
      const known = parts.flatMap((one) => boundsOf(one, side))
      for (const { limit, isOpen } of boundsOf(part, side))
        if (!known.some((one) => one.limit < limit || (one.limit === limit && (one.isOpen || !isOpen)))) yield side
    }
  }

  /** One branch must take all the values, and none of the others in `exclusive` may take any. */
  private *compareBranches(
    branches: readonly Node[],
    exclusive: readonly Node[],
    written: Case,
    path: string,
  ): Problems {
    const possible = branches.filter((branch) => !this.excludes(branch, written))
    const problems = possible.map((branch) => [...this.compareCase(branch, written, path)])
    if (possible.length === 0) yield `${path}: none of the reader's alternatives takes the writer's ${written.type}`
    else if (problems.every(({ length }) => length > 0)) yield* problems.toSorted((a, b) => a.length - b.length)[0]!
    else if (exclusive.length > 0 && possible.length > 1)
      yield `${path}: a value might fit two branches of "oneOf". Use "anyOf", or ${beLenient}`
  }

  /** Returns true only if none of the values fits the reader's node. */
  private excludes(node: Node, { type, parts, rivals, values }: Case, depth = 0): boolean {
    if (values !== undefined) return values.every((value) => this.reader.errorsOf(value, node).length > 0)
    if (rivals.some((rival) => this.isSame(node, rival))) return true
    return this.reader.partsOf(node).some((part) => {
      if (typeof part === 'boolean' || !allowsType(part, type)) return true
      if (type !== 'object' || depth > 0) return false
      return [part, ...parts]
        .flatMap(({ required }) => required ?? [])
        .some((name) => {
          const cases = [
            ...casesOf(
              this.writer,
              parts.flatMap((one) => propertyOf(one, name)),
            ),
          ]
          return cases.every((one) => propertyOf(part, name).some((property) => this.excludes(property, one, 1)))
        })
    })
  }

  private *compareProperties(part: Schema, { parts }: Case, path: string): Problems {
    const required = new Set(parts.flatMap((one) => one.required ?? []))
    for (const name of part.required ?? [])
      if (!required.has(name)) yield `${path}/${name}: the reader requires it, and the writer may leave it out`
    for (const name of new Set([
      ...required,
      ...[part, ...parts].flatMap((one) => Object.keys(one.properties ?? {})),
    ])) {
      const written = parts.flatMap((one) => propertyOf(one, name))
      if (required.has(name)) written.push(true)
      for (const node of propertyOf(part, name)) yield* this.compareProperty(node, written, `${path}/${name}`)
    }
    const patterns = part.patternProperties ?? {}
    const others = parts.flatMap(({ additionalProperties = true }) =>
      additionalProperties === true ? [] : [additionalProperties],
    )
    const writtenPatterns = parts.flatMap((one) => Object.entries(one.patternProperties ?? {}))
    for (const [pattern, node] of [
      ...Object.entries(patterns),
      [undefined, part.additionalProperties ?? true] as const,
    ]) {
      const same = writtenPatterns.filter(([one]) => one === pattern)
      // Any other pattern of the writer may match the same names.
      const rest = writtenPatterns.filter(([one]) => pattern !== undefined || !Object.hasOwn(patterns, one))
      const sources = same.length > 0 ? [same.map(([, one]) => one)] : [others, ...rest.map(([, one]) => [one])]
      for (const written of sources) yield* this.compareProperty(node, written, `${path}/${pattern ?? '*'}`)
    }
  }

  private *compareProperty(node: Node, written: readonly Node[], path: string): Problems {
    if (written.length > 0) return yield* this.compare(node, written, path)
    if (this.isLenient || [...this.compare(node, [], path)].length === 0) return
    const cause = 'the writer allows any value here, because it lacks "additionalProperties": false'
    yield `${path}: ${cause}. If writers send only what they declare, ${beLenient}`
  }

  /** Follows references, and ignores annotations. */
  private isSame(read: unknown, written: unknown, seen = new Map<unknown, Set<unknown>>()): boolean {
    const same = (one: unknown, other: unknown): boolean => this.isSame(one, other, seen)
    if (Array.isArray(read) && Array.isArray(written))
      return read.length === written.length && read.every((one, index) => same(one, written[index]))
    if (!isObject(read) || !isObject(written)) return read === written
    if (seen.get(read)?.has(written) === true) return true
    seen.set(read, (seen.get(read) ?? new Set()).add(written))
    return Object.keys({ ...read, ...written }).every((keyword) => {
      const [one, other] = [read[keyword], written[keyword]]
      if (annotations.includes(keyword)) return true
      if (schemaKeywords.includes(keyword) || one === undefined || other === undefined) return same(one, other)
      if (mapKeywords.includes(keyword) && isObject(one) && isObject(other))
        return Object.keys({ ...one, ...other }).every((name) => same(one[name], other[name]))
      if (keyword !== '$ref') return JSON.stringify(one) === JSON.stringify(other)
      return this.reader.draft === this.writer.draft && same(this.reader.targetOf(read), this.writer.targetOf(written))
    })
  }
}

/** Lower bounds are negated, so that a smaller limit is always the stricter one. */
function boundsOf(schema: Schema, side: 'minimum' | 'maximum'): { limit: number; isOpen: boolean }[] {
  const [sign, exclusive] = side === 'minimum' ? [-1, schema.exclusiveMinimum] : [1, schema.exclusiveMaximum]
  const inclusive = schema[side]
  return [
    ...(inclusive === undefined ? [] : [{ limit: sign * inclusive, isOpen: exclusive === true }]),
    ...(typeof exclusive === 'number' ? [{ limit: sign * exclusive, isOpen: true }] : []),
  ]
}
