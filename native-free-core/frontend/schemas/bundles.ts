/**
 * Collects a schema with everything that it refers to.
 * Runs on: main. Touches: nothing.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import type { Reference, SchemaRow } from '#core/wire/schemas/registry-rows.js'
import type { SchemaBundle } from '../workers/schema-messages.js'
import { registryError } from './registry-error.js'
import type { RegistryState } from './registry-state.js'

export function referredSchemaOf(state: RegistryState, reference: Reference): SchemaRow {
  const schema = state.schema(state.version(reference)?.id ?? 0)
  if (schema !== undefined) return schema
  const { subject, version } = reference
  throw registryError(
    'invalidSchema',
    `It refers to ${version < 0 ? '' : `version ${version} of `}${subject}, which doesn't exist. Register that first.`,
  )
}

export function bundleOf(
  state: RegistryState,
  { type, text, descriptor, references }: Pick<SchemaRow, 'type' | 'text' | 'descriptor' | 'references'>,
): SchemaBundle {
  const imports: SchemaBundle['imports'][number][] = []
  const seen = new Set<string>()
  const add = (reference: Reference): void => {
    const schema = referredSchemaOf(state, reference)
    const key = `${schema.id} ${reference.name}`
    if (seen.has(key)) return
    if (schema.type !== type)
      throw registryError(
        'invalidSchema',
        `It is ${type}, but refers to ${reference.subject}, which is ${schema.type}.`,
      )
    if (seen.add(key).size > schemaLimits.references) throw tooLarge()
    schema.references.forEach(add)
    imports.push({ name: reference.name, text: schema.text, descriptor: schema.descriptor })
  }
  references.forEach(add)
  const bundle = { type, text, descriptor, imports }
  if (bundleBytesOf(bundle) > schemaLimits.bundleBytes) throw tooLarge()
  return bundle
}

export function bundleBytesOf(bundle: SchemaBundle): number {
  return [bundle, ...bundle.imports].reduce(
    (sum, { text, descriptor = '' }) => sum + Math.max(text.length, descriptor.length),
    0,
  )
}

function tooLarge(): Error {
  const { references, bundleBytes } = schemaLimits
  return registryError(
    'tooLarge',
    `A schema may refer to ${references} others, directly or not, of ${bundleBytes >> 20} MiB in all.`,
  )
}
