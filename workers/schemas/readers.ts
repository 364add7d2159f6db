/**
 * Finds the reader for a record's schema, and keeps the readers that were opened last.
 * Runs on: the schemas worker. Touches: its cache.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import type { RecordsTask, Side } from '#core/frontend/workers/schema-messages.js'
import type { SchemaKey } from '#core/wire/schemas/framing.js'
import { avroFormat } from './avro/avro-format.js'
import type { Format, ValueReader } from './format.js'
import { jsonFormat } from './json/json-format.js'
import { protobufFormat } from './protobuf/protobuf-format.js'
import type { SchemaType } from '#core/wire/schemas/registry-rows.js'

export const formats: Readonly<Record<SchemaType, Format>> = {
  AVRO: avroFormat,
  JSON: jsonFormat,
  PROTOBUF: protobufFormat,
}

/** Counts the schemas' texts. Their readers take some tens of times as much. */
const maxCachedBytes = 2 * schemaLimits.bundleBytes
const cache = new Map<string, { readonly reader: ValueReader; readonly sizeBytes: number }>()

/** Returns null for a schema that must not be used, and undefined if main has to send it. */
export function readerOf(
  { schemas, bundles }: RecordsTask,
  side: Side,
  key: SchemaKey,
): ValueReader | null | undefined {
  const schema = schemas[side].get(key)
  if (schema === undefined || schema === null) return schema
  const known = cache.get(schema.fingerprint)
  const bundle = known === undefined ? bundles.get(schema.fingerprint) : undefined
  if (bundle === undefined) return known?.reader
  const sizeBytes = [bundle, ...bundle.imports].reduce((sum, { text }) => sum + text.length, 4096)
  let total = [...cache.values()].reduce((sum, one) => sum + one.sizeBytes, sizeBytes)
  for (const [fingerprint, old] of cache) {
    if (total <= maxCachedBytes) break
    cache.delete(fingerprint)
    total -= old.sizeBytes
  }
  const reader = formats[bundle.type].open(bundle)
  cache.set(schema.fingerprint, { reader, sizeBytes })
  return reader
}

export function reasonOf(error: unknown): string {
  const message = error instanceof Error ? error.message : String(error)
  return message.includes('call stack size') ? 'it is nested too deeply' : message.slice(0, 1000)
}
