/**
 * Reads Avro values. A union gives its branch's value, a long beyond 2^53 a bigint, and a logical type its base type.
 * Runs on: every thread, and browsers. Touches: the bytes it is given.
 */
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { AvroCursor } from './avro-cursor.js'
import { defaultOf, defaultSymbolOf, matchOf, writtenFieldsOf } from './avro-resolution.js'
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

  /** Reads bytes[start, end) as the reader's type, which may be the writer's. Throws SchemaProblem. */
  read(writer: AvroType, reader: AvroType, bytes: Uint8Array, start = 0, end = bytes.length): unknown {
    this.begin(bytes, start, end)
    const value = this.value(writer, reader, 0)
    this.finish()
    return value
  }

  /** Converts the value of `bytes` or `fixed`. */
  protected binary(_type: AvroType, bytes: Uint8Array): unknown {
    return new Uint8Array(bytes)
  }

  private value(written: AvroType, wanted: AvroType, depth: number): unknown {
    this.step(depth)
    const writer = written.kind === 'union' ? this.choice(written.members) : written
    const reader = written === wanted ? writer : matchOf(wanted, writer)
    switch (reader?.kind) {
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
        return this.record(writer, reader, depth + 1)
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
      case undefined:
      default:
        throw new SchemaProblem(`it was written as ${writer.name}, which can't be read as ${wanted.name}`)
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
    }
    return items
  }

  private record(writer: AvroType, reader: AvroType, depth: number): unknown {
    const plan = writer === reader ? undefined : this.planOf(writer, reader)
    const targets = plan?.targets ?? writer.fields
    const record: Record<string, unknown> = {}
    for (let index = 0; index < targets.length; index++) {
      const { name, type } = writer.fields[index]!
      const target = targets[index]
      try {
        if (target === undefined) this.skip(type, depth)
        else setOwn(record, target.name, this.value(type, target.type, depth))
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
    if (needed !== undefined) throw new SchemaProblem(`the field ${needed.name} was not written, and has no default`)
    const plan = { missing, targets: writer.fields.map((field) => reader.fields[written.indexOf(field)]) }
    this.plans.set(writer, (this.plans.get(writer) ?? new WeakMap<AvroType, FieldPlan>()).set(reader, plan))
    return plan
  }
}
