/**
 * One round for the topics and users of a cluster. A resource that fails holds up no other.
 * Runs on: the operator. Touches: the API server, the brokers.
 */
import { ApiError } from '../kubernetes.js'
import { type Context, messageOf, type Notice } from '../reporter.js'
import type { Topic, User } from '../resources.js'
import { conflictWith, nameInCluster, ownersOf } from './owners.js'
import type { TakeTurn } from './schedule.js'
import { deleteTopic, releaseTopic, syncTopic } from './topics.js'
import { type UserPlace, Users } from './users.js'

export interface Contents {
  readonly topics: readonly Topic[]
  readonly users: readonly User[]
}

const isEnding = ({ metadata }: Topic | User): boolean => metadata.deletionTimestamp !== undefined

/** `contents` must be complete, because users without a resource are deleted. */
export async function syncContents(
  context: Context,
  place: UserPlace,
  { topics, users }: Contents,
  takeTurn: TakeTurn,
): Promise<void> {
  const { kubernetes, reporter } = context
  const attempt = async (resource: Topic | User, work: Promise<void>): Promise<void> => {
    try {
      await work
    } catch (error) {
      // The resource has changed or gone since it was listed.
      if (error instanceof ApiError && [404, 409].includes(error.code)) return
      // A lost connection says nothing about this resource.
      if (place.client.connection.state !== 'connected') throw error
      await reporter.setReadiness(resource, { reason: 'Failing', message: messageOf(error), isWarning: true })
    }
  }

  const staying = users.filter((user) => !isEnding(user))
  const userOwners = ownersOf(staying)
  const stored = await Users.read(context, place)
  await stored.deleteAllBut(new Set(userOwners.keys()))
  const topicOwners = ownersOf(topics.filter((topic) => !isEnding(topic)))

  const syncOneUser = (user: User): Promise<void> => {
    const owner = userOwners.get(nameInCluster(user))!
    return owner === user ? stored.sync(user, Date.now()) : reporter.setReadiness(user, conflictWith(owner))
  }
  const syncOneTopic = (topic: Topic): Promise<void> => {
    const owner = topicOwners.get(nameInCluster(topic))
    if (owner === undefined) return deleteTopic(context, place.client, topic)
    if (owner === topic) return syncTopic(context, place.client, topic)
    return isEnding(topic) ? releaseTopic(kubernetes, topic) : reporter.setReadiness(topic, conflictWith(owner))
  }

  // Lockouts come first. Other users follow the topics, because a program starts as soon as its Secret exists.
  const disabled = staying.filter(({ spec }) => spec.disabled)
  for (const resource of [...disabled, ...topics, ...staying.filter(({ spec }) => !spec.disabled)]) {
    if (!takeTurn(resource)) continue
    await attempt(resource, resource.kind === 'StreamBusUser' ? syncOneUser(resource) : syncOneTopic(resource))
  }
}

/** Without its cluster a topic loses its finalizer, which would keep the namespace from ever being deleted. */
export async function holdContents({ kubernetes, reporter }: Context, why: Notice, contents: Contents): Promise<void> {
  for (const topic of contents.topics) {
    const isReleased = why.reason === 'NoCluster' || topic.spec.deletionPolicy === 'Retain'
    if (isReleased) await releaseTopic(kubernetes, topic)
    if (!isReleased || !isEnding(topic)) await reporter.setReadiness(topic, why)
  }
  for (const user of contents.users) await reporter.setReadiness(user, why)
}
