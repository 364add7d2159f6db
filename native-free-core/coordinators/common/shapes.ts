/**
 * Codecs for messages between front ends and coordinators, built from a description of their fields.
 * Runs on: front-end threads and shard workers. Touches: nothing.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export interface Shape<Value> {
  read(reader: ByteReader): Value
  write(writer: ByteWriter, value: Value): void
}

export type ValueOf<Of> = Of extends Shape<infer Value> ? Value : never

export const bool: Shape<boolean> = { read: (from) => from.bool(), write: (to, value) => to.bool(value) }
export const i16: Shape<number> = { read: (from) => from.i16(), write: (to, value) => to.i16(value) }
export const i32: Shape<number> = { read: (from) => from.i32(), write: (to, value) => to.i32(value) }
export const i64: Shape<number> = { read: (from) => from.i64(), write: (to, value) => to.i64(value) }
export const text: Shape<string> = { read: (from) => from.string(), write: (to, value) => to.string(value) }
export const uuid: Shape<Uuid> = { read: (from) => from.uuid(), write: (to, value) => to.uuid(value) }
/** Reads a copy, because a request's bytes are valid only during its step. */
export const blob: Shape<Uint8Array> = {
  read: (from) => new Uint8Array(from.blob()),
  write: (to, value) => to.blob(value),
}

export function list<Item>(item: Shape<Item>): Shape<readonly Item[]> {
  return {
    read: (from) => Array.from({ length: from.count() }, () => item.read(from)),
    write(to, items) {
      to.count(items.length)
      for (const one of items) item.write(to, one)
    },
  }
}

/** Encodes a name as one byte: its index in the list. */
export function choice<const Name extends string>(names: readonly Name[]): Shape<Name> {
  return {
    read(from) {
      const name = names[from.u8()]
      if (name === undefined) throw new StreamBusError('MALFORMED_FRAME', `expected one of ${names.join(', ')}`)
      return name
    },
    write: (to, name) => to.u8(names.indexOf(name)),
  }
}

export function nullable<Value>(shape: Shape<Value>): Shape<Value | null> {
  return {
    read: (from) => (from.bool() ? shape.read(from) : null),
    write(to, value) {
      to.bool(value !== null)
      if (value !== null) shape.write(to, value)
    },
  }
}

export function struct<Value extends object>(fields: { [Name in keyof Value]: Shape<Value[Name]> }): Shape<Value> {
  return {
    read(from) {
      // Complete after the loop.
      const value = {} as Value
      for (const name in fields) value[name] = fields[name].read(from)
      return value
    },
    write(to, value) {
      for (const name in fields) fields[name].write(to, value[name])
    },
  }
}

const writer = new ByteWriter()

export function encode<Value>(shape: Pick<Shape<Value>, 'write'>, value: Value): Uint8Array {
  shape.write(writer.reset(), value)
  return writer.copy()
}

export function decode<Value>(shape: Pick<Shape<Value>, 'read'>, bytes: Uint8Array): Value {
  return shape.read(new ByteReader(bytes))
}
