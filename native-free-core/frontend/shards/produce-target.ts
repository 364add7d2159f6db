/**
 * A produced batch, where it goes, and the answer that its owner gets.
 * Runs on: front-end threads. Touches: nothing.
 */
import type { SampledRecords } from '../tracing/sampled-records.js'
import type { Sender } from './sender.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'

/** A record batch on its way to a shard: bytes[start, start + length). */
export interface ProducedBatch {
  /** The owner's id for the request. */
  token: number
  partitionId: number
  acks: number
  bytes: Uint8Array
  start: number
  length: number
  /** When the request came. */
  startedMs: number
  /** Set for a compressed batch while tracing is on. */
  sampled?: SampledRecords | undefined
}

/**
 * The outcome of a produced batch. One object is reused for all of a shard's answers, so it is valid only during the
 * call.
 */
export interface ProduceOutcome {
  token: number
  /** 0 if the batch was appended. */
  code: number
  /** After an error, this holds the error's detail number, or -1. */
  baseOffset: number
  /** Set if the front end has refused the batch for its schemas. `baseOffset` is then the record's index, or -1. */
  error?: StreamBusError | undefined
  logStartOffset: number
  /** The time that the broker gave the records, or -1 if they keep their producer's. Only a local shard reports it. */
  appendMs?: number
  /** True if an earlier request had stored the batch. Only a local shard reports it. */
  isDuplicate?: boolean
  partitionId: number
  batchBytes: number
  startedMs: number
}

/** Gets the answers of its produce requests. */
export interface ProduceOwner extends Sender {
  produced(outcome: ProduceOutcome): void
}

/** A shard, or the route to a partition's leader. */
export interface ProduceTarget {
  readonly largestBatchBytes: number
  /** Copies the batch. Returns 0, or the error's code. With acks 0 the owner gets no answer. */
  produce(owner: ProduceOwner, batch: ProducedBatch): number
}
