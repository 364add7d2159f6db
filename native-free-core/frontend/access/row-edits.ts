/**
 * Turns edits into whole rows. Each names the version that it was made from, so that it overwrites no other change.
 * Runs on: front-end threads. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { checkRow, maxTokensPerUser } from '#core/cluster/metadata/row-checks.js'
import type { RowTables } from '#core/cluster/metadata/row-tables.js'
import { keyOf, quotaKeyOf, type QuotaRow, type RowChange, type UserRow } from '#core/cluster/metadata/rows.js'
import type { Authenticator } from '../auth/authenticator.js'
import { invalid, shown } from '../validation/problem.js'
import type { QuotaEdit, RowEdit, UserEdit } from './row-documents.js'
import { needsPrefixes } from './user-rules.js'

/** Identifies a row among those of all tables. */
export function targetOf(edit: RowEdit): string {
  if (edit.action !== 'edit') return `${edit.table} ${keyOf(edit)}`
  return `${edit.table} ${edit.table === 'users' ? edit.name : quotaKeyOf(edit.row)}`
}

/** An edit builds on the earlier ones in the list. Throws INVALID_REQUEST for a malformed row. */
export function changesOf(edits: readonly RowEdit[], rows: RowTables, authenticator: Authenticator): RowChange[] {
  const users = new Map<string, UserRow | undefined>()
  const quotas = new Map<string, QuotaRow | undefined>()
  const resolve = (edit: UserEdit | QuotaEdit): RowChange => {
    const key = edit.table === 'users' ? edit.name : quotaKeyOf(edit.row)
    const expectedVersion = rows[edit.table].versionOf(key)
    if (edit.table === 'users') {
      const before = (users.has(key) ? users : rows.users).get(key)
      if (before === undefined && edit.expect === 'existing') requireElsewhere(edit, authenticator)
      const row = editedUser(before, edit)
      return { table: 'users', action: isLeftOver(row, edit, authenticator) ? 'delete' : 'set', row, expectedVersion }
    }
    const row = editedQuota((quotas.has(key) ? quotas : rows.quotas).get(key), edit)
    return { table: 'quotas', action: Object.keys(row.values).length > 0 ? 'set' : 'delete', row, expectedVersion }
  }
  return edits.map((edit) => {
    const change = edit.action === 'edit' ? resolve(edit) : edit
    checkRow(change)
    if (change.table === 'users') users.set(keyOf(change), change.action === 'set' ? change.row : undefined)
    if (change.table === 'quotas') quotas.set(keyOf(change), change.action === 'set' ? change.row : undefined)
    return change
  })
}

export function unknownUser(name: string): StreamBusError {
  return new StreamBusError('RESOURCE_NOT_FOUND', `there is no user ${shown(name)}`)
}

/** A row that only disabled an entry of the tokens file would block that entry's import. */
function isLeftOver({ name, ...fields }: UserRow, edit: UserEdit, authenticator: Authenticator): boolean {
  const isEmpty = Object.values(fields).every((value) => value === undefined)
  return isEmpty && edit.disabled === false && edit.expect !== 'new' && authenticator.fileEntriesOf(name).length > 0
}

/** A name from the tokens file or from a provider gets a row when it is disabled. */
function requireElsewhere({ name, disabled }: UserEdit, authenticator: Authenticator): void {
  const isInFile = authenticator.fileEntriesOf(name).length > 0
  if (isInFile ? disabled !== undefined : disabled === true && name.includes(':')) return
  if (!isInFile) throw unknownUser(name)
  throw invalid(`${shown(name)} is only in the tokens file. Change it there, or import the file.`)
}

function editedUser(before: UserRow | undefined, edit: UserEdit): UserRow {
  const { name, expect, setPasswords = [], deletePasswords = [] } = edit
  if (expect === 'new' && before !== undefined) {
    throw new StreamBusError('DUPLICATE_RESOURCE', `the user ${shown(name)} already exists`)
  }
  const passwords = new Map(before?.passwords?.map((password) => [password.mechanism, password]))
  for (const mechanism of deletePasswords) passwords.delete(mechanism)
  for (const password of setPasswords) passwords.set(password.mechanism, password)
  // Prefixes go with the last role that they limit.
  const prefixes = needsPrefixes(edit.roles ?? before?.roles) ? before : undefined
  return {
    name,
    roles: stored(edit.roles ?? before?.roles),
    topics: stored(edit.topics ?? prefixes?.topics),
    groups: stored(edit.groups ?? prefixes?.groups),
    tokens: stored(editedTokens(before, edit)),
    passwords: stored(passwords.values()),
    certificateNames: stored(edit.certificateNames ?? before?.certificateNames),
    disabled: (edit.disabled ?? before?.disabled) === true ? true : undefined,
  }
}

function editedTokens(before: UserRow | undefined, edit: UserEdit): UserRow['tokens'] {
  const tokens = new Map(before?.tokens?.map((token) => [token.id, token]))
  const user = `the user ${shown(edit.name)}`
  for (const id of new Set(edit.revokeTokens)) {
    if (!tokens.delete(id)) throw new StreamBusError('RESOURCE_NOT_FOUND', `${user} has no token ${shown(id)}`)
  }
  for (const token of edit.addTokens ?? []) {
    if ([...tokens.values()].some(({ tokenHash }) => tokenHash === token.tokenHash)) continue
    if (tokens.has(token.id)) throw invalid(`${user} already has a token ${shown(token.id)}. Choose another id.`)
    tokens.set(token.id, token)
  }
  if (tokens.size <= maxTokensPerUser) return [...tokens.values()]
  throw invalid(`${user} would have ${tokens.size} tokens, and the limit is ${maxTokensPerUser}. Revoke one first.`)
}

function stored<Item>(items: Iterable<Item> | undefined): Item[] | undefined {
  const distinct = [...new Set(items)]
  return distinct.length > 0 ? distinct : undefined
}

function editedQuota(before: QuotaRow | undefined, { row }: QuotaEdit): QuotaRow {
  const values = Object.entries({ ...before?.values, ...row.values }).filter(([, value]) => value !== null)
  return { ...row, values: Object.fromEntries(values) }
}
