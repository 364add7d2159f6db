/**
 * The record batches of one Kafka connection that wait for their outcomes, and who gets each.
 * Runs on: Kafka worker, shards. Touches: nothing; a subclass passes the batches on.
 */
import { assert } from '#core/base/errors/assert.js'
import type { Account } from '#core/frontend/fair/account.js'
import type { ProducedBatch, ProduceOutcome, ProduceOwner } from '#core/frontend/shards/produce-target.js'
import { anySequenceAcks } from '#core/threads/mailbox/shard-frames.js'
import { type ProducerStart, ProducerStarts } from './producer-starts.js'

export interface OutcomeReceiver {
  /** The version of its Produce request. */
  readonly version: number
  /** The outcome is valid only during the call. */
  receive(index: number, outcome: ProduceOutcome): void
}

interface Slot {
  receiver: OutcomeReceiver | undefined
  index: number
  start: ProducerStart | undefined
}

/** An idle connection keeps no more slots than this. */
const keptSlots = 256

export abstract class SentBatches implements ProduceOwner {
  sizeBytes = 0
  abstract readonly account: Account
  protected readonly starts = new ProducerStarts()
  /** By token. */
  private readonly slots: Slot[] = []
  private readonly freeTokens: number[] = []

  /** See ProduceTarget. */
  protected abstract pass(batch: ProducedBatch, version: number): number

  /** See ProducerStarts.begin. */
  protected abstract beginStart(batch: ProducedBatch, version: number): ProducerStart | undefined

  protected abstract startRefused(start: ProducerStart, code: number): void

  get count(): number {
    return this.slots.length - this.freeTokens.length
  }

  /**
   * Sets the batch's token and acks. Shards answer every batch, even with acks=0: that bounds what is in flight, and
   * shows failures.
   */
  send(batch: ProducedBatch, receiver: OutcomeReceiver, index: number): void {
    const { partitionId, length: batchBytes, startedMs } = batch
    const token = this.freeTokens.pop() ?? this.slots.push({ receiver, index, start: undefined }) - 1
    const slot = this.slots[token]!
    slot.receiver = receiver
    slot.index = index
    slot.start = this.beginStart(batch, receiver.version)
    batch.token = token
    batch.acks = slot.start === undefined ? -1 : anySequenceAcks
    this.sizeBytes += batchBytes
    const code = this.pass(batch, receiver.version)
    if (code !== 0)
      this.produced({ token, code, baseOffset: -1, logStartOffset: -1, partitionId, batchBytes, startedMs })
  }

  produced(outcome: ProduceOutcome): void {
    const slot = this.slots[outcome.token]!
    const { receiver, index, start } = slot
    assert(receiver !== undefined, 'a batch gets two outcomes')
    slot.receiver = slot.start = undefined
    this.freeTokens.push(outcome.token)
    if (this.slots.length > keptSlots && this.count === 0) this.slots.length = this.freeTokens.length = 0
    if (start !== undefined && outcome.code === 0) this.starts.end(start)
    else if (start !== undefined) this.startRefused(start, outcome.code)
    this.sizeBytes -= outcome.batchBytes
    receiver.receive(index, outcome)
  }
}
