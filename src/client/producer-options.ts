/**
 * A producer's records, options and delivery reports. The options are checked here.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { maxBatchesInFlight } from '#core/client/partition-producer.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type CodecName, codecNames } from '#core/storage/log/record-batch.js'
import type { SenderOptions } from './batch-sender.js'
import { checkOptions, type OptionNames } from './check-options.js'
import { compressWith } from './compression.js'
import type { ConsumedRecord } from './consumed-record.js'
import type { Platform } from './platform/platform.js'
import type { BytesLike, Headers } from './text-bytes.js'

/** A record to send. Strings are sent as UTF-8. */
export interface ProducerRecord {
  readonly topic: string
  /** Records with the same key go to the same partition and keep their order. */
  readonly key?: BytesLike | null | undefined
  /** Null marks the key as deleted, for topics with compaction. */
  readonly value: BytesLike | null
  /** `{ name: value }`, or a list if the order matters. */
  readonly headers?: Headers | undefined
  /** The partition for this record, instead of the one for its key. */
  readonly partition?: number | undefined
  /** Milliseconds since 1970. Default: now. */
  readonly timestampMs?: number | undefined
}

/** What a partitioner gets. */
export interface PartitionerRecord {
  readonly topic: string
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly partitionCount: number
}

/** Returns the partition of a record: an integer from 0 to `partitionCount` - 1. */
export type Partitioner = (record: PartitionerRecord) => number

/** The options of `client.producer`. */
export interface ProducerOptions {
  /**
   * Who acknowledges a record. -1 (default): all in-sync replicas; 1: the leader; 0: no broker, so records may be lost.
   */
  readonly acks?: -1 | 0 | 1 | undefined
  /**
   * A batch is sent when it reaches this size. Default 256 KiB; unless you set it, a batch that has to wait may grow to
   * 1 MiB. Batches don't grow with keys, compression, transactions or `acks: 0`, or below 8 MiB/s for their partition.
   */
  readonly batchBytes?: number | undefined
  /** A batch is sent when it reaches this age. Default 1; 0 sends at the end of the current turn of the event loop. */
  readonly lingerMs?: number | undefined
  /** `write` returns false when this many bytes are not acknowledged. Default 32 MiB. */
  readonly bufferBytes?: number | undefined
  /** A record fails if it is not acknowledged within this time. Default 120,000, plus quota waits in Node.js. */
  readonly deliveryTimeoutMs?: number | undefined
  /**
   * The broker stores each record once and in order, even if the client sends it again. Default true, unless `acks` is
   * 0.
   */
  readonly idempotent?: boolean | undefined
  /**
   * The compression codec for batches. Default: none. gzip works everywhere. Node.js also has zstd, and snappy and
   * lz4 if a package is installed; the error names the package.
   */
  readonly compression?: CodecName | undefined
  /**
   * Chooses the partition of records without `partition`. Default: by murmur2 of the key, as in Kafka's clients.
   * Records without a key fill a batch for one partition, then one for the next.
   */
  readonly partitioner?: Partitioner | undefined
  /** Called when a batch is acknowledged or has failed. A record that the broker refuses gets a call of its own. */
  readonly onDelivery?: ((report: DeliveryReport) => void) | undefined
  /**
   * Called when the broker temporarily refuses a batch, for example because its disk is full. The producer retries the
   * batch until `deliveryTimeoutMs` expires.
   */
  readonly onRetry?: ((error: StreamBusError) => void) | undefined
  /**
   * Enables `transaction` and `transform`. Keep the id across restarts: a new producer with the same id aborts what the
   * old one left open, and locks the old one out.
   */
  readonly transactionalId?: string | undefined
  /** The broker aborts a transaction that stays open longer than this. Readers wait until then. Default 30,000. */
  readonly transactionTimeoutMs?: number | undefined
}

/** The result of a batch. */
export interface DeliveryReport {
  readonly topic: string
  /** -1 if the topic could not be looked up. */
  readonly partition: number
  /**
   * The offset of the first record, or -1 if it is unknown because the batch failed, `acks` is 0, or the batch was
   * stored long ago.
   */
  readonly baseOffset: number
  readonly recordCount: number
  /** How many times the client sent it again. */
  readonly retryCount: number
  /** Undefined if the batch was acknowledged. */
  readonly error: StreamBusError | undefined
}

/** Where a record was stored. */
export interface RecordMetadata {
  readonly topic: string
  readonly partition: number
  /** -1 if the offset is unknown, because `acks` is 0 or the record was stored long ago. */
  readonly offset: number
}

