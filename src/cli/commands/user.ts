/**
 * The commands of `user`, except `import`.
 * Runs on: main. Touches: the client, stdout; asks on a terminal before it deletes.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import type { RowsChanged, TokenView, UserFields, UserRequest, UserView } from '#core/frontend/access/row-documents.js'
import { deletionWarning, loginsText } from '#core/frontend/access/logins-text.js'
import { scramMechanisms } from '#core/wire/kafka/scram-keys.js'
import { userSecrets } from '#src/broker/security/user-secrets.js'
import type { Client } from '#src/client/index.js'
import { readPassword } from '../access/read-password.js'
import { describeRows } from '#src/client/row-requests.js'
import { changeRows } from '../access/row-requests.js'
import { quoted } from '../command-line.js'
import { confirm } from '../confirm.js'
import type { Invocation } from '../environment.js'
import { countOf, printFacts, printJson, printLine, printOutcome, printStderr, printTable } from '../output.js'
import { withClient } from '../with-client.js'
import { printAcls } from './acl.js'

export interface CreateOptions extends UserFields {
  readonly expiresIn?: number
  readonly withoutToken?: boolean
}

export async function createUser(invocation: Invocation, name: string, options: CreateOptions): Promise<void> {
  const { expiresIn: expiresInMs, withoutToken, ...fields } = options
  const newToken = withoutToken ? undefined : { expiresInMs }
  await edit(invocation, { name, expect: 'new', ...fields, newToken }, `created user ${name}`)
  if (invocation.isJson || fields.roles?.length) return
  printStderr(`To give it permissions: ${invocation.typed} acl add ${quoted(name)} --team PREFIX`)
}

export function setUser(invocation: Invocation, name: string, fields: UserFields): Promise<void> {
  if (Object.keys(fields).length === 0) {
    const remedy = 'Add --roles, --topics, --groups or --certificate-names.'
    throw new StreamBusError('USAGE', 'there is nothing to change', { remedy })
  }
  return edit(invocation, { name, ...fields }, `changed user ${name}`)
}

export function disableUser(invocation: Invocation, name: string): Promise<void> {
  return edit(invocation, { name, disabled: true }, `disabled user ${name}`)
}

export function enableUser(invocation: Invocation, name: string): Promise<void> {
  return edit(invocation, { name, disabled: false }, `enabled user ${name}`)
}

export function addToken(invocation: Invocation, name: string, { expiresIn }: CreateOptions): Promise<void> {
  return edit(invocation, { name, newToken: { expiresInMs: expiresIn } }, `added a token for ${name}`)
}

export function revokeToken(invocation: Invocation, name: string, id: string): Promise<void> {
  return edit(invocation, { name, revokeTokens: [id] }, `revoked token ${id} of ${name}`)
}

/** The password is hashed here, so it never leaves this machine. */
export async function setPassword(
  invocation: Invocation,
  [name = '', ...surplus]: readonly string[],
  { file }: { readonly file?: string },
): Promise<void> {
  if (surplus.length > 0 || name.startsWith('--')) {
    const remedy = 'Type the password at the prompt, pipe it in, or use --file FILE.'
    throw new StreamBusError('USAGE', "give only the user's name, because others can see arguments", { remedy })
  }
  const setPasswords = await userSecrets.hashPassword(await readPassword(file))
  await edit(invocation, { name, setPasswords }, `set the password of ${name}; SCRAM now takes it instead of a token`)
}

export function deletePassword(invocation: Invocation, name: string): Promise<void> {
  const deletePasswords = scramMechanisms.map((mechanism) => mechanism.name)
  return edit(invocation, { name, deletePasswords }, `${name} has no password now`)
}

