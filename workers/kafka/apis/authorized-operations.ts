/**
 * The fields of Kafka's responses that list what the caller may do to a topic, a group or the cluster.
 * Runs on: the Kafka worker. Touches: nothing.
 */
import { aclCodes } from '#core/frontend/access/kafka-acls.js'
import { type Principal, rightBits } from '#core/frontend/auth/principal.js'

/** The value of a field that the client didn't request. */
export const notAsked = -(2 ** 31)

/** Kafka's number of an operation is its bit in the field. */
const numbers = aclCodes.operation

const ofAll = ['describe', 'describeConfigs', 'alterConfigs'] as const
const ofGroups = [...ofAll, 'read', 'delete'] as const
const ofTopics = [...ofGroups, 'write', 'create', 'alter'] as const
const ofCluster = [...ofAll, 'create', 'alter'] as const

function fieldOf(rights: number, operations: readonly Exclude<keyof typeof numbers, 'all'>[]): number {
  return operations.reduce((bits, name) => ((rights & rightBits[name]) === 0 ? bits : bits | (1 << numbers[name])), 0)
}

export function topicOperations(principal: Principal, topic: string): number {
  return fieldOf(principal.topicRights(topic), ofTopics)
}

export function groupOperations(principal: Principal, group: string): number {
  return fieldOf(principal.groupRights(group), ofGroups)
}

/** Only ACLs give `clusterAction` and `idempotentWrite` by name. */
export function clusterOperations({ clusterRights, isAdmin }: Principal): number {
  if ((clusterRights & rightBits.describe) === 0) return 0
  return fieldOf(clusterRights, isAdmin ? ofCluster : [...ofCluster, 'clusterAction', 'idempotentWrite'])
}
