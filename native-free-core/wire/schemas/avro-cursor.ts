/**
 * Walks Avro's binary encoding, and checks a value without building it.
 * Runs on: every thread, and browsers. Touches: the bytes it is given.
 */
import { isUtf8 } from '#core/base/bytes/utf8.js'
import { schemaLimits } from '#core/base/config/schema-limits.js'
import type { AvroType } from './avro-schema.js'
import { SchemaProblem } from './schema-problem.js'

/** Nulls and empty records take no bytes, so a tiny value can claim to hold billions of them. */
const minSteps = 10_000
const stepsPerByte = 4

/** Every method throws SchemaProblem. */
export class AvroCursor {
  protected bytes: Uint8Array = new Uint8Array(0)
  protected position = 0
  private end = 0
  private stepsLeft = 0

  /** Throws unless bytes[start, end) are exactly one value of the type. */
  check(type: AvroType, bytes: Uint8Array, start: number, end: number): void {
    this.begin(bytes, start, end)
    this.skip(type, 0)
    this.finish()
  }

  protected begin(bytes: Uint8Array, start: number, end: number): void {
    this.bytes = bytes
    this.position = start
    this.end = end
    this.stepsLeft = minSteps + stepsPerByte * (end - start)
  }

  protected finish(): void {
    if (this.position < this.end) throw new SchemaProblem(`${this.end - this.position} bytes follow the value`)
  }

  protected step(depth: number): void {
    if (depth > schemaLimits.depth) throw new SchemaProblem(`it is nested more than ${schemaLimits.depth} levels deep`)
    if (--this.stepsLeft < 0) throw new SchemaProblem('it has too many parts for its size')
  }

  protected skip(type: AvroType, depth: number): void {
    this.step(depth)
    switch (type.kind) {
      case 'string':
        return void this.text()
      case 'long':
        return void this.long()
      case 'int':
        return void this.int()
      case 'union':
        return this.skip(this.choice(type.members), depth)
      case 'record':
        return this.skipFields(type, depth + 1)
      case 'double':
        return void this.take(8)
      case 'float':
        return void this.take(4)
      case 'boolean':
        return void this.boolean()
      case 'enum':
        return void this.choice(type.symbols)
      case 'bytes':
        return void this.take(this.long())
      case 'null':
      case 'fixed':
        return void this.take(type.sizeBytes)
      case 'array':
      case 'map':
        return this.skipItems(type, depth + 1)
    }
  }

  private skipFields({ fields }: AvroType, depth: number): void {
    let index = 0
    try {
      for (; index < fields.length; index++) this.skip(fields[index]!.type, depth)
    } catch (error) {
      throw SchemaProblem.within(error, fields[index]!.name)
    }
  }

  private skipItems({ kind, members }: AvroType, depth: number): void {
    let index = 0
    try {
      for (let left = this.block(); left > 0; left = left - 1 || this.block(), index++) {
        if (kind === 'map') this.text()
        this.skip(members[0]!, depth)
      }
    } catch (error) {
      throw SchemaProblem.within(error, index)
    }
  }

  /** Returns the number of items in the next block of an array or map. */
  protected block(): number {
    const count = this.long()
    if (count < 0) this.long()
    return Math.abs(count)
  }

  /** Passes over the bytes, and returns where they begin. */
  protected take(sizeBytes: number): number {
    const { position } = this
    if (sizeBytes < 0) throw new SchemaProblem(`its length is ${sizeBytes}`)
    if (sizeBytes > this.end - position) throw new SchemaProblem('the value ends too early')
    this.position += sizeBytes
    return position
  }

  protected text(): number {
    const start = this.take(this.long())
    if (!isUtf8(this.bytes, start, this.position)) throw new SchemaProblem("the string isn't UTF-8")
    return start
  }

  /** The result is rounded beyond 2^53. */
  protected long(): number {
    let byte = this.bytes[this.take(1)]!
    const isNegative = (byte & 1) === 1
    let value = (byte & 0x7f) >> 1
    for (let factor = 64; byte >= 0x80; factor *= 128) {
      byte = this.bytes[this.take(1)]!
      if (factor === 2 ** 62 && byte > 1) throw new SchemaProblem('the number has more than 64 bits')
      value += (byte & 0x7f) * factor
    }
    return isNegative ? -value - 1 : value
  }

  protected int(): number {
    const value = this.long()
    if ((value | 0) !== value) throw new SchemaProblem(`${value} is too large for an int`)
    return value
  }

  protected boolean(): boolean {
    const byte = this.bytes[this.take(1)]!
    if (byte > 1) throw new SchemaProblem(`the boolean is ${byte}; expected 0 or 1`)
    return byte === 1
  }

  protected choice<Item>(items: readonly Item[]): Item {
    const index = this.long()
    const item = items[index]
    if (item === undefined) throw new SchemaProblem(`the index is ${index}; expected 0 to ${items.length - 1}`)
    return item
  }
}
