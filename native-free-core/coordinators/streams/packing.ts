/**
 * Describes a packed layout once, for writing and for checked reading. Numbers and lengths are Kafka's varints.
 * Runs on: every thread. Touches: one scratch buffer.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { maxVarint64Bytes, VarintCursor, writeVarint64 } from '#core/storage/log/varint.js'

const scratch = new Uint8Array(16 * 1024)

class Output {
  bytes = scratch
  end = 0

  number(value: number): void {
    this.reserve(maxVarint64Bytes)
    this.end = writeVarint64(this.bytes, this.end, value)
  }

  field(value: Uint8Array): void {
    this.number(value.length)
    this.reserve(value.length)
    this.bytes.set(value, this.end)
    this.end += value.length
  }

  private reserve(sizeBytes: number): void {
    if (this.end + sizeBytes <= this.bytes.length) return
    const larger = new Uint8Array(this.bytes.length * 2 + sizeBytes)
    larger.set(this.bytes)
    this.bytes = larger
  }
}

export interface Layout<Value> {
  write(output: Output, value: Value): void
  read(input: VarintCursor): Value
}

type Fields<Value> = { readonly [Name in keyof Required<Value>]: Layout<Value[Name]> }

/** Throws INVALID_REQUEST for a value outside the layout's limits. The result is valid until the next call. */
export function pack<Value>(layout: Layout<Value>, value: Value): Uint8Array {
  const output = new Output()
  layout.write(output, value)
  return output.bytes.subarray(0, output.end)
}

/** Throws a StreamBusError for bytes that `pack` would not have written. Blobs are views on `bytes`. */
export function unpack<Value>(layout: Layout<Value>, bytes: Uint8Array): Value {
  const input = new VarintCursor().over(bytes, 0, bytes.length)
  const value = layout.read(input)
  if (input.position === bytes.length) return value
  throw new StreamBusError('CORRUPT_MESSAGE', `${bytes.length - input.position} bytes follow the last field`)
}

function within(value: number, most: number, what: string): number {
  if (Number.isInteger(value) && value >= 0 && value <= most) return value
  throw new StreamBusError('INVALID_REQUEST', `${what} is ${value}; use 0 to ${most}`)
}

function upTo(most: number, what: string): Layout<number> {
  return {
    write: (output, value) => output.number(within(value, most, what)),
    read: (input) => within(input.int64(), most, what),
  }
}

export const count = upTo(Number.MAX_SAFE_INTEGER, 'a number')

export function oneOf<const Value>(what: string, values: readonly Value[]): Layout<Value> {
  const index = upTo(values.length - 1, what)
  return {
    write: (output, value) => index.write(output, values.indexOf(value)),
    read: (input) => values[index.read(input)]!,
  }
}

export const flag = oneOf('a flag', [false, true])

export const blob: Layout<Uint8Array> = {
  write: (output, value) => output.field(value),
  read: (input) => input.bytes.subarray(input.skip(input.int32()), input.position),
}

export function text(name: string, maxBytes: number): Layout<string> {
  const what = `the length in bytes of ${name}`
  return {
    write(output, value) {
      const bytes = encodeUtf8(value)
      within(bytes.length, maxBytes, what)
      output.field(bytes)
    },
    read: (input) => decodeUtf8(input.bytes, input.skip(within(input.int32(), maxBytes, what)), input.position),
  }
}

export function optional<Value>(layout: Layout<Value>): Layout<Value | undefined> {
  return {
    write(output, value) {
      flag.write(output, value !== undefined)
      if (value !== undefined) layout.write(output, value)
    },
    read: (input) => (flag.read(input) ? layout.read(input) : undefined),
  }
}

/** Like `optional`, for the very last field. It takes no bytes if absent, so older brokers can read the rest. */
export function trailing<Value>(layout: Layout<Value>): Layout<Value | undefined> {
  return {
    write(output, value) {
      if (value !== undefined) layout.write(output, value)
    },
    read: (input) => (input.position < input.end ? layout.read(input) : undefined),
  }
}

export function list<Value>(name: string, most: number, layout: Layout<Value>): Layout<readonly Value[]> {
  const length = upTo(most, `the number of ${name}`)
  return {
    write(output, values) {
      length.write(output, values.length)
      for (const value of values) layout.write(output, value)
    },
    read(input) {
      const values: Value[] = []
      for (let left = length.read(input); left > 0; left--) values.push(layout.read(input))
      return values
    },
  }
}

/** The fields in the order given. The casts are safe because `Fields` demands a layout for every one. */
export function struct<Value>(fields: Fields<Value>): Layout<Value> {
  const names = Object.keys(fields) as (keyof Value)[]
  const layouts = names.map((name) => fields[name])
  return {
    write(output, value) {
      for (let index = 0; index < names.length; index++) layouts[index]!.write(output, value[names[index]!])
    },
    read(input) {
      const value = {} as Value
      for (let index = 0; index < names.length; index++) value[names[index]!] = layouts[index]!.read(input)
      return value
    },
  }
}

/** The index of the value's kind, then its fields. New kinds go at the end. */
export function union<Value extends { readonly kind: string }>(
  cases: { readonly [Kind in Value['kind']]: Fields<Omit<Value & { readonly kind: Kind }, 'kind'>> },
): Layout<Value> {
  const kinds = oneOf('the kind', Object.keys(cases))
  const layouts = new Map(Object.entries<object>(cases).map(([kind, fields]) => [kind, struct<object>(fields)]))
  return {
    write(output, value) {
      kinds.write(output, value.kind)
      layouts.get(value.kind)!.write(output, value)
    },
    read(input) {
      const kind = kinds.read(input)
      // `cases` has exactly the fields of this kind.
      return Object.assign(layouts.get(kind)!.read(input), { kind }) as Value
    },
  }
}
