/**
 * What main asks of the schemas worker. The worker knows no subjects or rights, and keeps only a cache.
 * Runs on: main, the schemas worker. Touches: types only.
 */
import type { RefusedRecord } from '#core/base/errors/batch-refusal-error.js'
import type { SchemaKey } from '#core/wire/schemas/framing.js'
import type { ParsedSchema, SchemaText, SchemaType } from '#core/wire/schemas/registry-rows.js'

/** A schema with everything that it refers to. Each import follows those that it needs. */
export interface SchemaBundle extends SchemaText {
  readonly type: SchemaType
  readonly imports: readonly (SchemaText & { readonly name: string })[]
}

/** A produced batch, as a front end hands it to the registry. */
export interface BatchCheck {
  readonly topic: string
  readonly checksValues: boolean
  /** Empty to ask only for the keys. */
  readonly batch: Uint8Array
}

export interface CheckedBatch {
  /** Some of the schemas that the topic allows. */
  readonly keys: readonly SchemaKey[]
  /** `message` is for the batch, and names the first of the records. */
  readonly bad?: { readonly message: string; readonly records: readonly RefusedRecord[] }
}

export type Side = 'key' | 'value'
export type BySide<Value> = Readonly<Record<Side, Value>>

/** The key under which a value that names no schema is looked up. */
export const plainKey = 'plain'

export interface RecordsTask {
  readonly batches: Uint8Array
  /** Null for a schema that doesn't exist, or must not be used. */
  readonly schemas: BySide<ReadonlyMap<SchemaKey, { readonly id: number; readonly fingerprint: string } | null>>
  /** By fingerprint. */
  readonly bundles: ReadonlyMap<string, SchemaBundle>
}

/** Main repeats the task with these schemas and their bundles. */
export interface NeededSchemas {
  readonly needs: BySide<readonly SchemaKey[]>
}

export interface BadRecord {
  readonly index: number
  readonly key: SchemaKey
  /** Undefined if the schema itself isn't allowed. */
  readonly problem: string | undefined
}

export interface SchemaTasks {
  /** `context` is the rest of its identity. A schema with a flaw can only be imported. */
  parse(task: { bundle: SchemaBundle; context: string; metadata: string }): { parsed: ParsedSchema; flaw?: string }
  /** Returns why the reader can't read what the writer wrote. */
  compare(task: { reader: SchemaBundle; writer: SchemaBundle; isLenient: boolean }): string[]
  /** Returns the lines of both, each behind "+", "-" or a space. */
  difference(task: Record<'older' | 'newer', { readonly type: SchemaType; readonly text: string }>): string[]
  check(task: RecordsTask & { checksValues: boolean }): NeededSchemas | { readonly bad: readonly BadRecord[] }
  /** Returns a batch for each of the first few. The last one may end early. */
  decode(task: RecordsTask & { fromOffset: number }): NeededSchemas | { readonly decoded: Uint8Array }
}

export type TaskName = keyof SchemaTasks
export type TaskOf<Name extends TaskName> = Parameters<SchemaTasks[Name]>[0]
export type ResultOf<Name extends TaskName> = ReturnType<SchemaTasks[Name]>

export interface ToSchemas {
  readonly name: TaskName
  readonly task: TaskOf<TaskName>
}

/** Answers come in the order of the tasks. */
export interface FromSchemas<Result = ResultOf<TaskName>> {
  readonly tookMs: number
  readonly result?: Result
  readonly problem?: string
  readonly isLate?: boolean
}
