/**
 * Writes the markers of the transactions that this broker coordinates. Shards can only answer, so one request waits on
 * each coordinator until it has decided something.
 * Runs on: main. Touches: the rings, and other brokers through the forwarder.
 */
import type { CoordinatorCaller } from '../groups/group-proxy.js'
import type { BaseServices } from '../requests/front-end-services.js'
import { partitionInfoOf } from '../requests/partition-leaders.js'
import { theBroker } from '../auth/principal.js'
import { MarkerRequest, RequestType } from '#core/threads/mailbox/shard-frames.js'
import type { Marker } from '#core/storage/transactions/marker.js'
import type { PendingMarkers } from '#core/coordinators/transaction/messages.js'
import { type SendToCoordinator, transactionTopic } from './transaction-proxy.js'

const retryMs = 100
export const brokerCaller: CoordinatorCaller = {
  principal: theBroker,
  remoteAddress: '',
  isClosed: false,
  groupChanged: () => undefined,
}

/** `firstOffset`: see MarkerRequest. */
export function writeMarker(
  services: BaseServices,
  partitionId: number,
  marker: Marker,
  firstOffset = -1,
): Promise<unknown> {
  return services.questions.offsets(RequestType.marker, partitionId, MarkerRequest.sizeBytes, (view, at) => {
    view.setFloat64(at + MarkerRequest.producerIdAt, marker.producerId, true)
    view.setInt32(at + MarkerRequest.epochAt, marker.epoch, true)
    view.setInt32(at + MarkerRequest.serialAt, marker.serial, true)
    view.setUint32(at + MarkerRequest.isCommitAt, Number(marker.isCommit), true)
    view.setFloat64(at + MarkerRequest.firstOffsetAt, firstOffset, true)
  })
}

export class MarkerWriter {
  private readonly services: BaseServices
  /** Partitions of __transaction_state that have a request of ours. */
  private readonly awaited = new Set<number>()
  private readonly here: SendToCoordinator = (...args) => this.services.groups.sendHere(...args)
  private isStopped = false

  constructor(services: BaseServices) {
    this.services = services
    services.context.cluster.leaders?.onChange(() => this.review())
  }

  /** Call it when the metadata has changed, and now and then. */
  review(): void {
    const { cluster } = this.services.context
    const topic = cluster.image().topicByName(transactionTopic)
    if (topic?.isInternal !== true || this.isStopped) return
    for (const partition of topic.partitions) {
      const isLed =
        cluster.leaders === undefined || partitionInfoOf(cluster, topic, partition).leader === cluster.brokerId
      if (isLed && !this.awaited.has(partition.partitionId)) void this.serve(partition.partitionId)
    }
  }

  stop(): void {
    this.isStopped = true
  }

  private async serve(partitionId: number): Promise<void> {
    const { transactions, context } = this.services
    this.awaited.add(partitionId)
    try {
      while (!this.isStopped) {
        const dueMarkers = await transactions.ask(brokerCaller, partitionId, 'takePendingMarkers', {}, this.here)
        for (const pendingMarkers of dueMarkers) void this.run(partitionId, pendingMarkers)
      }
    } catch {
      // The coordinator has moved or is not ready. Whoever leads next hands out the same errands.
      context.loop.after(retryMs, () => {
        this.awaited.delete(partitionId)
        this.review()
      })
    }
  }

  /** One attempt. The coordinator hands out again what is left. */
  private async run(coordinatorId: number, pendingMarkers: PendingMarkers): Promise<void> {
    const outcomes = await Promise.allSettled(
      pendingMarkers.partitionIds.map((partitionId) => this.mark(partitionId, pendingMarkers)),
    )
    const partitionIds = pendingMarkers.partitionIds.filter((_, index) => outcomes[index]!.status === 'fulfilled')
    const report = this.services.transactions.ask(
      brokerCaller,
      coordinatorId,
      'marked',
      { ...pendingMarkers, partitionIds },
      this.here,
    )
    await report.catch(() => undefined)
  }

  private async mark(partitionId: number, pendingMarkers: PendingMarkers): Promise<unknown> {
    const { context, transactions } = this.services
    const image = context.cluster.image()
    const place = image.partitionById(partitionId)
    // Ids are never used again, so it was deleted. One that is merely new to this broker fails, and is tried again.
    if (place === undefined && partitionId < image.nextPartitionId) return undefined
    if (place === undefined) throw new Error(`this broker doesn't know partition id ${partitionId} yet`)
    if (place.partition.isLost === true) return undefined
    if (place.topic.isInternal === true)
      return transactions.ask(brokerCaller, partitionId, 'endOffsets', pendingMarkers)
    return writeMarker(this.services, partitionId, pendingMarkers)
  }
}
