/**
 * Turns what people ask for, such as a producer's or a team's rights, into ACLs.
 * Runs on: the command line, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type AclRow, clusterResourceName } from '#core/cluster/metadata/rows.js'

type Operations = readonly AclRow['operation'][]
export type AclScope = Pick<AclRow, 'resource' | 'pattern' | 'name'>

/** Any other operation would have no effect on the resource. */
export const operationsOn: Readonly<Record<AclRow['resource'], Operations>> = {
  topic: ['read', 'write', 'describe', 'create', 'delete', 'alter', 'describeConfigs', 'alterConfigs', 'all'],
  group: ['read', 'describe', 'delete', 'describeConfigs', 'alterConfigs', 'all'],
  transaction: ['write', 'describe', 'all'],
  cluster: [
    'describe',
    'create',
    'delete',
    'alter',
    'describeConfigs',
    'alterConfigs',
    'clusterAction',
    'idempotentWrite',
    'all',
  ],
}

export const clusterScope: AclScope = { resource: 'cluster', pattern: 'literal', name: clusterResourceName }

export function teamScopes(name: string): AclScope[] {
  return (['topic', 'group', 'transaction'] as const).map((resource) => ({ resource, pattern: 'prefixed', name }))
}

/** A name without `User:` or `Group:` is a user's. */
export function principalOf(text: string): string {
  if (/^group:/i.test(text)) return `Group:${text.slice('group:'.length)}`
  return `User:${text.replace(/^user:/i, '')}`
}

/** Refuses a rule that looks right but would match nothing, which is dangerous in a denial. */
export function checkEffect({ principal, operation, resource, pattern, name }: AclRow): void {
  const shown = JSON.stringify(name)
  if (/^\w+:\s|\s$/.test(principal)) {
    throw usage(`the name in ${JSON.stringify(principal)} begins or ends with a space`, 'Remove the space.')
  }
  if (!operationsOn[resource].includes(operation)) {
    throw usage(`a ${resource} has no operation ${operation}`, `Use ${operationsOn[resource].join(', ')}.`)
  }
  if (name === '*' && pattern === 'literal') return
  if (name.includes('*')) {
    throw usage(`the * in ${shown} is not a wildcard`, 'Give a prefix without the *, or the whole name * for all.')
  }
  if (resource === 'topic' && /[^\w.-]/.test(name)) {
    throw usage(`no topic can match ${shown}`, 'Give one name, made of letters, digits, ".", "_" and "-".')
  }
}

function usage(message: string, remedy: string): StreamBusError {
  return new StreamBusError('USAGE', message, { remedy })
}
