/**
 * The schemas of requests for rows. The messages and the HTTP routes check against the same ones.
 * Runs on: main. Touches: constants only.
 */
import { aclOperations, aclResources, quotaKeys, tableNames } from '#core/cluster/metadata/rows.js'
import { scramMechanisms } from '#core/wire/kafka/scram-keys.js'
import { roleNames } from '../auth/principal.js'
import type { Field, Schema } from '../http/route.js'
import { arrayOf, flag, integer, objectOf, text, textOrNull } from '../validation/schemas.js'
import { explainedOperations } from './row-documents.js'

export const maxRowsPerRequest = 1000
/** Tokens and passwords are hashed in the thread pool, which the whole process shares. */
export const maxSecretsPerRequest = 16

const name = (description: string): Field => text(description, { maxLength: 261 })
const names = (description: string): Field => arrayOf({ type: 'string' }, description)
const mechanism = text('The SASL mechanism.', { enum: scramMechanisms.map((one) => one.name) })
const table = text('The table.', { enum: tableNames })
const secretsOf = (keys: readonly string[]): Schema => ({
  type: 'array',
  writeOnly: true,
  items: { ...objectOf(Object.fromEntries(keys.map((key) => [key, {}])), []), writeOnly: true },
})

export const userName = name("The user's name.")
export const userFields = {
  roles: arrayOf({ type: 'string', enum: roleNames }, 'Its roles. Without any, only ACLs give it rights.'),
  topics: names('The prefixes of the topics that its roles apply to, or `*`.'),
  groups: names('The same for consumer groups and transactional ids. If empty, `topics` applies.'),
  certificateNames: names('The common names of its client certificates.'),
  disabled: flag("A disabled user can't log in."),
}
export const passwordFields = { mechanism, iterations: integer('The iterations of its hash.') }
export const password = text('For Kafka clients that use SCRAM.', { maxLength: 1024, writeOnly: true })
export const newToken = objectOf(
  { expiresInMs: integer('Its lifetime. By default it never expires.', { minimum: 1, maximum: 36_500 * 86_400_000 }) },
  [],
)

export const aclFields = {
  principal: name('`User:NAME`, `User:*` or `Group:NAME`.'),
  permission: text('A denial wins over everything but the role admin.', { enum: ['allow', 'deny'] }),
  operation: text('What is allowed or denied.', { enum: aclOperations }),
  resource: text('The kind of resource.', { enum: aclResources }),
  pattern: text('Whether `name` is a whole name or a prefix.', { enum: ['literal', 'prefixed'] }),
  name: name('The literal name `*` matches all. The cluster is called `kafka-cluster`.'),
}

const quotaValue: Schema = { anyOf: [{ type: 'number' }, { type: 'null' }] }
const entityFields = {
  user: textOrNull("A user's name, or null for each user."),
  clientId: textOrNull('A client id, or null for each client id.'),
}
export const quota = objectOf(
  { ...entityFields, values: objectOf(Object.fromEntries(quotaKeys.map((key) => [key, quotaValue])), []) },
  ['values'],
)

export const search = name('Only rows with a name that contains this text, in any case.')
export const pageFields = {
  after: text('The `next` of the previous page.', { maxLength: 2000 }),
  limit: integer('The most rows to return.', { minimum: 1, maximum: maxRowsPerRequest, default: 100 }),
}
export const rowQuery = objectOf(
  { table, filter: objectOf({ ...aclFields, ...entityFields, search }, []), ...pageFields },
  ['table'],
)

export const questionFields = {
  user: userName,
  operation: text('What the user wants to do.', { enum: explainedOperations }),
  resource: aclFields.resource,
  name: name("The resource's name. The cluster needs none."),
}
const memberOf = { ...names('Its groups at an OpenID provider.'), maxItems: 200 }
export const rightQuery = objectOf({
  explain: objectOf({ ...questionFields, memberOf }, ['user', 'operation', 'resource']),
})

const anyObject: Schema = { type: 'object', additionalProperties: {}, writeOnly: true }
export const changeList = objectOf({
  changes: { type: 'array', maxItems: maxRowsPerRequest, items: anyObject, writeOnly: true },
})

const head = { table, action: { enum: ['set', 'delete', 'edit'] } }
export const rowChange = objectOf(
  { table, action: { enum: ['set', 'delete'] }, row: anyObject, expectedVersion: { type: 'integer', minimum: 0 } },
  ['table', 'action', 'row'],
)
export const quotaEdit = objectOf({ ...head, row: quota })
export const userEdit = objectOf(
  {
    ...head,
    name: userName,
    expect: { enum: ['new', 'existing'] },
    ...userFields,
    newToken,
    addTokens: secretsOf(['id', 'tokenHash', 'ticketKey', 'scramKeys', 'createdAtMs', 'expiresAtMs']),
    revokeTokens: names('The ids of tokens.'),
    password,
    setPasswords: secretsOf(['mechanism', 'iterations', 'salt', 'storedKey', 'serverKey']),
    deletePasswords: { type: 'array', items: mechanism, maxItems: 2 },
  },
  ['name'],
)
