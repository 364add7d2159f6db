/**
 * Stores the records of one request: finds the partition of each, and sends one batch to each partition.
 * Runs on: front-end threads. Touches: the shards through the call.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { jsonBytesOf, maxMessageBytesOf } from '../../requests/batch-size.js'
import { hasLevel10 } from '#core/cluster/metadata/feature-level.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { SequenceMark, withSequenceMark } from '#core/storage/log/record-batch.js'
import { choosePartition } from '#core/storage/log/murmur2.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Call } from '../call.js'
import { invalid } from '../../validation/problem.js'
import type { NewRecord } from '../record-formats.js'
import { eachOf } from './partition-ranges.js'
import { explained, type Producer } from './producer-headers.js'
import { tracedBatch } from '#core/storage/log/traced-batch.js'
import { traceHeadersOf } from '../../tracing/request-headers.js'

export interface Stored {
  readonly partition: number
  /** The offset of the first record. */
  readonly offset: number
  count: number
}

let keylessTurn = 0

export class RecordWriter {
  readonly maxBatchBytes: number
  /** The limit for a JSON body, or for one line. */
  readonly maxJsonBytes: number
  readonly stored = new Map<number, Stored>()
  private readonly call: Call
  private readonly topic: TopicImage
  private readonly producer: Producer | undefined
  private readonly namedPartition: number | undefined
  /** One partition for the whole request, so that its records keep their order. A retry gets the same one. */
  private readonly turn: number
  private readonly builders = new Map<number, RecordBatchBuilder>()
  private checksum = 0

  constructor(call: Call, topic: TopicImage, partition: number | undefined, producer: Producer | undefined) {
    this.call = call
    this.topic = topic
    this.producer = producer
    this.namedPartition =
      partition === undefined ? undefined : call.services.partitionNamed(call, topic.name, partition).partition
    this.turn = producer === undefined ? keylessTurn++ : producer.producerId + producer.producerEpoch
    this.maxBatchBytes = maxMessageBytesOf(topic)
    this.maxJsonBytes = jsonBytesOf(topic)
  }

  /** Call it with everything that the records are made from, before `flush`. */
  noteContent(bytes: Uint8Array): void {
    if (this.producer !== undefined) this.checksum = crc32cOf(bytes, 0, bytes.length, this.checksum)
  }

  /** Returns whether the record is certain to fit with those that wait for `flush`. */
  hasSpaceFor({ key, value, headers }: NewRecord): boolean {
    const builder = this.builders.get(this.partitionOf(key)) ?? new RecordBatchBuilder(0)
    return builder.sizeWith(key, value, headers) <= this.maxBatchBytes
  }

  /** Returns the record's partition. Throws MESSAGE_TOO_LARGE, and drops what waited for the same partition. */
  add({ key, value, timestampMs, headers }: NewRecord): number {
    if (timestampMs < 0) throw invalid(`timestamp is ${timestampMs}; expected milliseconds since 1970`)
    const partition = this.partitionOf(key)
    const builder = this.builders.get(partition) ?? new RecordBatchBuilder(0)
    this.builders.set(partition, builder)
    if (builder.append(key, value, timestampMs, headers) <= this.maxBatchBytes) return partition
    this.builders.delete(partition)
    const what = `the records for partition ${partition} take more than ${this.maxBatchBytes} bytes`
    throw new StreamBusError('MESSAGE_TOO_LARGE', what)
  }

  /** Waits for every partition, so that an error can say which of them have stored their records. */
  async flush(): Promise<void> {
    const builders = [...this.builders]
    this.builders.clear()
    const errors = await eachOf(builders, ([partition, builder]) => this.store(partition, builder))
    const error = errors.find((one) => one !== undefined)
    if (error === undefined) return
    const done = builders.filter((_, index) => errors[index] === undefined).map(([partition]) => partition)
    throw done.length === 0 ? error : withNote(error, `These partitions stored their records: ${done.join(', ')}`)
  }

  private async store(partition: number, builder: RecordBatchBuilder): Promise<StreamBusError | undefined> {
    try {
      const offset = await this.call.produce(this.topic.partitions[partition]!.partitionId, this.batchOf(builder))
      const stored = this.stored.get(partition) ?? { partition, offset, count: 0 }
      stored.count += builder.recordCount
      this.stored.set(partition, stored)
      return undefined
    } catch (error) {
      return explained(StreamBusError.from(error), this.producer)
    }
  }

  private batchOf(builder: RecordBatchBuilder): Uint8Array {
    const { call, producer } = this
    const { cluster, config } = call.services.context
    // An older leader takes only 0 as the first sequence of an epoch.
    const isChecked = producer !== undefined && hasLevel10(cluster.image())
    const numbers = producer && { ...producer, baseSequence: isChecked ? this.checksum & 0x3fff_ffff : 0 }
    const batch = tracedBatch(builder.finish(numbers), traceHeadersOf(call, config), this.maxBatchBytes)
    return isChecked ? withSequenceMark(batch, SequenceMark.isChecksum) : batch
  }

  private partitionOf(key: Uint8Array | null): number {
    return this.namedPartition ?? choosePartition(key, this.topic.partitions.length, this.turn)
  }
}

export function withNote({ name, message, remedy }: StreamBusError, note: string): StreamBusError {
  return new StreamBusError(name, `${message.replace(/\.$/, '')}. ${note}`, { remedy })
}
