/**
 * Authorization: decides whether a principal may perform the operation in a row of the protocol table.
 * Runs on: front-end threads. Touches: nothing.
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type MessageRow, messageRows } from '#core/wire/protocol/message-table.js'
import { covers, type StreamRight } from '#core/wire/protocol/ticket-claims.js'
import { explain } from './explain.js'
import { type Operation, type Principal, rightBits, topicOperationOf } from './principal.js'

export type Resource = MessageRow['resource']
export type Right = Pick<MessageRow, 'operation' | 'resource'>

/**
 * `name` is the topic or group. Without it, the check is for the right to any of them. An empty name means the same,
 * except for groups, because a group can have that name.
 */
export type Authorize = (principal: Principal, operation: Operation, resource: Resource, name?: string) => boolean

/** Decides by roles and ACLs. docs/operating/acls.md has the rules, and test/slow/rights-walk tries every request. */
export const authorizeByRole: Authorize = (principal, operation, resource, name) => {
  if (principal.isAdmin || operation === 'none') return true
  // As in Kafka, this right on the cluster allows every topic, even one that an ACL denies.
  if (operation === 'create' && resource === 'topic' && principal.mayAdminister('create')) return true
  return (rightsTo(principal, resource, name) & rightBits[operation]) !== 0
}

/** A ticket gives what it names, and never more than its signer has. */
export function mayUseStream(
  principal: Principal,
  topic: string,
  path: string,
  right: StreamRight,
  authorize = authorizeByRole,
): boolean {
  const { ticket } = principal
  if (ticket !== undefined && !(ticket.may.includes(right) && covers(ticket, topic, path))) return false
  return authorize(ticket?.signer ?? principal, topicOperationOf(right), 'topic', topic)
}

function rightsTo(principal: Principal, resource: Resource, name: string | undefined): number {
  if (resource === 'topic') return principal.topicRights(name ?? '')
  if (resource === 'group') return principal.groupRights(name)
  return resource === 'transaction' ? principal.transactionRights(name ?? '') : principal.clusterRights
}

const refusalNames = {
  none: 'CLUSTER_AUTHORIZATION_FAILED',
  cluster: 'CLUSTER_AUTHORIZATION_FAILED',
  topic: 'TOPIC_AUTHORIZATION_FAILED',
  group: 'GROUP_AUTHORIZATION_FAILED',
  transaction: 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
} as const satisfies Record<Resource, ErrorName>

export function refusal(principal: Principal, row: Right, name: string): StreamBusError {
  const kind = row.resource === 'transaction' ? 'transactional id' : row.resource
  // A producer id takes the right to write, but belongs to no topic.
  const whole = kind === 'cluster' && row.operation === 'write' ? 'to any topic' : `the ${kind}`
  const what = name === '' ? whole : `${kind} "${name.slice(0, 300)}"`
  const verb = row.operation.endsWith('Configs') ? `${row.operation} permission on` : `permission to ${row.operation}`
  const cause = isDenied(principal, row, name) ? ', because an ACL denies it' : ''
  const message = `${principal.describe()} has no ${verb} ${what}${cause}`
  return new StreamBusError(refusalNames[row.resource], message, { remedy: remedyFor(principal, row, name) })
}

function isDenied(principal: Principal, { operation, resource }: Right, name: string): boolean {
  if (operation === 'none' || resource === 'none') return false
  return explain(principal, operation, resource, name).acl?.permission === 'deny'
}

/** People paste the command into a shell, so a name that would need quotes is left for them to fill in. */
export const wordOf = (name: string): string => (/^\w[\w.@:+/-]{0,248}$/.test(name) ? name : 'NAME')

/** Names the command that grants the right, or that finds the denial. */
export function remedyFor(principal: Principal, right: Right, name: string): string {
  if (principal.ticket !== undefined) return 'A ticket is only for streams. Use a token.'
  const { operation } = right
  const resource = right.resource === 'cluster' && operation === 'write' ? 'topic' : right.resource
  const user = wordOf(principal.name)
  const kind = resource === 'transaction' ? 'transactional-id' : resource
  const target = kind === 'cluster' ? kind : `${kind} ${wordOf(name)}`
  // Opening a queue needs only `describe`, but that is too little to use it.
  const isQueue = right === messageRows['OpenQueue']
  const grant = `streambus acl add User:${user} --operations ${isQueue ? 'read' : operation} --${target}`
  const use = isQueue ? " for a worker, which needs `read` on the queue's group too, or with `write` to add jobs" : ''
  const caveat = kind === 'cluster' ? " Cluster permissions reach every team's names, so they are for operators." : ''
  return isDenied(principal, right, name)
    ? `Ask the broker's operator about the denial that \`streambus acl explain ${user} ${operation} ${target}\` prints.`
    : `Ask the broker's operator to run \`${grant}\`${use}.${caveat}`
}

/** Does not name the topic, which the principal may not know. */
export function partitionRefusal(principal: Principal, row: MessageRow, partitionId: number): StreamBusError {
  return new StreamBusError(
    'TOPIC_AUTHORIZATION_FAILED',
    `${principal.describe()} has no permission to ${row.operation} the topic of partition id ${partitionId}`,
  )
}

/** The rights of Kafka's calls that have no message in our protocol. */
export const topicConfigsRow: MessageRow = { ...rowOf('DescribeTopic'), operation: 'describeConfigs' }
export const groupConfigsRow: MessageRow = { ...topicConfigsRow, resource: 'group' }

const messageNames = new Map(Object.entries(messageRows).map(([name, row]) => [row, name]))
  .set(topicConfigsRow, 'DescribeConfigs')
  .set(groupConfigsRow, 'DescribeConfigs')

export function messageNameOf(row: MessageRow): string {
  return messageNames.get(row) ?? ''
}

/** The row of a message; a misspelt name is a programmer's error. */
export function rowOf(name: string): MessageRow {
  const row = messageRows[name]
  if (row === undefined) throw new Error(`invariant broken: no message is called ${name}`)
  return row
}