const producerOptionNames: OptionNames<ProducerOptions> = {
  acks: 1,
  batchBytes: 1,
  lingerMs: 1,
  bufferBytes: 1,
  deliveryTimeoutMs: 1,
  idempotent: 1,
  compression: 1,
  partitioner: 1,
  onDelivery: 1,
  onRetry: 1,
  transactionalId: 1,
  transactionTimeoutMs: 1,
}
const typedRecordNames = { key: 1, value: 1, headers: 1, partition: 1, timestampMs: 1 } as const
const recordNames: OptionNames<ProducerRecord> = { topic: 1, ...typedRecordNames }
const receivedNames = { ...recordNames, offset: 1, nextOffset: 1, record: 1, id: 1 }

/** Throws USAGE if the record has an unknown field. */
export function checkRecordNames(record: ProducerRecord): void {
  if (hasUnknownField(record)) checkNames('a record', record, recordNames)
}

/** The same for a typed topic's record, which has no `topic` field. */
export function checkTypedRecordNames(record: object): void {
  if (hasUnknownField(record) || 'topic' in record) checkNames('a typed record', record, typedRecordNames)
}

/** A record or job that the program has received may be passed on, with the fields that say where it came from. */
function checkNames(call: string, record: object, names: object): void {
  const { offset, timestampMs, copy } = record as Partial<ConsumedRecord>
  if (offset === undefined || timestampMs === undefined) checkOptions(call, record, names)
  // A ConsumedRecord has private fields. Its spread has them too, but lacks the key, the headers and `copy`.
  else if (typeof copy !== 'function') checkOptions(call, record, receivedNames)
}

/**
 * Runs for every record. It is cheap because `for in` takes the names from the object's shape, and they are compared by
 * address.
 */
export function hasUnknownField(record: object): boolean {
  for (const name in record) {
    const isUsual = name === 'topic' || name === 'value' || name === 'key'
    if (!isUsual && name !== 'headers' && name !== 'partition' && name !== 'timestampMs') return true
  }
  return false
}

const KiB = 1024
export const MiB = 1024 * KiB

/** Throws USAGE, INVALID_REQUIRED_ACKS, or UNSUPPORTED_COMPRESSION_TYPE naming the package that is missing. */
export function senderOptionsOf(options: ProducerOptions, platform: Platform): SenderOptions {
  checkOptions('producer()', options, producerOptionNames)
  const acks = options.acks ?? -1
  if (acks !== -1 && acks !== 0 && acks !== 1) {
    throw new StreamBusError('INVALID_REQUIRED_ACKS', `acks is ${String(acks)}; expected -1 (all), 0 or 1`)
  }
  const isIdempotent = options.idempotent ?? acks !== 0
  if (isIdempotent && acks === 0) {
    throw new StreamBusError('USAGE', 'an idempotent producer needs answers, but acks is 0', {
      remedy: 'Leave idempotent out, or set acks to -1 or 1.',
    })
  }
  const codec = codecOf(options.compression ?? 'none')
  const partition = {
    batchBytes: inRange('batchBytes', options.batchBytes ?? 256 * KiB, 1, 64 * MiB),
    // With acks 0, a batch that is too large would be lost unnoticed. Compressing a larger one would block for longer.
    mayGrow: options.batchBytes === undefined && acks !== 0 && codec === 0,
    deliveryTimeoutMs: inRange('deliveryTimeoutMs', options.deliveryTimeoutMs ?? 120_000, 1, 2 ** 31),
    // Without sequence numbers, allow only one batch in flight, so that none overtakes a retry.
    maxInFlight: isIdempotent || acks === 0 ? maxBatchesInFlight : 1,
    ...(codec === 0 ? {} : { codec, compress: compressWith(platform, codec) }),
  }
  return { acks, isIdempotent, lingerMs: inRange('lingerMs', options.lingerMs ?? 1, 0, 60_000), partition }
}

function codecOf(name: CodecName): number {
  const codec = codecNames.indexOf(name)
  if (codec >= 0) return codec
  const known = codecNames.join(', ')
  throw new StreamBusError('UNSUPPORTED_COMPRESSION_TYPE', `compression is "${String(name)}"; expected one of ${known}`)
}

/** Throws USAGE. */
export function inRange(name: string, value: number, min: number, max: number): number {
  if (Number.isFinite(value) && value >= min && value <= max) return value
  throw new StreamBusError('USAGE', `${name} is ${value}; expected ${min} to ${max}`)
}
