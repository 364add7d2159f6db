/**
 * Writes the markers of the transactions that this broker coordinates. Shards can only respond to requests, so one
 * request waits at each coordinator until it has a decision.
 * Runs on: main. Touches: the rings, and other brokers through the forwarder.
 */
import { brokerCaller } from '#core/frontend/groups/broker-caller.js'
import type { BaseServices } from '#core/frontend/front-end-services.js'
import { partitionInfoOf } from '#core/frontend/requests/partition-leaders.js'
import type { PendingMarkers } from '#core/coordinators/transaction/messages.js'
import { type SendToCoordinator, transactionTopic } from '#core/frontend/transactions/transaction-proxy.js'
import { writeMarker } from '#core/frontend/transactions/write-marker.js'

const retryMs = 100

export class TransactionMarkerWriter {
  private readonly services: BaseServices
  /** The partitions of __transaction_state at which a request is waiting. */
  private readonly awaited = new Set<number>()
  private readonly here: SendToCoordinator = (...args) => this.services.groups.sendHere(...args)
  private isStopped = false

  constructor(services: BaseServices) {
    this.services = services
    services.context.cluster.leaders?.onChange(() => this.review())
  }

  /** Call it when the metadata has changed, and periodically. */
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
      // The coordinator has moved or is not ready. The next leader hands out the same markers.
      context.loop.after(retryMs, () => {
        this.awaited.delete(partitionId)
        this.review()
      })
    }
  }

  /** Makes one attempt. The coordinator hands out the remaining markers again. */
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
    // Ids are never reused, so the partition was deleted. One that this broker doesn't know yet fails, and is retried.
    if (place === undefined && partitionId < image.nextPartitionId) return undefined
    if (place === undefined) throw new Error(`this broker doesn't know partition id ${partitionId} yet`)
    if (place.partition.isLost === true) return undefined
    if (place.topic.isInternal === true)
      return transactions.ask(brokerCaller, partitionId, 'endOffsets', pendingMarkers)
    return writeMarker(this.services, partitionId, pendingMarkers)
  }
}
