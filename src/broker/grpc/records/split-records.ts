/**
 * Splits the records of a request into one batch for each partition, and stores those. The split depends on the request
 * alone, so a retry at any broker gives the same batches.
 * Runs on: main. Touches: the shards through the call.
 */
import type { Block } from '#core/base/bytes/block-pool.js'
import { noIdentity, type ProducerIdentity } from '#core/client/partition-producer.js'
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { BatchRefusalError } from '#core/base/errors/batch-refusal-error.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { maxMessageBytesOf } from '#core/frontend/requests/batch-size.js'
import { choosePartition } from '#core/storage/log/murmur2.js'
import { batchHeaderBytes, SequenceMark, withSequenceMark } from '#core/storage/log/record-batch.js'
import type { GrpcCall } from '../grpc-call.js'
import { BatchWriter, recordGrowthBytes } from './batch-writer.js'
import { checkRepeat, staleMarks } from './check-repeat.js'
import { memoryOf } from './protobuf.js'
import type { Append } from './parse-records.js'
import { skippedBy } from './refusals.js'
import { Pair, recycleRecords, Row } from './sent-records.js'
import type { Places } from './write-records.js'

export interface SplitBatch {
  readonly partition: number
  readonly partitionId: number
  readonly builder: BatchWriter
  identity: ProducerIdentity
  baseSequence: number
  /** Whether all of the producer's earlier batches for the partition are answered. */
  isOldest: boolean
  /** -1 if the batch was stored earlier, and its offset is no longer known. */
  baseOffset: number
  error?: StreamBusError
  /** How many of its records are skipped, but keep their sequence numbers. */
  gapCount: number
  /** Whether it needs no sending: this call has stored it before, all of its records are skipped, or it is refused. */
  isSettled: boolean
}

/** A topic with thousands of partitions must not fill the rings. */
const batchesAtOnce = 1024

export class SplitRecords {
  readonly batches: SplitBatch[] = []
  /** Holds the batches until they are answered. */
  readonly block: Block
  /** The timestamp of records that came without one. */
  readonly nowMs: number
  private readonly partitions: number[]
  private readonly skipped: ReadonlyMap<number, boolean> | undefined

  /** Throws before anything is stored. Afterwards, the message and its records are no longer valid. */
  constructor(call: GrpcCall, topic: TopicImage, message: Uint8Array, append: Append) {
    const { number, partitionCount, records, skips } = append
    const skipped = (this.skipped = skips && skippedBy(skips))
    const { loop, router } = call.services.context
    const sizes: number[] = []
    const used: number[] = []
    const partitions = (this.partitions = new Array<number>(records.length))
    for (let record = 0; record < records.length; record++) {
      const keyEnd = records.rows[record * Row.fields + Pair.keyEnd]!
      const keyBytes = records.rows[record * Row.fields + Pair.keyBytes]!
      const named = records.partitionOf(record)
      const key = keyBytes < 0 ? null : message
      const partition = named >= 0 ? named : choosePartition(key, partitionCount, number, keyEnd - keyBytes, keyEnd)
      // This throws the usual error for a missing partition.
      if (partition >= topic.partitions.length) call.services.partitionNamed(call, topic.name, partition)
      const index = partition | 0
      if (sizes[index] === undefined) used.push(index)
      sizes[index] = (sizes[index] ?? batchHeaderBytes) + records.sizeOf(record) + recordGrowthBytes
      partitions[record] = index
    }
    this.block = router.blocks.take(used.reduce((sum, partition) => sum + sizes[partition]!, 0))
    const [from, into] = [memoryOf(message), memoryOf(this.block.bytes)]
    const builders: BatchWriter[] = []
    let { start } = this.block
    for (const partition of used) {
      const { partitionId } = topic.partitions[partition]!
      const builder = (builders[partition] = new BatchWriter(from, into, start, (start += sizes[partition]!)))
      this.batches.push({
        partition,
        partitionId,
        builder,
        identity: noIdentity,
        baseSequence: -1,
        isOldest: false,
        baseOffset: -1,
        gapCount: 0,
        isSettled: false,
      })
    }
    const nowMs = (this.nowMs = recordTimeMs(loop))
    if (skipped === undefined) this.partitions.forEach((one, index) => builders[one]!.add(records, index, nowMs))
    else this.addUnskipped(records, skipped, nowMs)
    for (const batch of this.batches) {
      if (batch.builder.sizeBytes > maxMessageBytesOf(topic)) this.refuseTooLarge(topic, batch, append)
    }
    recycleRecords(records)
    call.recycleMessage()
  }

  /** A client sends a large record alone, unless the topic's limit has just been lowered. */
  private refuseTooLarge(topic: TopicImage, batch: SplitBatch, { records, canResend }: Append): void {
    const limit = maxMessageBytesOf(topic)
    const error = tooLarge(topic, batch, limit)
    const large = this.indexesIn(batch.partition).flatMap((at, index) => {
      const sizeBytes = batchHeaderBytes + records.sizeOf(at)
      return sizeBytes > limit ? { index, message: `the record has ${sizeBytes} bytes; the limit is ${limit}` } : []
    })
    if (!canResend || records.length === 1 || large.length === 0) throw error
    batch.error = new BatchRefusalError(error.name, error.message, large)
    batch.isSettled = true
  }

