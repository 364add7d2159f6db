/**
 * Delivers the records of one lease, as far as its share of the client's buffer goes.
 * Runs on: main. Touches: the call's deliveries.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { placesOf } from '#core/frontend/http/records/partition-ranges.js'
import type { GrpcCall } from '../grpc-call.js'
import type { Deliveries, Feed } from '../records/deliveries.js'
import { deliveryBytes, DeliveryWriter } from '../records/write-records.js'
import type { Lease } from './member-host.js'

export interface LeaseOwner {
  readonly call: GrpcCall
  readonly deliveries: Deliveries
  /** Each lease's share of the buffer. */
  readonly shareBytes: number
  warn(warning: StreamBusError): void
  rewind(leaseId: number, offset: number): void
  sent(leaseId: number, nextOffset: number, isSingle: boolean): void
}

const retryMs = 250
/** Each delivery counts as at least this, which bounds how many are remembered. */
const minDeliveryBytes = 1024

export class LeaseFeed implements Feed {
  readonly topic: TopicImage
  readonly partition: number
  readonly filter: string
  readonly select: Feed['select']
  readonly skipped: Feed['skipped']
  readonly lease: number
  readonly untilOffset = Number.POSITIVE_INFINITY
  readonly singlyUntil: number
  nextOffset: number
  private readonly owner: LeaseOwner
  private readonly unacknowledged: { readonly nextOffset: number; readonly sizeBytes: number }[] = []
  private heldBytes = 0
  private awaitsAck = false
  private state: 'reading' | 'failed' | 'stopped' = 'reading'

  constructor(owner: LeaseOwner, lease: Lease, { topic, filter, select }: Pick<Feed, 'topic' | 'filter' | 'select'>) {
    this.owner = owner
    this.topic = topic
    this.filter = filter
    this.select = select
    this.skipped = lease.ahead.size > 0 ? lease.ahead : undefined
    this.partition = lease.partition
    this.lease = lease.id
    this.singlyUntil = lease.singlyUntil
    this.nextOffset = lease.offset
  }

  windowBytes(): number {
    const windowBytes = this.owner.shareBytes - this.heldBytes
    // Any credit fetches one batch, and the rest would be read in vain.
    return this.nextOffset < this.singlyUntil ? Math.min(1, windowBytes) : windowBytes
  }

  sent(messageBytes: number, isSingle: boolean): void {
    const sizeBytes = Math.max(messageBytes, minDeliveryBytes)
    this.unacknowledged.push({ nextOffset: this.nextOffset, sizeBytes })
    this.heldBytes += sizeBytes
    this.awaitsAck = isSingle
    this.owner.sent(this.lease, this.nextOffset, isSingle)
    // Batches may unpack to far more than the window. The rest of them is read again later.
    if (isSingle || this.windowBytes() < -deliveryBytes) this.owner.deliveries.remove(this)
  }

  acknowledge(nextOffset: number): void {
    const { unacknowledged } = this
    while (unacknowledged.length > 0 && unacknowledged[0]!.nextOffset <= nextOffset)
      this.heldBytes -= unacknowledged.shift()!.sizeBytes
    this.awaitsAck &&= unacknowledged.length > 0
    this.resume()
  }

  /** Waits for half of the window, so that a slow program doesn't cause many small reads. */
  resume(): void {
    const { call, deliveries, shareBytes } = this.owner
    if (this.state !== 'reading' || this.awaitsAck || this.heldBytes > shareBytes / 2) return
    if (deliveries.has(this)) deliveries.resume(this)
    else call.attempt(() => deliveries.add(this))
  }

  stop(): void {
    this.state = 'stopped'
    this.owner.deliveries.remove(this)
  }

  /** One partition without a leader must not interrupt the others. */
  failed(error: StreamBusError): void {
    const { call } = this.owner
    if (this.state === 'stopped' || call.isClosed) return
    this.state = 'failed'
    if (error.name === 'OFFSET_OUT_OF_RANGE')
      this.moveIntoRange().catch((thrown: unknown) => this.failed(StreamBusError.from(thrown)))
    else if (error.retriable && error.name !== 'CORRUPT_MESSAGE') this.retryLater()
    else call.fail(error)
  }

  private retryLater(): void {
    this.owner.call.services.context.loop.after(retryMs, () => {
      if (this.state === 'failed') this.state = 'reading'
      this.resume()
    })
  }

  private async moveIntoRange(): Promise<void> {
    const { owner, topic, partition, lease, nextOffset } = this
    const { startOffset, endOffset } = (await placesOf(owner.call, topic, [partition], 'earliest'))[0]!
    const { offset: logEnd } = await owner.call.services.questions.offsetAt(
      topic.partitions[partition]!.partitionId,
      -1,
    )
    const warn = (what: string, remedy: string): void =>
      owner.warn(new StreamBusError('OFFSET_OUT_OF_RANGE', what, { remedy }))
    if (this.state === 'stopped') return
    if (nextOffset < startOffset) {
      const remedy = "Raise the topic's retention.ms or retention.bytes, or add consumers to the group."
      warn(
        `${startOffset - nextOffset} records of ${topic.name}-${partition} were deleted before the group read them`,
        remedy,
      )
      this.nextOffset = startOffset
      owner.call.write(new DeliveryWriter(0).finish({ partition, lease, nextOffset: startOffset, endOffset }))
    } else if (nextOffset > logEnd) {
      const remedy = 'It continues with the next record. The broker has lost records: look in its log.'
      warn(`${topic.name}-${partition} ends at offset ${logEnd}, and the group was at ${nextOffset}`, remedy)
      owner.rewind(lease, endOffset)
    }
    this.retryLater()
  }
}
