/**
 * What Avro, Protobuf and JSON Schema each provide. Every function throws for a schema or value that isn't valid.
 * Runs on: the schemas worker. Touches: types only.
 */
import type { RecordSchema } from '#core/frontend/schemas/record-schema.js'
import type { SchemaBundle } from '#core/frontend/workers/schema-messages.js'
import type { SchemaText } from '#core/wire/schemas/registry-rows.js'

export type ValuePlace = Pick<RecordSchema, 'start' | 'end' | 'headerStart' | 'headerEnd'>

export interface ValueReader {
  check(bytes: Uint8Array, place: ValuePlace): void
  json(bytes: Uint8Array, place: ValuePlace): string
}

export interface StoredForm extends SchemaText {
  /** Equal for schemas that differ only in spelling. */
  readonly identity: string
  readonly customOptions?: string
}

export interface Format {
  parse(bundle: SchemaBundle): StoredForm
  /** Applies the rules that other registries may not have applied. */
  checkNew?(bundle: SchemaBundle): void
  /** Yields why the reader can't read what the writer wrote, each with its path. */
  compare(reader: SchemaBundle, writer: SchemaBundle, isLenient: boolean): Iterable<string>
  open(bundle: SchemaBundle): ValueReader
}
