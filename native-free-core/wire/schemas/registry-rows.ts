/**
 * The rows of the schema registry, as its topic and the archive store them. test/vectors/schemas-v1 has examples.
 * Runs on: every thread. Touches: nothing.
 */
export const schemaTypes = ['AVRO', 'JSON', 'PROTOBUF'] as const
export const levels = [
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
  'NONE',
] as const
export const policies = ['STRICT', 'LENIENT'] as const
export const modes = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'] as const

export type SchemaType = (typeof schemaTypes)[number]

export interface SchemaText {
  readonly text: string
  /** Of Protobuf: the FileDescriptorProto in base64. */
  readonly descriptor?: string | undefined
}

export interface ParsedSchema extends SchemaText {
  /** Equal for schemas that differ only in spelling. It is stored, so its computation must never change. */
  readonly fingerprint: string
  /** Like the fingerprint, but without metadata and Protobuf's custom options. Look-ups fall back on it. */
  readonly shape: string
}

export interface Reference {
  readonly name: string
  readonly subject: string
  readonly version: number
}

interface Owned {
  /** The user whose share of the registry the row takes. */
  readonly by?: string
}

export interface SchemaRow extends ParsedSchema, Owned {
  readonly kind: 'schema'
  readonly id: number
  readonly guid: string
  readonly type: SchemaType
  readonly references: readonly Reference[]
  /** JSON. */
  readonly metadata?: string | undefined
}

export interface VersionRow extends Owned {
  readonly kind: 'version'
  readonly subject: string
  readonly version: number
  readonly id: number
  readonly isDeleted?: boolean
}

export interface Settings {
  readonly compatibilityLevel?: (typeof levels)[number] | undefined
  readonly compatibilityPolicy?: (typeof policies)[number] | undefined
  /** Kept for clients that set it. Schemas are always compared in their normal form. */
  readonly normalize?: boolean | undefined
  readonly mode?: (typeof modes)[number] | undefined
}

export interface SettingsRow extends Settings, Owned {
  readonly kind: 'settings'
  /** Empty for the whole registry. */
  readonly subject: string
}

export interface CounterRow extends Owned {
  readonly kind: 'counter'
  readonly nextId: number
}

export type RegistryRow = SchemaRow | VersionRow | SettingsRow | CounterRow

/** It is applied wholly or not at all, with its deletions first. */
export interface RegistryChange {
  readonly put?: readonly RegistryRow[]
  /** Keys of rows. */
  readonly delete?: readonly string[]
}

export function rowKeyOf(row: RegistryRow): string {
  if (row.kind === 'schema') return `schema ${row.id}`
  if (row.kind === 'version') return `version ${row.version} ${row.subject}`
  return row.kind === 'settings' ? `settings ${row.subject}` : 'counter'
}

/** What the archive asks of the registry. */
export interface RegistryCopies {
  /** Returns undefined if the registry was never used. The rows are left out if their digest is `known`. */
  read(
    known: string | undefined,
  ): Promise<{ readonly digest: string; readonly rows?: readonly RegistryRow[] } | undefined>
  /** Returns how many versions it adds, or the first conflict, in which case it changes nothing. */
  write(copy: RegistryCopy): Promise<{ readonly count: number; readonly conflict?: string }>
}

export interface RegistryCopy {
  readonly rows: readonly RegistryRow[]
  /** `replace` makes a standby's rows equal to these. `add` keeps what is there, and `plan` only tries that. */
  readonly way: 'replace' | 'add' | 'plan'
  /** Limits `add` to the subjects of these topics, and what they refer to. */
  readonly topics?: readonly string[] | undefined
  /** Set if later ids may have been given out and lost. Producers may still use them. */
  readonly isLossy: boolean
}
