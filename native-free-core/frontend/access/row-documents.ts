/**
 * The documents of DescribeRows and ChangeRows. Nothing that a broker returns holds a hash or a key.
 * Runs on: front-end threads, the command line, browsers. Touches: nothing.
 */
import type {
  AclRow,
  QuotaEntity,
  QuotaKey,
  RowChange,
  RowOf,
  TableName,
  UserPassword,
  UserRow,
  UserToken,
} from '#core/cluster/metadata/rows.js'

export type UserFields = Pick<UserRow, 'roles' | 'topics' | 'groups' | 'certificateNames' | 'disabled'>

/** Changes the given parts of a user, and keeps the others. An empty list clears its field. */
export interface UserEdit extends UserFields {
  readonly table: 'users'
  readonly action: 'edit'
  readonly name: string
  /** If absent, a missing user is created. To be disabled, it may also exist in the tokens file or at a provider. */
  readonly expect?: 'new' | 'existing' | undefined
  readonly addTokens?: readonly UserToken[] | undefined
  /** The ids of tokens. */
  readonly revokeTokens?: readonly string[] | undefined
  readonly setPasswords?: readonly UserPassword[] | undefined
  readonly deletePasswords?: readonly UserPassword['mechanism'][] | undefined
}

/** Changes the given values of a quota. Null deletes a value, and the row goes with its last one. */
export interface QuotaEdit {
  readonly table: 'quotas'
  readonly action: 'edit'
  readonly row: QuotaEntity & { readonly values: Readonly<Partial<Record<QuotaKey, number | null>>> }
}

export type RowEdit = RowChange | UserEdit | QuotaEdit

/** A client can leave it to the broker to create a token, or to hash a password. */
export interface UserRequest extends UserEdit {
  readonly newToken?: { readonly expiresInMs?: number | undefined } | undefined
  readonly password?: string | undefined
}

export type RequestedEdit = RowChange | UserRequest | QuotaEdit

export type TokenView = Pick<UserToken, 'id' | 'createdAtMs' | 'expiresAtMs'>

export interface IssuedToken extends TokenView {
  readonly user: string
  readonly token: string
}

export interface RowsChanged {
  /** How many rows differ from before. */
  readonly changed: number
  readonly tokens: readonly IssuedToken[]
  readonly warnings: readonly string[]
  /** The brokers that may still use the old rows. */
  readonly unconfirmed: readonly { readonly brokerId: number; readonly reason: string }[]
}

export interface UserView {
  readonly name: string
  readonly roles: readonly string[]
  readonly topics: readonly string[]
  readonly groups: readonly string[]
  readonly certificateNames: readonly string[]
  readonly disabled: boolean
  readonly tokens: readonly TokenView[]
  readonly passwords: readonly Pick<UserPassword, 'mechanism' | 'iterations'>[]
  /** The answering broker's tokens file has this name too, and its entry is asked first. */
  readonly isInTokensFile: boolean
}

export type ViewOf<Table extends TableName> = Table extends 'users' ? UserView : RowOf[Table]

/** A row matches if it has each given field's value, and one of its names contains `search`. */
export interface RowFilter extends Partial<AclRow>, QuotaEntity {
  readonly search?: string | undefined
}

export interface RowQuery<Table extends TableName = TableName> {
  readonly table: Table
  readonly filter?: RowFilter | undefined
  /** The `next` of the previous page. */
  readonly after?: string | undefined
  readonly limit?: number | undefined
}

export interface RowPage<Table extends TableName = TableName> {
  readonly items: readonly ViewOf<Table>[]
  /** How many rows match, on all pages. */
  readonly total: number
  /** Absent on the last page. */
  readonly next?: string | undefined
}

export interface RightQuestion {
  readonly user: string
  /** The groups that an OpenID provider gives the user. */
  readonly memberOf?: readonly string[] | undefined
  readonly operation: (typeof explainedOperations)[number]
  readonly resource: AclRow['resource']
  readonly name?: string | undefined
}

export interface RightAnswer {
  /** Where the user's roles come from. A name can have several entries, each with its own answer. */
  readonly source: 'tokens file' | 'metadata' | 'provider' | 'unknown'
  readonly isAllowed: boolean
  readonly reason: string
  readonly acl?: AclRow | undefined
}

export const explainedOperations = [
  'read',
  'write',
  'create',
  'delete',
  'alter',
  'describe',
  'describeConfigs',
  'alterConfigs',
] as const
