/**
 * The routes for users, their tokens and their passwords.
 * Runs on: front-end threads. Touches: the metadata through the operations.
 */
import { scramMechanisms } from '#core/wire/kafka/scram-keys.js'
import type { UserFields, UserRequest, UserView } from '../../access/row-documents.js'
import { unknownUser } from '../../access/row-edits.js'
import { newToken, password, passwordFields, userFields, userName } from '../../access/row-schemas.js'
import type { Call } from '../call.js'
import { readJson } from '../../validation/fields.js'
import type { Route } from '../route.js'
import { arrayOf, flag, integer, json, objectOf, text } from '../../validation/schemas.js'
import { answerChange, findRows, listing, outcome, outcomeFields, rightTo } from './row-calls.js'

const section = 'Users'
const path = '/v1/users/{user}'
const tokenFields = {
  id: text('Names the token, to revoke it.'),
  createdAtMs: integer('When it was created.'),
  expiresAtMs: integer('Absent if it never expires.'),
}
const user = objectOf({
  name: userName,
  ...userFields,
  tokens: arrayOf(objectOf(tokenFields, ['id', 'createdAtMs']), 'Its tokens.'),
  passwords: arrayOf(objectOf(passwordFields), 'The forms in which its password is stored.'),
  isInTokensFile: flag("This broker's tokens file has the name too."),
})
const issued = objectOf({ user: userName, token: text('The secret.'), ...tokenFields, ...outcomeFields }, [
  'token',
  'id',
])
const newUser = objectOf({ name: userName, ...userFields }, ['name'])
const changedUser = objectOf(userFields, [])
const newPassword = objectOf({ password })
const changing = {
  section,
  right: rightTo('change', 'users'),
  answers: { 200: outcome },
  errors: ['RESOURCE_NOT_FOUND', 'SECURITY_DISABLED'],
} as const

export const userRoutes: readonly Route[] = [
  { name: 'listUsers', section, path: '/v1/users', summary: 'List users', ...listing('users', user) },
  {
    ...changing,
    name: 'createUser',
    method: 'POST',
    path: '/v1/users',
    summary: 'Create a user',
    description: 'It can log in once it has a token, a password or a certificate name.',
    body: json('The user.', newUser),
    answers: { 201: outcome },
    errors: ['DUPLICATE_RESOURCE', 'SECURITY_DISABLED'],
    handle: async (call) => edit(call, { ...(await readJson<UserFields>(call, newUser)), expect: 'new' }, 201),
  },
  {
    name: 'describeUser',
    section,
    method: 'GET',
    path,
    summary: 'Describe a user',
    right: rightTo('describe', 'users'),
    answers: { 200: json('The user, without its secrets.', user) },
    errors: ['RESOURCE_NOT_FOUND'],
    handle: async (call) => call.json(200, await userOf(call)),
  },
  {
    ...changing,
    name: 'changeUser',
    method: 'PATCH',
    path,
    summary: 'Change, disable or enable a user',
    body: json('The fields to replace. An empty list clears its field.', changedUser),
    errors: [...changing.errors, 'DUPLICATE_RESOURCE'],
    handle: async (call) => edit(call, await readJson<UserFields>(call, changedUser)),
  },
  {
    ...changing,
    name: 'deleteUser',
    method: 'DELETE',
    path,
    summary: 'Delete a user',
    description: 'Its connections end, and the ACLs that allow it something are deleted. Its denials and quotas stay.',
    async handle(call) {
      const { name } = await userOf(call)
      await answerChange(call, [{ table: 'users', action: 'delete', row: { name } }])
    },
  },
  {
    ...changing,
    name: 'addToken',
    method: 'POST',
    path: `${path}/tokens`,
    summary: 'Create a token',
    body: json('It may be empty.', newToken),
    answers: { 201: json('The token. It is returned only this once.', issued) },
    handle: async (call) => edit(call, { newToken: await readJson<UserRequest['newToken']>(call, newToken) }, 201),
  },
  {
    ...changing,
    name: 'revokeToken',
    method: 'DELETE',
    path: `${path}/tokens/{id}`,
    summary: 'Revoke a token',
    description: 'Its connections and tickets end.',
    handle: (call) => edit(call, { revokeTokens: [call.params['id']!] }),
  },
  {
    ...changing,
    name: 'setPassword',
    method: 'PUT',
    path: `${path}/password`,
    summary: 'Set a password',
    description: 'Connections that used the old password end.',
    body: json('The password.', newPassword),
    handle: async (call) => edit(call, await readJson<{ password: string }>(call, newPassword)),
  },
  {
    ...changing,
    name: 'deletePassword',
    method: 'DELETE',
    path: `${path}/password`,
    summary: 'Delete a password',
    handle: (call) => edit(call, { deletePasswords: scramMechanisms.map(({ name }) => name) }),
  },
]

function edit(call: Call, fields: Partial<UserRequest>, status?: number): Promise<void> {
  const name = call.params['user'] ?? ''
  return answerChange(call, [{ table: 'users', action: 'edit', name, expect: 'existing', ...fields }], status)
}

async function userOf(call: Call): Promise<UserView> {
  const name = call.params['user']!
  const [found] = (await findRows(call, { table: 'users', filter: { name } })).items
  if (found === undefined) throw unknownUser(name)
  return found
}