  private addUnskipped(records: Append['records'], skipped: ReadonlyMap<number, boolean>, nowMs: number): void {
    const batches = new Map(this.batches.map((batch) => [batch.partition, batch]))
    this.partitions.forEach((partition, index) => {
      const batch = batches.get(partition)!
      if (!skipped.has(index)) batch.builder.add(records, index, nowMs)
      else if (skipped.get(index)) batch.gapCount++
    })
    for (const batch of this.batches) batch.isSettled = batch.builder.recordCount === 0
  }

  /** Returns where the records of a partition's batch are in the request. */
  indexesIn(partition: number): number[] {
    const indexes: number[] = []
    this.partitions.forEach((one, index) => {
      if (one === partition && !this.skipped?.has(index)) indexes.push(index)
    })
    return indexes
  }

  /** Call it when all batches are stored. */
  places(): Places {
    const next: number[] = []
    for (const { partition, baseOffset } of this.batches) next[partition] = baseOffset
    const { partitions, skipped } = this
    const offsets = partitions.map((one, index) => (next[one]! < 0 || skipped?.has(index) ? -1 : next[one]!++))
    return { partitions, offsets }
  }
}

function tooLarge(topic: TopicImage, { partition, builder }: SplitBatch, limit: number): StreamBusError {
  const { sizeBytes, recordCount } = builder
  const what = `${recordCount === 1 ? 'a record' : `${recordCount} records`} of ${sizeBytes} bytes`
  const remedy = "Send less at once, or raise the topic's max.message.bytes."
  return new StreamBusError(
    'MESSAGE_TOO_LARGE',
    `${topic.name}-${partition} can't take ${what}; its limit is ${limit}`,
    { remedy },
  )
}

/** Waits where a connection would be throttled, because a retry would be throttled at the same batch again. */
export class BatchSender {
  private readonly call: GrpcCall
  private readonly amend: (batch: Uint8Array) => Uint8Array
  private wake: (() => void) | undefined

  constructor(call: GrpcCall, amend = (batch: Uint8Array): Uint8Array => batch) {
    this.call = call
    this.amend = amend
  }

  /** Resolves when all batches are on their way. `answered` resolves when each has its offset or its error. */
  async send({ batches, block, nowMs }: SplitRecords): Promise<{ readonly answered: Promise<unknown> }> {
    const answers: Promise<void>[] = []
    for (const batch of batches) {
      if (batch.isSettled) continue
      while (this.isFullFor(batch.builder.sizeBytes)) await new Promise<void>((resolve) => (this.wake = resolve))
      answers.push(this.store(batch, nowMs))
    }
    return { answered: Promise.all(answers).then(() => this.call.services.context.router.blocks.release(block)) }
  }

  private isFullFor(sizeBytes: number): boolean {
    const { inFlightRequests, inFlightBytes, services } = this.call
    const { maxInFlightRequestsPerConnection, maxInFlightBytesPerConnection } = services.context.config
    if (inFlightRequests >= Math.min(batchesAtOnce, maxInFlightRequestsPerConnection)) return true
    return inFlightBytes > 0 && inFlightBytes + sizeBytes > maxInFlightBytesPerConnection
  }

  private async store(batch: SplitBatch, defaultMs: number): Promise<void> {
    const { call } = this
    const { partitionId } = batch
    const bytes = this.amend(batch.builder.finish(batch.identity, batch.baseSequence))
    // In a new epoch, the partition wouldn't recognise an attempt that a frozen broker still holds.
    if (batch.isOldest) withSequenceMark(bytes, SequenceMark.skipsGap)
    let isRepeat = false
    const baseOffset = await call
      .produce(partitionId, bytes, () => (isRepeat = true))
      .catch((thrown: unknown) => this.refused(batch, StreamBusError.from(thrown)))
    this.wake?.()
    batch.baseOffset = baseOffset
    if (!isRepeat) return
    await checkRepeat(call, { partitionId, where: `partition ${batch.partition}`, baseOffset, bytes, defaultMs }).catch(
      (thrown: unknown) => {
        batch.error = StreamBusError.from(thrown)
        if (batch.error.name === 'INVALID_REQUEST') call.unreportedWrites--
      },
    )
  }

  private refused(batch: SplitBatch, error: StreamBusError): -1 {
    // A partition doesn't recognise a part of a batch that it has stored, but it has gone past that part's sequence.
    const isStoredPart = batch.gapCount > 0 && error instanceof BatchRefusalError && error.isPast(batch.baseSequence)
    if (isStoredPart) this.call.unreportedWrites++
    // A partition remembers five batches, and a client has at most five open appends.
    else batch.error = error.name === 'DUPLICATE_SEQUENCE_NUMBER' ? staleMarks() : error
    return -1
  }
}
