/**
 * Finds and registers the schema that a codec writes with, and fetches what a schema refers to.
 * Runs on: main thread of clients, browsers. Touches: the registry.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { prefixOf } from '#core/wire/schemas/framing.js'
import { ask, type Locate } from './registry-http.js'
import type { SchemaOptions, SchemaReference, SubjectOptions } from './schema-types.js'

export type SchemaType = 'AVRO' | 'JSON' | 'PROTOBUF'

/** A schema as the registry's API has it. */
export interface SchemaText {
  readonly schema: string
  /** Default: AVRO. */
  readonly schemaType?: SchemaType
  readonly references?: readonly SchemaReference[]
}

export interface Version extends SchemaText {
  readonly id: number
  readonly version: number
}

/** The texts that a schema refers to, each after those that it needs. */
export type Imports = { readonly name: string; readonly text: string }[]

export const maxImports = 1000

export function usage(message: string, remedy: string, cause?: unknown): StreamBusError {
  return new StreamBusError('USAGE', message, { remedy, cause })
}

const pathOf = (subject: string): string => `/subjects/${encodeURIComponent(subject)}`

/** Looks the schema up first, which needs no right to write. */
export async function registered(
  locate: Locate,
  subject: string,
  text: SchemaText,
  { register = true }: SubjectOptions,
): Promise<Version> {
  let found = await ask<Version>(locate, pathOf(subject), text)
  if (found === undefined && register) {
    await ask(locate, `${pathOf(subject)}/versions`, text)
    found = await ask<Version>(locate, pathOf(subject), text)
  }
  if (found !== undefined) return found
  throw usage(`subject "${subject}" doesn't have this schema`, 'Register it with `streambus schema add`.')
}

async function versionOf(locate: Locate, subject: string, version: number | 'latest'): Promise<Version> {
  // Old records may refer to a version that was deleted since.
  const query = version === 'latest' ? '' : '?deleted=true'
  const found = await ask<Version>(locate, `${pathOf(subject)}/versions/${encodeURIComponent(version)}${query}`)
  if (found !== undefined) return found
  const what = version === 'latest' ? 'schema' : `version ${version}`
  throw usage(`subject "${subject}" has no ${what}`, 'Check its name, or register the schema first.')
}

export async function importsOf(locate: Locate, root: SchemaText): Promise<Imports> {
  const imports: Imports = []
  const seen = new Set<string>()
  const visit = async ({ references = [] }: SchemaText): Promise<void> => {
    for (const { name, subject, version } of references) {
      const id = JSON.stringify([name, subject, version])
      if (seen.has(id)) continue
      if (seen.add(id).size > maxImports) throw usage(`a schema refers to over ${maxImports} others`, 'Use fewer.')
      const found = await versionOf(locate, subject, version)
      await visit(found)
      imports.push({ name, text: found.schema })
    }
  }
  await visit(root)
  return imports
}

/** Returns a codec's own schema, if it has one, and what its records begin with, if it has a subject. */
export async function ownSchema<Parsed>(
  locate: Locate,
  schemaType: SchemaType,
  options: SchemaOptions,
  parse: (text: string, imports: Imports) => Parsed | Promise<Parsed>,
): Promise<{ own?: Parsed; prefix?: Uint8Array }> {
  const { subject, schema, references = [] } = options
  const parsed = async (text: SchemaText): Promise<Parsed> => {
    const imports = await importsOf(locate, text)
    try {
      return await parse(text.schema, imports)
    } catch (error) {
      if (StreamBusError.is(error)) throw error
      throw usage(`the schema isn't valid: ${(error as Error).message}`, 'Correct it.', error)
    }
  }
  if (schema !== undefined) {
    const text = { schema: textOf(schema), schemaType, references }
    const own = await parsed(text)
    return subject === undefined
      ? { own }
      : { own, prefix: prefixOf((await registered(locate, subject, text, options)).id) }
  }
  if (subject === undefined) return {}
  const latest = await versionOf(locate, subject, 'latest')
  const found = latest.schemaType ?? 'AVRO'
  if (found !== schemaType) throw usage(`subject "${subject}" is ${found}, not ${schemaType}`, 'Use that codec.')
  return { own: await parsed(latest), prefix: prefixOf(latest.id) }
}

function textOf(schema: string | object): string {
  if (schema instanceof Uint8Array) throw usage('the schema is bytes', "Read its file as text, with 'utf8'.")
  if (typeof schema !== 'string' || /^[\w.]+$/.test(schema)) return JSON.stringify(schema)
  if (schema.includes('\0')) throw usage('the schema seems to be UTF-16', 'Save its file as UTF-8.')
  // This also removes a byte order mark.
  return schema.trim()
}

export function requirePrefix(prefix: Uint8Array | undefined): Uint8Array {
  if (prefix === undefined) throw new Error('the codec has no subject, so it only decodes')
  return prefix
}

export function framed(prefix: Uint8Array, data: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(prefix.length + data.length)
  bytes.set(prefix)
  bytes.set(data, prefix.length)
  return bytes
}
