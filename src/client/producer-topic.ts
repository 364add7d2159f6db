/**
 * What a producer knows of one topic, and the records that wait until its partitions are known.
 * Runs on: main thread of clients, browsers. Touches: the topic cache, the topic's slots in the batch sender.
 */
import { backoffMs, retryBackoff } from '#core/client/backoff.js'
import { StickyPartitioner } from '#core/client/partitioner.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicInfo } from '#core/wire/protocol/codecs.generated.js'
import type { BatchSender, Slot } from './batch-sender.js'
import { rejectAtCaller } from './caller-stack.js'
import type { ProducerRecord, RecordMetadata } from './producer-options.js'
import { type Topics, unknownPartition } from './topics.js'
import { endSpan, type TracedRecord } from './trace-context.js'
import { delay } from './waiter.js'

export type Resolve = (outcome: RecordMetadata | Promise<never>) => void

/** What a topic needs of its producer. */
export interface TopicHost {
  readonly known: Topics
  readonly sender: BatchSender
  readonly deliveryTimeoutMs: number
  /** Adds a record that was held to its batch. */
  append(topic: ProducerTopic, record: TracedRecord, resolve: Resolve | undefined): void
  /** Counts held records against the buffer. The size is negative when they leave. */
  charge(sizeBytes: number): void
  /** Reports the failure of held records that came from `write`. */
  failed(topic: ProducerTopic, recordCount: number, error: StreamBusError): void
  wakeReady(): void
  /** Called when the topic has been deleted. */
  dropped(topic: ProducerTopic): void
}

interface HeldRecord {
  readonly record: TracedRecord
  /** Set for `send`, and undefined for `write`. */
  readonly resolve: Resolve | undefined
  readonly deadlineMs: number
}

/** Producers start at different partitions. */
const firstPartitionRange = 1 << 20
/** The memory charged for a held record, in addition to its bytes. */
const heldRecordBytes = 200

export class ProducerTopic {
  readonly name: string
  info: TopicInfo | undefined
  partitioner = new StickyPartitioner(1)
  readonly slots: (Slot | undefined)[] = []
  /** Records waiting for the broker to report the topic's partitions, oldest first. */
  readonly held: HeldRecord[] = []
  resolving: Promise<void> | undefined
  private readonly host: TopicHost
  /** Why the last lookup of the partitions failed. */
  private lookUpError: StreamBusError | undefined

  constructor(name: string, host: TopicHost) {
    if (typeof name !== 'string') {
      throw new StreamBusError('USAGE', `the topic of a record is ${String(name)}; expected the name of a topic`, {
        remedy: "Send { topic: 'NAME', value }.",
      })
    }
    this.name = name
    this.host = host
  }

  /** Whether a record must wait for a lookup, because the topic or the partition that it names is unknown. */
  isUnknown(partition: number | undefined): boolean {
    const { slots, info } = this
    if (info === undefined) return true
    return partition !== undefined && slots[partition] === undefined && partition >= info.partitions.length
  }

  addSlot(partition: number): Slot {
    const found = this.info!.partitions[partition]
    if (found === undefined) throw unknownPartition(this.info!, partition)
    return (this.slots[partition] = this.host.sender.addSlot(this.name, partition, found.partitionId))
  }

  hold(record: ProducerRecord, resolve?: Resolve): void {
    this.held.push({ record, resolve, deadlineMs: Date.now() + this.host.deliveryTimeoutMs })
    this.host.charge(heldBytes(record))
    void this.lookUp()
  }

  /** Resolves when the lookup is over. Never rejects. */
  lookUp(): Promise<void> {
    return (this.resolving ??= this.resolve())
  }

  /** Retries the lookup while any held record is within its deadline. Never rejects: errors go to the held records. */
  private async resolve(): Promise<void> {
    for (let attempt = 0; attempt === 0 || this.held.length > 0; attempt++) {
      if (attempt > 0) await delay(backoffMs(attempt - 1, retryBackoff, Math.random()))
      try {
        this.adopt(await this.host.known.getWith(this.name, largestPartition(this.held)))
        this.releaseHeld()
        break
      } catch (error) {
        this.lookUpError = StreamBusError.from(error)
        const { name, retriable } = this.lookUpError
        if (!retriable || name === 'UNKNOWN_TOPIC_OR_PARTITION') this.failHeld(this.lookUpError)
      }
    }
    this.resolving = undefined
    this.host.wakeReady()
  }

