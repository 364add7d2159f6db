/**
 * Splits the records of a request into one batch for each partition, and stores those. The split depends on the request
 * alone, so a retry at any broker gives the same batches.
 * Runs on: main. Touches: the shards through the call.
 */
import { trueTimeOr } from '#core/base/chaos/true-time.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { maxMessageBytesOf } from '#core/frontend/requests/batch-size.js'
import { partitionForKey } from '#core/storage/log/murmur2.js'
import { batchHeaderBytes } from '#core/storage/log/record-batch.js'
import { type BatchOptions, RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import type { GrpcCall } from '../grpc-call.js'
import type { Append } from './parse-records.js'
import type { Places } from './write-records.js'

export interface SplitBatch {
  readonly partition: number
  readonly partitionId: number
  readonly builder: RecordBatchBuilder
  options?: BatchOptions
  /** -1 if the batch was stored earlier, and its offset is no longer known. */
  baseOffset: number
  error?: StreamBusError
}

/** A topic with thousands of partitions must not fill the rings. */
const batchesAtOnce = 1024

export class SplitRecords {
  readonly batches = new Map<number, SplitBatch>()
  private readonly partitions: number[]

  /** Throws before anything is stored. */
  constructor(call: GrpcCall, topic: TopicImage, { number, partitionCount, records }: Append) {
    const sizes = new Map<number, number>()
    this.partitions = records.map(({ key, partition: named, sizeBytes }) => {
      const partition =
        named >= 0 ? named : key === null ? number % partitionCount : partitionForKey(key, partitionCount)
      sizes.set(partition, (sizes.get(partition) ?? 2 * batchHeaderBytes) + sizeBytes + 8)
      return partition
    })
    for (const [partition, sizeBytes] of sizes) {
      const { partitionId } = topic.partitions[partition] ?? call.services.partitionNamed(call, topic.name, partition)
      this.batches.set(partition, {
        partition,
        partitionId,
        builder: new RecordBatchBuilder(sizeBytes),
        baseOffset: -1,
      })
    }
    const nowMs = trueTimeOr(call.services.context.loop.timeMs())
    records.forEach(({ key, value, timestampMs, headers }, index) => {
      this.batches
        .get(this.partitions[index]!)!
        .builder.append(key, value, timestampMs < 0 ? nowMs : timestampMs, headers)
    })
    for (const batch of this.batches.values()) refuseTooLarge(topic, batch)
  }

  /** Call it when all batches are stored. */
  places(): Places {
    const next: number[] = []
    for (const { partition, baseOffset } of this.batches.values()) next[partition] = baseOffset
    return { partitions: this.partitions, offsets: this.partitions.map((one) => (next[one]! < 0 ? -1 : next[one]!++)) }
  }
}

function refuseTooLarge(topic: TopicImage, { partition, builder: { sizeBytes, recordCount } }: SplitBatch): void {
  const limit = maxMessageBytesOf(topic)
  if (sizeBytes <= limit) return
  const what = `${recordCount === 1 ? 'a record' : `${recordCount} records`} of ${sizeBytes} bytes`
  const remedy = "Send less at once, or raise the topic's max.message.bytes."
  throw new StreamBusError(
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
  async send({ batches }: SplitRecords): Promise<{ readonly answered: Promise<unknown> }> {
    const answers: Promise<void>[] = []
    for (const batch of batches.values()) {
      while (this.isFullFor(batch.builder.sizeBytes)) await new Promise<void>((resolve) => (this.wake = resolve))
      answers.push(this.store(batch))
    }
    return { answered: Promise.all(answers) }
  }

  private isFullFor(sizeBytes: number): boolean {
    const { inFlightRequests, inFlightBytes, services } = this.call
    const { maxInFlightRequestsPerConnection, maxInFlightBytesPerConnection } = services.context.config
    if (inFlightRequests >= Math.min(batchesAtOnce, maxInFlightRequestsPerConnection)) return true
    return inFlightBytes > 0 && inFlightBytes + sizeBytes > maxInFlightBytesPerConnection
  }

  private async store(batch: SplitBatch): Promise<void> {
    try {
      batch.baseOffset = await this.call.produce(batch.partitionId, this.amend(batch.builder.finish(batch.options)))
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      if (error.name !== 'DUPLICATE_SEQUENCE_NUMBER') batch.error = error
    }
    this.wake?.()
  }
}
