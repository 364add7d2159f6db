/**
 * Decides which batches of a connection may have any sequence if their partition doesn't know their producer.
 * Runs on: Kafka worker, shards. Touches: nothing.
 *
 * Kafka accepts every such batch. But if one of several in-flight batches fails with a transient error, the next would
 * be stored ahead of it. So only a producer's oldest outstanding batch may start at any sequence.
 */
import type { ProducedBatch } from '#core/frontend/shards/produce-target.js'
import { batchHeaderBytes, BatchLayout } from '#core/storage/log/record-batch.js'

export interface ProducerStart {
  readonly partitionId: number
  readonly producerId: number
  readonly epoch: number
  readonly sequence: number
  /** Until this time, later batches must follow this one. */
  untilMs: number
}

/** Longer than batches that were sent together take to arrive. */
const refusedMs = 5000

export class ProducerStarts {
  /** By partition id. */
  private readonly starts = new Map<number, ProducerStart>()
  private closedUntilMs = 0
  private nextSweepMs = 0

  /**
   * Returns undefined if the batch has no producer id, or must follow another batch. Otherwise the caller must report
   * its outcome.
   */
  begin({ partitionId, bytes, start: at, length }: ProducedBatch, nowMs: number): ProducerStart | undefined {
    if (length < batchHeaderBytes || nowMs < this.closedUntilMs) return undefined
    const highId = int32At(bytes, at + BatchLayout.producerIdAt)
    // The shard refuses ids beyond 2^53 - 1.
    if (highId < 0 || highId >= 0x20_0000) return undefined
    const producerId = highId * 2 ** 32 + (int32At(bytes, at + BatchLayout.producerIdAt + 4) >>> 0)
    const epoch = int32At(bytes, at + BatchLayout.producerEpochAt) >> 16
    const sequence = int32At(bytes, at + BatchLayout.baseSequenceAt)
    const before = this.starts.get(partitionId)
    const isBehind = before?.producerId === producerId && before.epoch === epoch && before.sequence < sequence
    if (isBehind && nowMs < before.untilMs) return undefined
    const start = { partitionId, producerId, epoch, sequence, untilMs: Number.POSITIVE_INFINITY }
    this.add(start)
    return start
  }

  add(start: ProducerStart): void {
    this.starts.set(start.partitionId, start)
  }

  /** Whether `begin` could answer otherwise than that of a new instance. */
  restricts(nowMs: number): boolean {
    return nowMs < this.closedUntilMs || [...this.starts.values()].some(({ untilMs }) => nowMs < untilMs)
  }

  /** Call it when the batch is stored, or permanently refused. */
  end(start: ProducerStart): void {
    if (this.starts.get(start.partitionId) === start) this.starts.delete(start.partitionId)
  }

  /** Call it when the producer will send the batch again. */
  awaitRetry(start: ProducerStart, nowMs: number): void {
    start.untilMs = nowMs + refusedMs
    if (nowMs < this.nextSweepMs) return
    this.nextSweepMs = start.untilMs
    for (const one of this.starts.values()) if (one.untilMs <= nowMs) this.end(one)
  }

  /**
   * Call it when a producer's very first batch went to an unknown partition, which may exist by the time of its second.
   */
  awaitFirstBatch(nowMs: number): void {
    this.closedUntilMs = nowMs + refusedMs
  }
}

function int32At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
}