  /** Queued records stay in their partitions, with their sequence numbers. Only later ones go to the new partitions. */
  adoptIfGrown(info: TopicInfo): void {
    // Held records must go first, and `resolve` adopts the new partitions for them.
    if (this.info?.topicId !== info.topicId || this.held.length > 0) return
    if (info.partitions.length > this.info.partitions.length) this.adopt(info)
  }

  private adopt(reported: TopicInfo): void {
    const known = this.info ?? reported
    const isOther = known.topicId !== reported.topicId
    // A topic never shrinks, so fewer partitions mean that the broker's metadata is stale.
    const info = !isOther && reported.partitions.length < known.partitions.length ? known : reported
    if (this.info?.partitions.length !== info.partitions.length) {
      this.partitioner = new StickyPartitioner(info.partitions.length, Math.floor(Math.random() * firstPartitionRange))
    }
    this.info = info
    for (const slot of this.slots) if (slot !== undefined) this.adoptSlot(slot, info, isOther)
    this.host.sender.pump()
  }

  private adoptSlot(slot: Slot, info: TopicInfo, isOther: boolean): void {
    const found = info.partitions[slot.partition]
    if (found === undefined) return slot.producer.failAll(unknownPartition(info, slot.partition))
    if (isOther) slot.producer.restart()
    slot.partitionId = found.partitionId
    this.host.sender.activate(slot)
  }

  private takeHeld(count = this.held.length): HeldRecord[] {
    const taken = this.held.splice(0, count)
    for (const { record } of taken) this.host.charge(-heldBytes(record))
    return taken
  }

  private releaseHeld(): void {
    for (const { record, resolve } of this.takeHeld()) {
      try {
        this.host.append(this, record, resolve)
      } catch (error) {
        if (resolve === undefined) this.host.failed(this, 1, StreamBusError.from(error))
        else resolve(rejectAtCaller(StreamBusError.from(error)))
      }
    }
  }

  expireHeld(nowMs: number): void {
    const firstInTime = this.held.findIndex(({ deadlineMs }) => deadlineMs > nowMs)
    const count = firstInTime < 0 ? this.held.length : firstInTime
    if (count === 0) return
    const because = this.lookUpError === undefined ? '' : `; last: ${this.lookUpError.message}`
    const what = `${count} records for ${this.name} were not sent within ${this.host.deliveryTimeoutMs} ms`
    const why = `the broker did not tell the topic's partitions${because}`
    this.failHeld(new StreamBusError('REQUEST_TIMED_OUT', `${what}: ${why}`), count)
    this.host.wakeReady()
  }

  failHeld(error: StreamBusError, count?: number): void {
    const held = this.takeHeld(count)
    const writtenCount = held.filter(({ resolve }) => resolve === undefined).length
    if (writtenCount > 0) this.host.failed(this, writtenCount, error)
    // oxlint-disable-next-line no-unused-labels -- The bundles for browsers leave this statement out.
    withSpans: for (const { record } of held) record[endSpan]?.(error)
    for (const { resolve } of held) resolve?.(rejectAtCaller(error))
  }

  /** Called when the broker doesn't know a partition, because the topic was deleted and perhaps recreated. */
  lookAgain(): void {
    if (this.resolving !== undefined) return
    this.host.known.forget(this.name)
    this.resolving = this.resolveAgain()
  }

  private async resolveAgain(): Promise<void> {
    try {
      this.adopt(await this.host.known.get(this.name))
    } catch (error) {
      // Other errors are transient. The tick resends, and the broker's response leads back here.
      if (StreamBusError.is(error) && error.name === 'UNKNOWN_TOPIC_OR_PARTITION') this.drop(error)
    } finally {
      this.resolving = this.held.length > 0 ? this.resolve() : undefined
    }
  }

  private drop(error: StreamBusError): void {
    for (const slot of this.slots) {
      if (slot === undefined) continue
      slot.producer.failAll(error)
      this.host.sender.removeSlot(slot)
    }
    this.failHeld(error)
    this.host.dropped(this)
  }
}

function largestPartition(held: readonly HeldRecord[]): number {
  return held.reduce((largest, { record }) => Math.max(largest, record.partition ?? 0), 0)
}

function heldBytes(record: ProducerRecord): number {
  return heldRecordBytes + (record.key?.length ?? 0) + (record.value?.length ?? 0)
}
