/**
 * Writes values in Avro's binary encoding. It takes what AvroReader returns, and fills in defaults.
 * Runs on: clients, browsers. Touches: its own memory.
 */
import { encodeUtf8, hasLoneSurrogate } from '#core/base/bytes/utf8.js'
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { spellingOf } from '#core/base/text/spellings.js'
import { hasChoice, hasTwin } from './avro-branches.js'
import { defaultOf, fitsScalar, scalarBranchOf } from './avro-resolution.js'
import { type AvroType, shortNameOf } from './avro-schema.js'
import type { JsonObject } from './schema-json.js'
import { SchemaProblem, shownValue } from './schema-problem.js'

/** A value as one branch of its union would write it. */
interface Trial {
  readonly branch: AvroType
  readonly bytes: Uint8Array
  readonly droppedCount: number
  readonly defaultCount: number
}

class Ambiguity extends SchemaProblem {
  constructor(branches: readonly AvroType[]) {
    const { kind, name } = branches[0]!
    const rest = kind === 'record' ? '...fields' : '$value: value'
    super(`it fits ${namesOf(branches).join(' and ')}; name its branch, as in { $type: '${name}', ${rest} }`)
  }
}

export class AvroWriter {
  private bytes = new Uint8Array(1024)
  private view = new DataView(this.bytes.buffer)
  private end = 0
  /** While branches are tried, the counts say how many properties were left out, and how many defaults filled in. */
  private trialDepth = 0
  private droppedCount = 0
  private defaultCount = 0

  /** Returns the prefix and the value in new memory. Throws SchemaProblem. */
  write(type: AvroType, value: unknown, prefix: Uint8Array = new Uint8Array(0)): Uint8Array {
    this.end = this.trialDepth = 0
    this.raw(prefix)
    this.value(type, value, 0)
    return this.bytes.slice(0, this.end)
  }

  private value(type: AvroType, value: unknown, depth: number, spelt?: string): void {
    const { kind } = type
    if (depth > schemaLimits.depth) throw new SchemaProblem(`it is nested more than ${schemaLimits.depth} levels deep`)
    if (kind === 'union') return this.union(type, value, depth, spelt)
    if (!mayFit(type, value)) throw mismatch(value, kind === 'enum' ? type.symbols : [type.name])
    if (value instanceof Uint8Array) return kind === 'fixed' ? this.raw(value) : this.sized(value)
    if (kind === 'array' || kind === 'map') return this.items(type, value as object, depth)
    if (kind === 'record') return this.record(type, value as JsonObject, depth)
    if (typeof value === 'string') return kind === 'enum' ? this.long(type.symbols.indexOf(value)) : this.text(value)
    if (typeof value === 'boolean') return this.byte(Number(value))
    if (value === null) return
    if (kind === 'int' || kind === 'long') return this.long(value as number | bigint)
    const at = this.claim(kind === 'float' ? 4 : 8)
    if (kind === 'float') this.view.setFloat32(at, Number(value), true)
    else this.view.setFloat64(at, Number(value), true)
  }

  private union(union: AvroType, value: unknown, depth: number, spelt?: string): void {
    const { members } = union
    const known = spelt === undefined ? undefined : members.find((one) => one.name === spelt && mayFit(one, value))
    if (known !== undefined) return this.branch(union, known, value, depth)
    if (isPlainObject(value)) return this.objectInUnion(union, value, depth)
    const branch = Array.isArray(value) ? members.find(({ kind }) => kind === 'array') : scalarBranchOf(union, value)
    if (branch === undefined) throw mismatch(value, namesOf(members))
    if (hasTwin(union, branch, value))
      throw new Ambiguity(members.filter((one) => one.kind === branch.kind && fitsScalar(one, value)))
    this.branch(union, branch, value, depth)
  }

  private branch({ members }: AvroType, branch: AvroType, value: unknown, depth: number): void {
    this.long(members.indexOf(branch))
    this.value(branch, value, depth)
  }

  private objectInUnion(union: AvroType, value: JsonObject, depth: number): void {
    const { members } = union
    const { $type } = value
    const branches = members.filter((one) => mayFit(one, value))
    if (typeof $type === 'string' && hasChoice(union) && (branches.length > 1 || '$value' in value)) {
      const named = branchNamed(members, $type)
      if (named !== undefined && '$value' in value) return this.branch(union, named, value['$value'], depth)
      if (named?.kind === 'record') return this.branch(union, named, value, depth)
      const map = branches.find(({ kind }) => kind === 'map')
      if (map === undefined) throw SchemaProblem.within(mismatch($type, namesOf(members)), '$type')
      return this.branch(union, map, value, depth)
    }
    if (branches.length === 0) throw mismatch(value, namesOf(members))
    if (branches.length === 1) return this.branch(union, branches[0]!, value, depth)
    const losses = branches.map((one) => droppedCountOf(one, value))
    const least = losses.reduce((a, b) => Math.min(a, b))
    const best = branches.filter((_one, index) => losses[index] === least)
    if (best.length === 1) this.branch(union, best[0]!, value, depth)
    else this.bestOf(union, best, value, depth)
  }

