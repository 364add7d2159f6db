/**
 * Turns one entry of a file into ACLs. Fields and values may be spelt as in Kafka's and Redpanda's tools.
 * Runs on: main. Touches: nothing.
 *
 * Nothing unknown is skipped, because a misspelt field could turn a denial into a grant.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type AclRow, clusterResourceName } from '#core/cluster/metadata/rows.js'
import { principalOf } from '#core/frontend/access/acl-shortcuts.js'
import { aclCodes, aclRowOf } from '#core/frontend/access/kafka-acls.js'

type Field = keyof AclRow | 'host' | 'comment' | 'error'
export type GivenFields = Partial<Record<Field, unknown>>

/** The names of each field, as `plain` spells them. `error` is a column of rpk's table. */
const fieldNames: Readonly<Record<Field, readonly string[]>> = {
  principal: ['principal', 'kafkaprincipal'],
  permission: ['permission', 'permissiontype'],
  operation: ['operation', 'operations'],
  resource: ['resource', 'resourcetype'],
  pattern: ['pattern', 'patterntype', 'resourcepatterntype'],
  name: ['name', 'resourcename'],
  host: ['host'],
  comment: ['comment'],
  error: ['error'],
}
const fieldsByName = new Map(
  Object.entries(fieldNames).flatMap(([field, names]) => names.map((name) => [name, field as Field] as const)),
)
const synonyms = new Map([
  ['transactionalid', 'transaction'],
  ['prefix', 'prefixed'],
])

const plain = (text: string): string => text.toLowerCase().replace(/[-_\s]/g, '')
const shown = (value: unknown): string => JSON.stringify(value).slice(0, 80)

/** Returns the field that each name stands for. */
export function fieldsOf(names: readonly string[]): Field[] {
  const fields: Field[] = []
  for (const name of names) {
    const field = fieldsByName.get(plain(name))
    if (field === undefined) {
      refuse(`${shown(name)} is not a field; use principal, permission, operation, resource, pattern, name or comment`)
    }
    if (fields.includes(field)) refuse(`${field} is given twice; delete one`)
    fields.push(field)
  }
  return fields
}

/** Returns one ACL for each operation. The defaults are those of the HTTP API. */
export function aclsOfEntry(given: GivenFields): AclRow[] {
  const resourceType = codeOf('resource', given.resource)
  const isCluster = resourceType === aclCodes.resource.cluster
  const { permission = 'allow', pattern = 'literal', host = '*', error = '' } = given
  if (error !== '') refuse(`the entry reports the error ${shown(error)}; export the ACLs again`)
  const acl = {
    principal: principalIn(textOf('principal', given.principal)),
    permissionType: codeOf('permission', permission),
    resourceType,
    patternType: codeOf('pattern', isCluster ? pattern || 'literal' : pattern),
    resourceName: textOf('name', isCluster ? given.name || clusterResourceName : given.name),
    host: textOf('host', host),
  }
  const operations = Array.isArray(given.operation) ? given.operation : textOf('operation', given.operation).split(',')
  if (operations.length === 0) refuse('the list of operations is empty; add one')
  return operations.map((operation) => aclRowOf({ ...acl, operation: codeOf('operation', operation) }))
}

/** Another type of principal, such as `RedpandaRole:ops`, must not pass for the name of a user. */
function principalIn(text: string): string {
  if (!text.includes(':') || /^(user|group):/i.test(text)) return principalOf(text)
  refuse(`principal is ${shown(text)}; begin it with User: or Group:`)
}

function codeOf(field: keyof typeof aclCodes, value: unknown): number {
  const word = plain(textOf(field, value))
  const wanted = synonyms.get(word) ?? word
  const found = Object.entries(aclCodes[field]).find(([name]) => name.toLowerCase() === wanted)
  return found?.[1] ?? refuse(`${field} is ${shown(value)}; use one of ${Object.keys(aclCodes[field]).join(', ')}`)
}

function textOf(field: Field, value: unknown): string {
  if (value === undefined || value === null || value === '') refuse(`${field} is missing; add it`)
  if (typeof value === 'string') return value
  if (typeof value === 'object') refuse(`${field} must be a single text; write one entry for each`)
  refuse(`${field} is read as ${shown(value)}, which is not a text; put it in quotes`)
}

function refuse(message: string): never {
  throw new StreamBusError('USAGE', message)
}
