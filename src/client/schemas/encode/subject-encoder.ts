/**
 * Makes the encoder for one version of a subject, whatever its format. The command line and the console share it.
 * Runs on: main thread of clients, browsers. Touches: the registry.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { joinBytes } from '#core/wire/protocol/tunnel-frame.js'
import { prefixOf } from '#core/wire/schemas/framing.js'
import type { Reference, SchemaType } from '#core/wire/schemas/registry-rows.js'
import { jsonCodec } from '../json-codec.js'
import type { Locate } from '../registry-http.js'
import { avroEncoder } from './avro-encoder.js'
import { jsonColumns } from './json-columns.js'
import { wholeJson } from './json-part.js'
import type { SchemaSource, ValueEncoder } from './value-encoder.js'

/** As the registry returns it with `format=serialized`. */
export interface StoredVersion {
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly schema: string
  readonly schemaType?: SchemaType
  readonly references?: readonly Reference[]
}

export interface EncoderRegistry {
  read(path: string): Promise<StoredVersion>
  readonly locate: Locate
}

export interface EncoderWish {
  /** The Protobuf message, or undefined for the first. */
  readonly message: string | undefined
  /** Leaves a value for a JSON Schema as it is, unchecked and without the schema's id. */
  readonly keepsPlainJson?: boolean
}

/** The encoder throws INVALID_RECORD. */
export async function subjectEncoder(
  registry: EncoderRegistry,
  stored: StoredVersion,
  wish: EncoderWish,
): Promise<ValueEncoder> {
  const source = { id: stored.id, text: stored.schema, imports: await importsOf(registry, stored, new Set()) }
  const encoder = await encoderOf(registry, stored, source, wish)
  return {
    kindsOf: (column) => encoder.kindsOf(column),
    encode(json) {
      try {
        return encoder.encode(json)
      } catch (cause) {
        const what = `the value doesn't fit version ${stored.version} of ${stored.subject}: ${(cause as Error).message}`
        throw new StreamBusError('INVALID_RECORD', what.slice(0, 1000), { cause })
      }
    },
  }
}

async function encoderOf(
  { locate }: EncoderRegistry,
  { schemaType, references = [] }: StoredVersion,
  source: SchemaSource,
  wish: EncoderWish,
): Promise<ValueEncoder> {
  if (schemaType === 'PROTOBUF') return (await import('./protobuf-encoder.js')).protobufEncoder(source, wish.message)
  if (schemaType !== 'JSON') return avroEncoder(source)
  const kindsOf = jsonColumns(source)
  if (wish.keepsPlainJson) return { kindsOf, encode: (json) => json }
  const codec = await jsonCodec(locate, { schema: source.text, references })
  const prefix = prefixOf(source.id)
  return {
    kindsOf,
    encode(json) {
      // Decoding only checks the value. Its text is stored as it is, with every digit.
      const { bytes } = wholeJson(json)
      codec.decode(bytes)
      return joinBytes([prefix, bytes])
    },
  }
}

async function importsOf(
  registry: EncoderRegistry,
  { references = [] }: StoredVersion,
  seen: Set<string>,
): Promise<SchemaSource['imports']> {
  const imports: SchemaSource['imports'][number][] = []
  for (const { name, subject, version } of references) {
    const path = `/subjects/${encodeURIComponent(subject)}/versions/${version}?deleted=true&format=serialized`
    if (seen.has(name + path)) continue
    seen.add(name + path)
    const found = await registry.read(path)
    imports.push(...(await importsOf(registry, found, seen)), { name, text: found.schema })
  }
  return imports
}
