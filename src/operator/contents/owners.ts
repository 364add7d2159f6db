/**
 * Decides which of several resources for one topic or user counts.
 * Runs on: the operator. Touches: nothing.
 */
import type { Notice } from '../reporter.js'
import type { Topic, User } from '../resources.js'

export function nameInCluster(resource: Topic | User): string {
  return (
    (resource.kind === 'StreamBusTopic' ? resource.spec.topicName : resource.spec.userName) ?? resource.metadata.name
  )
}

/** Returns the oldest resource for each name. */
export function ownersOf<Item extends Topic | User>(resources: readonly Item[]): Map<string, Item> {
  const rankOf = ({ metadata }: Item): string => `${metadata.creationTimestamp} ${metadata.name}`
  const newestFirst = [...resources].sort((a, b) => (rankOf(a) < rankOf(b) ? 1 : -1))
  return new Map(newestFirst.map((resource) => [nameInCluster(resource), resource]))
}

export function conflictWith(owner: Topic | User): Notice {
  const message = `The ${owner.kind} ${owner.metadata.name} already manages ${nameInCluster(owner)}. Delete one.`
  return { reason: 'Conflict', message, isWarning: true }
}
