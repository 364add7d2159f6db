/**
 * How keys and values of a typed topic become bytes and back.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { checkOptions } from './check-options.js'
import { parseJson } from './json/parse-json.js'
import { stringifyJson } from './json/stringify-json.js'
import { readInt64, writeInt64 } from '#core/base/bytes/int64.js'
import { hasLoneSurrogate } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** Converts a `T` to bytes and back. Both functions throw on invalid input. */
export interface Codec<T> {
  /** Null means no key or value. Strings are sent as UTF-8. */
  encode(value: T): Uint8Array | string | null
  /** `bytes` is null if the record has no key or value. */
  decode(bytes: Uint8Array | null): T
  /**
   * Called before `decode`. Returns a promise if it has to fetch something for these bytes first, such as their schema.
   * A rejection means that the record may be fine, so `onDecodeError` is not asked.
   */
  readonly prepare?: ((bytes: Uint8Array | null) => Promise<void> | undefined) | undefined
}

/** The options of `json`. */
export interface JsonOptions<T> {
  /** Gets the parsed value and returns it as a `T`, or throws. Called before sending and after reading. */
  readonly validate?: ((value: unknown) => T) | undefined
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
/** Numbers are written here and copied, because the first view of a small array moves it out of the heap. */
const scratch = /* @__PURE__ */ new Uint8Array(8)

/**
 * Marks a codec that doesn't encrypt, so that a flow may store its values as they are. The mark is on `decode`, because
 * a copy of the codec may replace that function.
 * @internal
 */
export function plain<T>(codec: Codec<T>): Codec<T> {
  Object.assign(codec.decode, { isPlain: true })
  return codec
}

/** @internal */
export function isPlain<T>({ decode }: Codec<T>): boolean {
  return (decode as { isPlain?: boolean } | undefined)?.isPlain === true
}

function textOf(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes)
  } catch {
    throw new Error('it is not UTF-8')
  }
}

function present(bytes: Uint8Array | null): Uint8Array {
  if (bytes === null) throw new Error('there is none; a codec made by nullable() takes that')
  return bytes
}

/**
 * A codec for JSON that keeps every digit. An integer that a `number` would round is a `bigint`, and such a decimal an
 * `ExactNumber`. What JSON lacks is refused, such as a `Set`, bytes or NaN. Only `validate` checks more.
 * @example
 * const flight = json({ validate: (value) => FlightSchema.parse(value) })
 */
export function json<T = unknown>(options: JsonOptions<T> = {}): Codec<T> {
  checkOptions('json()', options, { validate: 1 })
  const { validate } = options
  return plain({
    encode: (value) => stringifyJson(validate === undefined ? value : validate(value)),
    decode: (bytes) => {
      const value = parseJson(textOf(present(bytes)))
      return validate === undefined ? (value as T) : validate(value)
    },
  })
}

/** A codec for strings, as UTF-8. */
export const string: Codec<string> = /* @__PURE__ */ plain({
  encode: (value) => {
    if (typeof value !== 'string') throw new Error(`it is ${describe(value)}, not text`)
    // oxlint-disable-next-line no-unused-labels -- The bundles for browsers leave this statement out.
    nodeOnly: if (hasLoneSurrogate(value)) throw new Error('it has half of a surrogate pair; use toWellFormed()')
    return value
  },
  decode: (bytes) => textOf(present(bytes)),
})

/** A codec for bytes. Don't change decoded bytes: other records share them. */
export const bytes: Codec<Uint8Array> = /* @__PURE__ */ plain({ encode: (value) => value, decode: present })

/** A codec for integers up to 2^53 - 1, in the format of Kafka's LongSerializer. */
export const int64: Codec<number> = /* @__PURE__ */ plain({
  encode: (value) => {
    if (!Number.isSafeInteger(value)) throw new Error(`${String(value)} is no whole number up to 2^53 - 1`)
    writeInt64(viewOf(scratch), 0, value)
    return scratch.slice()
  },
  decode: (encoded) => readInt64(sized(encoded, 8), 0),
})

/** A codec for 32-bit integers, in the format of Kafka's IntegerSerializer. */
export const int32: Codec<number> = /* @__PURE__ */ plain({
  encode: (value) => {
    if (value !== (value | 0)) throw new Error(`${String(value)} is no whole number of 32 bits`)
    viewOf(scratch).setInt32(0, value)
    return scratch.slice(0, 4)
  },
  decode: (encoded) => sized(encoded, 4).getInt32(0),
})

/** A codec for numbers, in the format of Kafka's DoubleSerializer. */
export const float64: Codec<number> = /* @__PURE__ */ plain({
  encode: (value) => {
    if (!(Object(value) instanceof Number)) throw new Error(`it is ${describe(value)}, not a number`)
    viewOf(scratch).setFloat64(0, value)
    return scratch.slice()
  },
  decode: (encoded) => sized(encoded, 8).getFloat64(0),
})

/**
 * A codec that also accepts null: for missing keys, and for values that delete their key.
 * @example
 * client.topic('stock', { value: nullable(int32) })
 */
export function nullable<T>(codec: Codec<T>): Codec<T | null> {
  const either: Codec<T | null> = {
    encode: (value) => (value === null || value === undefined ? null : codec.encode(value)),
    decode: (encoded) => (encoded === null ? null : codec.decode(encoded)),
    prepare: awaited(codec).prepare?.bind(codec),
  }
  return isPlain(codec) ? plain(either) : either
}

/** A promise in place of a codec would make every record look invalid, and readers may skip those. */
export function awaited<T>(codec: Codec<T>): Codec<T> {
  if (codec instanceof Promise) throw new StreamBusError('USAGE', 'the codec is a promise', { remedy: 'Await it.' })
  return codec
}

function viewOf(of: Uint8Array): DataView {
  return new DataView(of.buffer, of.byteOffset, of.byteLength)
}

function sized(encodedBytes: Uint8Array | null, sizeBytes: number): DataView {
  const found = present(encodedBytes)
  if (found.length !== sizeBytes) throw new Error(`it has ${found.length} bytes; expected ${sizeBytes}`)
  return viewOf(found)
}

function describe(value: unknown): string {
  return value === null || value === undefined ? String(value) : `a ${typeof value}`
}
