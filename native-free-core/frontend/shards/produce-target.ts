/**
 * A produced batch, where it goes, and the answer that its owner gets.
 * Runs on: front-end threads. Touches: nothing.
 */
import { BatchLayout, batchHeaderBytes } from '#core/storage/log/record-batch.js'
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
  /** The length that its owner sent, if the batch has got another codec since. The outcome reports this one. */
  sentBytes?: number
  /** When the request came. */
  startedMs: number
  /** Set for a compressed batch while tracing is on. */
  sampled?: SampledRecords | undefined
}

/** Returns the count from the batch's header, which the shard has not checked yet. */
export function recordsIn({ bytes, start, length }: Pick<ProducedBatch, 'bytes' | 'start' | 'length'>): number {
  if (length < batchHeaderBytes) return 0
  const at = start + BatchLayout.recordCountAt
  const count = (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
  return Math.max(0, count)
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
  /** Set if the front end has refused the batch for its schemas. */
  error?: StreamBusError | undefined
  /** After another refusal, the indexes of the records that break the rule, if they are known. */
  badRecords?: readonly number[] | undefined
  logStartOffset: number
  /** The time that the broker gave the records, or -1 if they keep their producer's. Only a local shard reports it. */
  appendMs?: number
  /** True if an earlier request had stored the batch. Another broker reports it from release 0.27 on. */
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
