/**
 * Reads Avro values. A union gives its branch's value, a long beyond 2^53 a bigint, and a logical type its base type.
 * avro-branches.ts describes the values of branches that look alike.
 * Runs on: every thread, and browsers. Touches: the bytes it is given.
 */
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { setSpelling } from '#core/base/text/spellings.js'
import { hasChoice, hasLookalike, hasTwin, looksLikeRecord } from './avro-branches.js'
import { AvroCursor } from './avro-cursor.js'
import { defaultOf, defaultSymbolOf, matchOf, scalarBranchOf, textOfType, writtenFieldsOf } from './avro-resolution.js'
import type { AvroField, AvroType } from './avro-schema.js'
import { setOwn } from './schema-json.js'
import { SchemaProblem } from './schema-problem.js'

interface FieldPlan {
  /** The reader's field for each of the writer's. */
  readonly targets: readonly (AvroField | undefined)[]
  readonly missing: readonly AvroField[]
}

const floatView = new DataView(new ArrayBuffer(8))

export class AvroReader extends AvroCursor {
  private readonly plans = new WeakMap<AvroType, WeakMap<AvroType, FieldPlan>>()
  /** The branch of the value that was just read, if a writer would choose another. Its holder takes it. */
  private branch: string | undefined

  /** Reads bytes[start, end) as the reader's type, which may be the writer's. Throws SchemaProblem. */
  read(writer: AvroType, reader: AvroType, bytes: Uint8Array, start = 0, end = bytes.length): unknown {
    this.begin(bytes, start, end)
    this.branch = undefined
    const value = this.value(writer, reader, 0)
    this.finish()
    return this.branch === undefined ? value : this.rootInBranch(this.branch, value)
  }

  /** Converts a whole value that has no holder to remember its branch. */
  protected rootInBranch($type: string, $value: unknown): unknown {
    return { $type, $value }
  }

  /** Converts the value of `bytes` or `fixed`. */
  protected binary(_type: AvroType, bytes: Uint8Array): unknown {
    return new Uint8Array(bytes)
  }

  private value(written: AvroType, wanted: AvroType, depth: number): unknown {
    this.step(depth)
    const writer = written.kind === 'union' ? this.choice(written.members) : written
    const reader = written === wanted ? writer : matchOf(wanted, writer)
    if (reader === undefined)
      throw new SchemaProblem(`it was written as ${textOfType(writer)}, which can't be read as ${textOfType(wanted)}`)
    if (!hasChoice(wanted)) return this.content(writer, reader, depth)
    if (reader.kind === 'record')
      return this.record(writer, reader, depth + 1, hasLookalike(wanted, reader) ? { $type: reader.name } : {})
    const value = this.content(writer, reader, depth)
    if (hasTwin(wanted, reader, value)) return { $type: reader.name, $value: value }
    const isMistaken =
      reader.kind === 'map'
        ? looksLikeRecord(wanted, value as object)
        : reader.kind !== 'array' && scalarBranchOf(wanted, value) !== reader
    if (isMistaken) this.branch = reader.name
    return value
  }

  private keepBranch(holder: object, key: string | number, value: unknown): void {
    setSpelling(holder, key, { value, branch: this.branch! })
    this.branch = undefined
  }

  private content(writer: AvroType, reader: AvroType, depth: number): unknown {
    switch (reader.kind) {
      case 'string':
        return decodeUtf8(this.bytes, this.text(), this.position)
      case 'int':
        return this.int()
      case 'long':
        return this.exactLong()
      case 'float':
      case 'double':
        return writer.kind === 'double' ? this.float(8) : writer.kind === 'float' ? this.float(4) : this.long()
      case 'record':
        return this.record(writer, reader, depth + 1, {})
      case 'null':
        return null
      case 'boolean':
        return this.boolean()
      case 'enum':
        return this.symbol(writer, reader)
      case 'bytes':
      case 'fixed': {
        const start = this.take(reader.kind === 'fixed' ? reader.sizeBytes : this.long())
        return this.binary(reader, this.bytes.subarray(start, this.position))
      }
      case 'array':
      case 'map':
        return this.items(writer, reader, depth + 1)
      case 'union':
      default:
        throw new SchemaProblem("a union can't contain a union")
    }
  }

  private exactLong(): number | bigint {
    const start = this.position
    const value = this.long()
    if (Number.isSafeInteger(value)) return value
    let bits = 0n
    for (let at = this.position - 1; at >= start; at--) bits = (bits << 7n) | BigInt(this.bytes[at]! & 0x7f)
    return (bits >> 1n) ^ -(bits & 1n)
  }

  private float(sizeBytes: 4 | 8): number {
    const start = this.take(sizeBytes)
    for (let index = 0; index < sizeBytes; index++) floatView.setUint8(index, this.bytes[start + index]!)
    return sizeBytes === 8 ? floatView.getFloat64(0, true) : this.single(floatView.getFloat32(0, true))
  }

  /** Converts the value of a `float`. */
  protected single(value: number): number {
    return value
  }

  private symbol(writer: AvroType, reader: AvroType): string {
    const written = this.choice(writer.symbols)
    const symbol = writer === reader || reader.symbols.includes(written) ? written : defaultSymbolOf(reader)
    if (symbol === undefined) throw new SchemaProblem(`the reader's ${reader.name} lacks the symbol ${written}`)
    return symbol
  }

  private items(writer: AvroType, reader: AvroType, depth: number): unknown {
    const items: unknown[] | Record<string, unknown> = writer.kind === 'array' ? [] : {}
    for (let left = this.block(); left > 0; left = left - 1 || this.block()) {
      const key = Array.isArray(items) ? '' : decodeUtf8(this.bytes, this.text(), this.position)
      const item = this.value(writer.members[0]!, reader.members[0]!, depth)
      if (Array.isArray(items)) items.push(item)
      else setOwn(items, key, item)
      if (this.branch !== undefined) this.keepBranch(items, Array.isArray(items) ? items.length - 1 : key, item)
    }
    return items
  }

  private record(writer: AvroType, reader: AvroType, depth: number, record: Record<string, unknown>): unknown {
    const plan = writer === reader ? undefined : this.planOf(writer, reader)
    const targets = plan?.targets ?? writer.fields
    for (let index = 0; index < targets.length; index++) {
      const { name, type } = writer.fields[index]!
      const target = targets[index]
      try {
        if (target === undefined) this.skip(type, depth)
        else setOwn(record, target.name, this.value(type, target.type, depth))
        if (this.branch !== undefined) this.keepBranch(record, target!.name, record[target!.name])
      } catch (error) {
        throw SchemaProblem.within(error, name)
      }
    }
    if (plan !== undefined) for (const field of plan.missing) setOwn(record, field.name, defaultOf(field))
    return record
  }

  private planOf(writer: AvroType, reader: AvroType): FieldPlan {
    const known = this.plans.get(writer)?.get(reader)
    if (known !== undefined) return known
    const written = writtenFieldsOf(reader, writer)
    const missing = reader.fields.filter((_field, index) => written[index] === undefined)
    const needed = missing.find((field) => defaultOf(field) === undefined)
    if (needed !== undefined)
      throw new SchemaProblem(`the field ${needed.name} was not written, and has no default that fits its type`)
    const plan = { missing, targets: writer.fields.map((field) => reader.fields[written.indexOf(field)]) }
    this.plans.set(writer, (this.plans.get(writer) ?? new WeakMap<AvroType, FieldPlan>()).set(reader, plan))
    return plan
  }
}
