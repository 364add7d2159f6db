/**
 * Loads the schema that `produce` writes values for: the latest version of TOPIC-value.
 * Runs on: main. Touches: the registry.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { prefixOf } from '#core/wire/schemas/framing.js'
import type { Client } from '#src/client/index.js'
import { schemaRegistry } from '#src/client/schemas/index.js'
import { type RegisteredVersion, type RegistryHttp, subjectPath } from '#src/tools/registry/registry-http.js'
import type { Invocation } from '../../environment.js'
import { ownRegistry } from '../../schemas/own-registry.js'
import { wholeJson } from '../json-part.js'
import { jsonColumns } from './json-columns.js'
import type { SchemaSource, ValueEncoder } from './value-encoder.js'

export interface SchemaWish {
  readonly topic: string
  /** True for --encode. Otherwise the topic needs the schema for the cells of CSV. */
  readonly isAsked: boolean
  /** Whether the topic takes JSON that names no schema. */
  readonly takesPlainJson: boolean
  readonly message: string | undefined
}

/** The encoder throws INVALID_RECORD. */
export async function loadEncoder(invocation: Invocation, client: Client, wish: SchemaWish): Promise<ValueEncoder> {
  const subject = `${wish.topic}-value`
  const registry = await ownRegistry(invocation)
  const latest = await registry.find<RegisteredVersion>(`${subjectPath(subject)}/versions/latest?format=serialized`)
  if (latest === undefined) {
    throw new StreamBusError('USAGE', `the subject ${subject} has no schema`, {
      remedy: `Register one: ${invocation.typed} schema add ${subject} FILE`,
    })
  }
  if (wish.message !== undefined && latest.schemaType !== 'PROTOBUF') {
    const what = `--message is for Protobuf, but ${subject} is ${latest.schemaType}`
    throw new StreamBusError('USAGE', what, { remedy: 'Leave it out.' })
  }
  const source = { id: latest.id, text: latest.schema, imports: await importsOf(registry, latest, new Set()) }
  const encoder = await encoderOf(client, latest, source, wish)
  return {
    kindsOf: (column) => encoder.kindsOf(column),
    encode(json) {
      try {
        return encoder.encode(json)
      } catch (cause) {
        const what = `the value doesn't fit version ${latest.version} of ${subject}: ${(cause as Error).message}`
        throw new StreamBusError('INVALID_RECORD', what.slice(0, 1000), { cause })
      }
    },
  }
}

async function encoderOf(
  client: Client,
  { schemaType, references = [] }: RegisteredVersion,
  source: SchemaSource,
  wish: SchemaWish,
): Promise<ValueEncoder> {
  if (schemaType === 'PROTOBUF') return (await import('./protobuf-encoder.js')).protobufEncoder(source, wish.message)
  if (schemaType !== 'JSON') return (await import('./avro-encoder.js')).avroEncoder(source)
  const kindsOf = jsonColumns(source)
  if (!wish.isAsked && wish.takesPlainJson) return { kindsOf, encode: (json) => json }
  const codec = await schemaRegistry(client).json({ schema: source.text, references })
  const prefix = prefixOf(source.id)
  return {
    kindsOf,
    encode(json) {
      // Decoding only checks the value. Its text is stored as it is, with every digit.
      const { bytes } = wholeJson(json)
      codec.decode(bytes)
      return Buffer.concat([prefix, bytes])
    },
  }
}

async function importsOf(
  registry: RegistryHttp,
  { references = [] }: RegisteredVersion,
  seen: Set<string>,
): Promise<SchemaSource['imports']> {
  const imports: SchemaSource['imports'][number][] = []
  for (const { name, subject, version } of references) {
    const path = `${subjectPath(subject)}/versions/${version}?deleted=true&format=serialized`
    if (seen.has(name + path)) continue
    seen.add(name + path)
    const found = await registry.send<RegisteredVersion>('GET', path)
    imports.push(...(await importsOf(registry, found, seen)), { name, text: found.schema })
  }
  return imports
}
