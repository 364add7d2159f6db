/**
 * The codec for JSON Schema. It checks values against its own schema only, so no writer's pattern ever runs here.
 * Runs on: main thread of clients, browsers. Touches: the registry.
 */
import type * as validator from '@cfworker/json-schema'
import { prefixBytesOf, schemaKeyAt } from '#core/wire/schemas/framing.js'
import type { Codec } from '../codecs.js'
import { parseJson } from '../json/parse-json.js'
import { stringifyJson } from '../json/stringify-json.js'
import type { Locate } from './registry-http.js'
import type { SchemaOptions } from './schema-types.js'
import { framed, type Imports, ownSchema, requirePrefix, usage } from './subjects.js'
import { present } from './writer-schemas.js'
import { adaptKeywords, dropStrayIds, keepingFirst } from '#core/wire/schemas/json-keywords.js'

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { fatal: true })

async function loadValidator(): Promise<typeof validator> {
  try {
    return await import('@cfworker/json-schema')
  } catch (cause) {
    throw usage("JSON Schema's validator can't be loaded", 'Run: npm install @cfworker/json-schema', cause)
  }
}

/** Returns a function that throws for a value that doesn't fit. */
async function checkerOf(text: string, imports: Imports): Promise<(value: unknown) => void> {
  const { dereference, validate } = await loadValidator()
  const root = JSON.parse(text) as validator.Schema
  const dialect = String(root.$schema)
  const draft =
    (['2020-12', '2019-09'] as const).find((one) => dialect.includes(one)) ?? (dialect.includes('-04') ? '4' : '7')
  const lookup = Object.create(null) as Record<string, validator.Schema | boolean>
  dropStrayIds(root)
  dereference(root, keepingFirst(lookup))
  for (const [name, imported] of new Map(imports.map((one) => [one.name, one.text]))) {
    // `$ref` knows it by the reference's name, whatever its own id is.
    const { $id: _$id, id: _id, ...schema } = JSON.parse(imported) as validator.Schema
    dropStrayIds(schema)
    dereference(schema, keepingFirst(lookup), new URL(name, root.__absolute_uri__))
  }
  for (const schema of Object.values(lookup)) if (typeof schema === 'object') adaptKeywords(schema)
  return (value) => {
    const { errors } = validate(value, root, draft, lookup)
    // Each error is followed by its causes.
    const cause = errors.find((one, index) => !errors[index + 1]?.keywordLocation.startsWith(one.keywordLocation))
    if (cause !== undefined) throw new Error(`${decodeURI(cause.instanceLocation)}: ${cause.error.replace(/\.$/, '')}`)
  }
}

export async function jsonCodec<Value>(locate: Locate, options: SchemaOptions): Promise<Codec<Value>> {
  // Unknown keywords are ignored, so the insides of zod's or Joi's objects would make a schema that checks nothing.
  if (['parse', 'validate', '~run'].some((name) => typeof Object(options.schema)[name] === 'function'))
    throw usage("the schema is a library's object, not a JSON Schema", 'Convert it, as z.toJSONSchema(schema) does.')
  const { own: check, prefix } = await ownSchema(locate, 'JSON', options, checkerOf)
  return {
    encode(value) {
      const text = stringifyJson(value)
      // Check what readers will get: a Date has become a string.
      check?.(JSON.parse(text))
      return framed(requirePrefix(prefix), encoder.encode(text))
    },
    decode(given) {
      const bytes = present(given)
      const key = schemaKeyAt(bytes, 0, bytes.length)
      const text = decoder.decode(key === undefined ? bytes : bytes.subarray(prefixBytesOf(key)))
      // The validator knows no bigint, so it gets rounded numbers.
      check?.(JSON.parse(text))
      return parseJson(text) as Value
    },
  }
}