export function deleteUser(invocation: Invocation, name: string, { yes }: { readonly yes?: boolean }): Promise<void> {
  return withClient(invocation, async (client) => {
    const user = await userNamed(client, name)
    if (!yes) await confirm(`delete user ${name} with ${countOf(user.tokens.length, 'token')}`, deletionWarning(user))
    const result = await changeRows(client, [{ table: 'users', action: 'delete', row: { name } }], invocation)
    report(invocation, name, result, `deleted user ${name}`)
  })
}

export async function listUsers(invocation: Invocation, search: string | undefined): Promise<void> {
  const users = await withClient(invocation, (client) => describeRows(client, 'users', { search }))
  if (invocation.isJson) return printJson({ users })
  if (users.length === 0) {
    return printStderr(`found no users outside the tokens file; create one: ${invocation.typed} user create NAME`)
  }
  const rows = users.map((user) => {
    const { name, roles, topics } = user
    return [visibleInLine(name), stateOf(user), listText(roles), listText(topics), loginsOf(user)]
  })
  printTable(['NAME', 'STATE', 'ROLES', 'TOPICS', 'LOGINS'], rows)
}

export async function describeUser(invocation: Invocation, name: string): Promise<void> {
  const [user, acls] = await withClient(invocation, (client) =>
    Promise.all([userNamed(client, name), describeRows(client, 'acls', { principal: `User:${name}` })]),
  )
  if (invocation.isJson) return printJson({ ...user, acls })
  printFacts([
    ['user', name],
    ['state', stateOf(user)],
    ['roles', listText(user.roles)],
    ['topics', listText(user.topics)],
    ['groups', listText(user.groups.length > 0 ? user.groups : user.topics)],
    ['logins', loginsOf(user)],
    ['certificates', listText(user.certificateNames)],
  ])
  if (user.tokens.length > 0) {
    const rows = user.tokens.map((token) => [visibleInLine(token.id), timeText(token.createdAtMs), expiryOf(token)])
    printLine('')
    printTable(['TOKEN ID', 'CREATED', 'EXPIRES'], rows)
  }
  if (acls.length === 0) return
  printLine('')
  printAcls(acls)
}

async function edit(
  invocation: Invocation,
  fields: Omit<UserRequest, 'table' | 'action'>,
  done: string,
): Promise<void> {
  const change = { table: 'users', action: 'edit', expect: 'existing', ...fields } as const
  const result = await withClient(invocation, (client) => changeRows(client, [change], invocation))
  report(invocation, fields.name, result, done)
}

/** A new token is alone on stdout, so that `> FILE` captures it. */
function report(invocation: Invocation, user: string, result: RowsChanged, done: string): void {
  const { changed, unconfirmed } = result
  const issued = result.tokens.at(0)
  if (issued === undefined || invocation.isJson) {
    return printOutcome(invocation, visibleInLine(done), { ...issued, user, changed, unconfirmed })
  }
  printStderr(`${done}\nIts token has the id ${issued.id}. It is printed only this once, so keep it.`)
  printLine(issued.token)
}

async function userNamed(client: Client, name: string): Promise<UserView> {
  const [user] = await describeRows(client, 'users', { name })
  if (user !== undefined) return user
  const remedy = name.includes(':')
    ? "The cluster doesn't store a provider's users. See `streambus acl explain` for their permissions."
    : 'See `streambus user list`.'
  throw new StreamBusError('RESOURCE_NOT_FOUND', `there is no user "${name}"`, { remedy })
}

const listText = (items: readonly string[]): string => items.join(',') || '-'
const stateOf = ({ disabled }: UserView): string => (disabled ? 'disabled' : 'active')
const timeText = (timeMs: number): string => new Date(timeMs).toISOString().replace(/\.\d+/, '')

function expiryOf({ expiresAtMs }: TokenView): string {
  if (expiresAtMs === undefined) return 'never'
  return `${timeText(expiresAtMs)}${expiresAtMs <= Date.now() ? ' (expired)' : ''}`
}

function loginsOf(user: UserView): string {
  return loginsText(user, Date.now()) || '-'
}