  /** Writes the first branch among those that drop the fewest properties, unless a later one fits as well. */
  private bestOf(union: AvroType, branches: readonly AvroType[], value: unknown, depth: number): void {
    const { end, droppedCount, defaultCount } = this
    const trials: Trial[] = []
    let failure: SchemaProblem | undefined
    this.trialDepth++
    for (const branch of branches) {
      this.droppedCount = this.defaultCount = 0
      try {
        this.branch(union, branch, value, depth)
        const bytes = this.bytes.slice(end, this.end)
        trials.push({ branch, bytes, droppedCount: this.droppedCount, defaultCount: this.defaultCount })
      } catch (error) {
        if (!(error instanceof SchemaProblem)) throw error
        if (failure === undefined || error instanceof Ambiguity) failure = error
      }
      this.end = end
    }
    this.trialDepth--
    const [first, ...others] = trials.sort((a, b) => a.droppedCount - b.droppedCount)
    if (first === undefined) throw failure!
    // The branch with an open choice inside may be the one that was meant.
    if (failure instanceof Ambiguity && first.droppedCount + first.defaultCount > 0) throw failure
    const rivals = others.filter(
      (one) => one.droppedCount === first.droppedCount && one.defaultCount <= first.defaultCount,
    )
    if (rivals.length > 0) throw new Ambiguity([first, ...rivals].map(({ branch }) => branch))
    this.raw(first.bytes)
    this.droppedCount = droppedCount + first.droppedCount
    this.defaultCount = defaultCount + first.defaultCount
  }

  private record(type: AvroType, record: JsonObject, depth: number): void {
    if (this.trialDepth > 0) this.droppedCount += droppedCountOf(type, record)
    for (const field of type.fields) {
      const given =
        field.name in Object.prototype && !Object.hasOwn(record, field.name) ? undefined : record[field.name]
      if (given === undefined) this.defaultCount++
      this.part(record, field.name, field.type, given === undefined ? defaultOf(field) : given, depth)
    }
  }

  private items({ members }: AvroType, holder: object, depth: number): void {
    const entries: [string | number, unknown][] = Array.isArray(holder) ? [...holder.entries()] : Object.entries(holder)
    if (entries.length > 0) this.long(entries.length)
    for (const [key, item] of entries) {
      if (typeof key === 'string') this.text(key)
      this.part(holder, key, members[0]!, item, depth)
    }
    this.byte(0)
  }

  private part(holder: object, step: string | number, type: AvroType, value: unknown, depth: number): void {
    try {
      this.value(type, value, depth + 1, type.kind === 'union' ? spellingOf(holder, step, value)?.branch : undefined)
    } catch (error) {
      throw SchemaProblem.within(error, step)
    }
  }

  private text(value: string): void {
    if (hasLoneSurrogate(value)) throw new SchemaProblem('the string has half of a surrogate pair; use toWellFormed()')
    this.sized(encodeUtf8(value))
  }

  private long(value: number | bigint): void {
    if (typeof value === 'number' && Math.abs(value) < 2 ** 52) {
      let rest = value < 0 ? -2 * value - 1 : 2 * value
      for (; rest >= 128; rest = Math.floor(rest / 128)) this.byte((rest % 128) | 128)
      return this.byte(rest)
    }
    let rest = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n)
    for (; rest >= 128n; rest >>= 7n) this.byte(Number(rest & 127n) | 128)
    this.byte(Number(rest))
  }

  private sized(bytes: Uint8Array): void {
    this.long(bytes.length)
    this.raw(bytes)
  }

  private raw(bytes: Uint8Array): void {
    const at = this.claim(bytes.length)
    this.bytes.set(bytes, at)
  }

  private byte(value: number): void {
    const at = this.claim(1)
    this.bytes[at] = value
  }

  private claim(sizeBytes: number): number {
    this.end += sizeBytes
    if (this.end > this.bytes.length) {
      const larger = new Uint8Array(2 * this.end)
      larger.set(this.bytes)
      this.bytes = larger
      this.view = new DataView(larger.buffer)
    }
    return this.end - sizeBytes
  }
}

/** A Map or a Date has no properties, and would be written as if it were empty. */
function isPlainObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && Object.prototype.toString.call(value) === '[object Object]'
}

function mayFit(type: AvroType, value: unknown): boolean {
  if (type.kind === 'record' || type.kind === 'map') return isPlainObject(value)
  return type.kind === 'array' ? Array.isArray(value) : fitsScalar(type, value)
}

function droppedCountOf({ kind, fields }: AvroType, value: JsonObject): number {
  if (kind !== 'record') return 0
  return Object.keys(value).filter((key) => key !== '$type' && !fields.some(({ name }) => name === key)).length
}

/** A name without its namespace, or an alias, counts if only one branch has it. */
function branchNamed(members: readonly AvroType[], name: string): AvroType | undefined {
  const near = members.filter((one) => shortNameOf(one.name) === shortNameOf(name) || one.aliases.includes(name))
  return near.length === 1 ? near[0] : near.find((one) => one.name === name)
}

function namesOf(types: readonly AvroType[]): string[] {
  return types.map(({ name }) => name)
}

function mismatch(value: unknown, expected: readonly string[]): SchemaProblem {
  const isRounded = Number.isInteger(value) && !Number.isSafeInteger(value) && expected.includes('long')
  const remedy = isRounded ? ', which must be a bigint beyond 2^53' : ''
  return new SchemaProblem(`it is ${shownValue(value)}; expected ${expected.join(' or ')}${remedy}`)
}
