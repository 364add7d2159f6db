/**
 * The routes for ACLs, quotas and the settings of the whole cluster.
 * Runs on: front-end threads. Touches: the metadata through the operations.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type AclRow, clusterResourceName } from '#core/cluster/metadata/rows.js'
import type { QuotaEdit } from '../../access/row-documents.js'
import { aclFields, questionFields, quota } from '../../access/row-schemas.js'
import { describeRows } from '../../operations/rows.js'
import { check, readJson } from '../../validation/fields.js'
import type { Route } from '../route.js'
import { runJson } from '../run-operation.js'
import { arrayOf, flag, json, objectOf, text } from '../../validation/schemas.js'
import { answerChange, findRows, listing, outcome, rightTo } from './row-calls.js'
import { type Settings, settings, settingTexts } from './topics.js'

type GivenAcl = Partial<AclRow> & Pick<AclRow, 'principal' | 'operation' | 'resource'>

const section = 'ACLs and quotas'
const acl = objectOf(aclFields)
const givenAcl = objectOf(aclFields, ['principal', 'operation', 'resource'])
const newAcls = objectOf({ acls: arrayOf(givenAcl, 'The ACLs. All are added, or none.') })
const defaults = 'By default, `permission` is `allow` and `pattern` is `literal`. The cluster needs no `name`.'
const verdict = objectOf(
  {
    isAllowed: flag('Whether the user may do it.'),
    reason: text('The rule that decides, in words.'),
    acl,
    source: text("Where the user's roles come from.", { enum: ['tokens file', 'metadata', 'provider', 'unknown'] }),
  },
  ['isAllowed', 'reason', 'source'],
)
const newSettings = objectOf({ configs: settings })

export const accessRoutes: readonly Route[] = [
  { name: 'listAcls', section, path: '/v1/acls', summary: 'List ACLs', ...listing('acls', acl, aclFields) },
  {
    name: 'addAcls',
    section,
    method: 'POST',
    path: '/v1/acls',
    summary: 'Add ACLs',
    description: defaults,
    right: rightTo('change', 'acls'),
    body: json('An ACL that exists is no error.', newAcls),
    answers: { 200: outcome },
    errors: ['SECURITY_DISABLED'],
    async handle(call) {
      const { acls } = await readJson<{ acls: GivenAcl[] }>(call, newAcls)
      await answerChange(
        call,
        acls.map((given) => ({ table: 'acls', action: 'set', row: aclOf(given) })),
      )
    },
  },
  {
    name: 'deleteAcl',
    section,
    method: 'DELETE',
    path: '/v1/acls',
    summary: 'Delete an ACL',
    description: `The query names exactly one ACL. ${defaults}`,
    right: rightTo('change', 'acls'),
    query: aclFields,
    answers: { 200: outcome },
    errors: ['RESOURCE_NOT_FOUND'],
    async handle(call) {
      check(call.query, givenAcl, 'query')
      const row = aclOf(call.query as GivenAcl)
      if ((await findRows(call, { table: 'acls', filter: row })).total === 0) {
        const remedy = 'Give its fields as GET /v1/acls lists them.'
        throw new StreamBusError('RESOURCE_NOT_FOUND', `there is no ACL ${JSON.stringify(row)}`, { remedy })
      }
      await answerChange(call, [{ table: 'acls', action: 'delete', row }])
    },
  },
  {
    name: 'explainRight',
    section,
    method: 'GET',
    path: '/v1/acls/explain',
    summary: 'Find the rule that decides a request',
    description: '`user`, `operation` and `resource` are required.',
    right: rightTo('describe', 'acls'),
    query: { ...questionFields, memberOf: text("The user's groups at an OpenID provider, separated by commas.") },
    answers: {
      200: json(
        'The verdict.',
        objectOf({ answers: arrayOf(verdict, "Several if the user's tokens differ in roles.") }),
      ),
    },
    errors: ['SECURITY_DISABLED'],
    async handle(call) {
      const explain = { ...call.query, memberOf: call.query['memberOf']?.toString().split(',') }
      call.json(200, await runJson(call, describeRows, { explain }))
    },
  },
  {
    name: 'listQuotas',
    section,
    path: '/v1/quotas',
    summary: 'List quotas',
    ...listing('quotas', quota, { user: text('Only those of this user.'), clientId: text('Only those of this id.') }),
  },
  {
    name: 'changeQuota',
    section,
    method: 'PATCH',
    path: '/v1/quotas',
    summary: 'Set or delete the values of a quota',
    description: 'Null deletes a value. Values that you leave out stay as they are.',
    right: rightTo('change', 'quotas'),
    body: json('A user, a client id or both, and the values.', quota),
    answers: { 200: outcome },
    errors: [],
    async handle(call) {
      const row = await readJson<QuotaEdit['row']>(call, quota)
      await answerChange(call, [{ table: 'quotas', action: 'edit', row }])
    },
  },
  {
    name: 'listClusterConfig',
    section: 'Cluster',
    path: '/v1/cluster/config',
    summary: 'List the settings of the whole cluster',
    ...listing('settings', objectOf({ name: text('The setting.'), value: text('Its value.') })),
  },
  {
    name: 'changeClusterConfig',
    section: 'Cluster',
    method: 'PATCH',
    path: '/v1/cluster/config',
    summary: 'Change settings of the whole cluster',
    description: "Null restores each broker's own value.",
    right: rightTo('change', 'settings'),
    body: json('Settings that need no restart.', newSettings),
    answers: { 200: outcome },
    errors: ['INVALID_CONFIG'],
    async handle(call) {
      const { configs } = await readJson<{ configs: Settings }>(call, newSettings)
      const changes = Object.entries(settingTexts(configs)).map(([name, value]) => {
        return { table: 'settings', action: configs[name] === null ? 'delete' : 'set', row: { name, value } } as const
      })
      await answerChange(call, changes)
    },
  },
]

function aclOf({ principal, permission = 'allow', operation, resource, pattern = 'literal', name }: GivenAcl): AclRow {
  const usualName = resource === 'cluster' ? clusterResourceName : ''
  return { principal, permission, operation, resource, pattern, name: name ?? usualName }
}
