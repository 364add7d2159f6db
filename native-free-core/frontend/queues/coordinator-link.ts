/**
 * Sends messages to the coordinators of queues, on whichever broker they are. The caller has checked the rights.
 * Runs on: front-end threads. Touches: the coordinators through the group proxy, metadata at the first use.
 */
import { queueLimits } from '#core/base/config/queue-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { hasQueues } from '#core/cluster/metadata/internal-topics.js'
import type { PartitionImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { groupPartitionOf } from '#core/coordinators/common/group-partition.js'
import { shown } from '#core/coordinators/common/names.js'
import { decode, encode } from '#core/coordinators/common/shapes.js'
import { type Answered, type Asked, type ShareMessageName, shareMessages } from '#core/coordinators/share/messages.js'
import type { BaseServices } from '../front-end-services.js'
import type { CoordinatorCaller } from '../groups/group-proxy.js'
import { partitionInfoOf } from '../requests/partition-leaders.js'

/** The messages that concern one queue. */
type OfQueue = { [Name in ShareMessageName]: Asked<Name> extends { group: string } ? Name : never }[ShareMessageName]

export class CoordinatorLink {
  private readonly services: BaseServices
  private enabling: Promise<unknown> | undefined

  constructor(services: BaseServices) {
    this.services = services
  }

  /** The topic of the coordinators' state, or undefined if the cluster has never had a queue. */
  get topic(): TopicImage | undefined {
    const image = this.services.context.cluster.image()
    return hasQueues(image) ? image.topicByName('__consumer_offsets') : undefined
  }

  /** Call it before a message that may store something new. From then on, older releases refuse the cluster's data. */
  async enable(group: string): Promise<void> {
    checkQueueName(group)
    if (this.topic !== undefined) return
    const { groups, context } = this.services
    this.enabling ??= groups
      .stateTopic()
      .then(() => context.cluster.change({ type: 'useQueues', version: 1 }))
      .finally(() => (this.enabling = undefined))
    await this.enabling
  }

  /** Throws GROUP_ID_NOT_FOUND if there are no queues. */
  coordinatorOf(group: string): PartitionImage {
    checkQueueName(group)
    const partitions = this.topic?.partitions
    if (partitions !== undefined) return partitions[groupPartitionOf(group, partitions.length)]!
    throw unknownQueue(group)
  }

  async ask<Name extends OfQueue>(caller: CoordinatorCaller, name: Name, asked: Asked<Name>): Promise<Answered<Name>> {
    return this.askAt(caller, this.coordinatorOf((asked as { group: string }).group), name, asked)
  }

  async askAt<Name extends ShareMessageName>(
    caller: CoordinatorCaller,
    coordinator: PartitionImage,
    name: Name,
    asked: Asked<Name>,
  ): Promise<Answered<Name>> {
    const { api, request, response } = shareMessages[name]
    return decode(response, await this.send(caller, coordinator, api, encode(request, asked)))
  }

  send(caller: CoordinatorCaller, coordinator: PartitionImage, api: number, body: Uint8Array): Promise<Uint8Array> {
    const { groups, transactions, context } = this.services
    // A front end in a worker forwards nothing, so main does that for it.
    const relay = transactions.relay === undefined || this.leads(coordinator) ? undefined : transactions.relay
    const answer =
      relay?.(caller, coordinator.partitionId, api, body) ?? groups.send(caller, coordinator.partitionId, api, body)
    context.router.flushShards()
    return answer
  }

  leads(coordinator: PartitionImage): boolean {
    const { cluster } = this.services.context
    return (
      cluster.leaders === undefined || partitionInfoOf(cluster, this.topic!, coordinator).leader === cluster.brokerId
    )
  }

  /** Returns a random number above 0, by which a coordinator tells apart those who wait at it. */
  newId(): number {
    return Number.parseInt(this.services.context.cluster.newTopicId().slice(0, 12), 16) + 1
  }
}

export function checkQueueName(group: string): void {
  const { nameCharacters } = queueLimits
  if (group.length > 0 && group.length <= nameCharacters) return
  const message = `the queue's name ${shown(group)} has ${group.length} characters; expected 1 to ${nameCharacters}`
  throw new StreamBusError('INVALID_GROUP_ID', message, { remedy: 'Choose another name.' })
}

export function unknownQueue(group: string): StreamBusError {
  return new StreamBusError('GROUP_ID_NOT_FOUND', `there is no queue ${shown(group)}`, {
    remedy: 'Check the name with `streambus queue list`. Opening a queue creates it.',
  })
}
