/**
 * Writes the markers of the transactions that this broker coordinates. Shards can only answer, so one request waits on
 * each coordinator until it has decided something.
 * Runs on: main. Touches: the rings, and other brokers through the forwarder.
 */
import type { GroupAsker } from '../groups/group-proxy.js'
import type { BaseGuard } from '../requests/guard.js'
import { partitionInfoOf } from '../requests/partition-leaders.js'
import { theBroker } from '../auth/principal.js'
import { MarkerRequest, RequestType } from '#core/threads/mailbox/shard-frames.js'
import type { Marker } from '#core/storage/transactions/marker.js'
import type { Errand } from '#core/coordinators/transaction/messages.js'
import { type SendToCoordinator, transactionTopic } from './transaction-proxy.js'

const retryMs = 100
export const brokerAsker: GroupAsker = {
  principal: theBroker,
  remoteAddress: '',
  isClosed: false,
  groupChanged: () => undefined,
}

/** `firstOffset`: see MarkerRequest. */
export function writeMarker(guard: BaseGuard, partitionId: number, marker: Marker, firstOffset = -1): Promise<unknown> {
  return guard.questions.offsets(RequestType.marker, partitionId, MarkerRequest.sizeBytes, (view, at) => {
    view.setFloat64(at + MarkerRequest.producerIdAt, marker.producerId, true)
    view.setInt32(at + MarkerRequest.epochAt, marker.epoch, true)
    view.setInt32(at + MarkerRequest.serialAt, marker.serial, true)
    view.setUint32(at + MarkerRequest.isCommitAt, Number(marker.isCommit), true)
    view.setFloat64(at + MarkerRequest.firstOffsetAt, firstOffset, true)
  })
}

export class Errands {
  private readonly guard: BaseGuard
  /** Partitions of __transaction_state that have a request of ours. */
  private readonly awaited = new Set<number>()
  private readonly here: SendToCoordinator = (...args) => this.guard.groups.sendHere(...args)
  private isStopped = false

  constructor(guard: BaseGuard) {
    this.guard = guard
    guard.context.cluster.leaders?.onChange(() => this.review())
  }

  /** Call it when the metadata has changed, and now and then. */
  review(): void {
    const { cluster } = this.guard.context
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
    const { transactions, context } = this.guard
    this.awaited.add(partitionId)
    try {
      while (!this.isStopped) {
        const errands = await transactions.ask(brokerAsker, partitionId, 'takeErrands', {}, this.here)
        for (const errand of errands) void this.run(partitionId, errand)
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
  private async run(coordinatorId: number, errand: Errand): Promise<void> {
    const outcomes = await Promise.allSettled(errand.partitionIds.map((partitionId) => this.mark(partitionId, errand)))
    const partitionIds = errand.partitionIds.filter((_, index) => outcomes[index]!.status === 'fulfilled')
    const report = this.guard.transactions.ask(
      brokerAsker,
      coordinatorId,
      'marked',
      { ...errand, partitionIds },
      this.here,
    )
    await report.catch(() => undefined)
  }

  private async mark(partitionId: number, errand: Errand): Promise<unknown> {
    const { context, transactions } = this.guard
    const image = context.cluster.image()
    const place = image.partitionById(partitionId)
    // Ids are never used again, so it was deleted. One that is merely new to this broker fails, and is tried again.
    if (place === undefined && partitionId < image.nextPartitionId) return undefined
    if (place === undefined) throw new Error(`this broker doesn't know partition id ${partitionId} yet`)
    if (place.partition.isLost === true) return undefined
    if (place.topic.isInternal === true) return transactions.ask(brokerAsker, partitionId, 'endOffsets', errand)
    return writeMarker(this.guard, partitionId, errand)
  }
}
