/**
 * A produced batch that can't go straight to a shard of this broker.
 * Runs on: main. Touches: channels, a shard's ring.
 */
import type { Router } from '../router.js'
import type { ProducedBatch, ProduceOutcome, ProduceOwner } from '../shards/produce-target.js'
import type { Channel } from './channel.js'
import type { RoutedRequest } from './dispatcher.js'
import {
  answerOf,
  badRecordsIn,
  type Message,
  messageOf,
  MessageType,
  type OnAnswer,
  produceAnswer,
} from './message.js'

const noBytes = new Uint8Array(0)

export class RoutedProduce implements RoutedRequest {
  readonly need = 'leader'
  readonly isRead = false
  readonly waitMs = 0
  readonly partitionId: number
  readonly sizeBytes: number
  private readonly router: Router
  readonly sender: ProduceOwner
  private readonly batch: ProducedBatch

  /** `bytes` is exactly the batch, and must stay valid until the request runs. */
  constructor(router: Router, owner: ProduceOwner, batch: ProducedBatch, bytes: Uint8Array) {
    this.router = router
    this.sender = owner
    this.batch = { ...batch, bytes, start: 0 }
    this.partitionId = batch.partitionId
    this.sizeBytes = batch.length
  }

  run(channel: Channel | undefined, onAnswer: OnAnswer): (() => void) | void {
    const { batch } = this
    if (channel === undefined) return this.runHere(onAnswer)
    const request = messageOf(MessageType.produce, batch.partitionId, batch.acks, 0, batch.bytes)
    batch.bytes = noBytes
    if (batch.acks !== 0) return channel.call(request, onAnswer, this.sender)
    channel.send(0, request, this.sender)
    onAnswer(answerOf(0))
  }

  finish(answer: Message): void {
    const { subject: code, first: baseOffset, second: logStartOffset } = answer
    const { token, partitionId, acks, length, sentBytes: batchBytes = length, startedMs } = this.batch
    if (acks === 0) return
    if (code === 0) this.router.fetches.knownEnds.saw(partitionId, baseOffset + 1)
    const badRecords = code === 0 ? undefined : badRecordsIn(answer)
    const isDuplicate = code === 0 && answer.bytes.length > 0
    this.sender.produced({
      token,
      code,
      baseOffset,
      logStartOffset,
      badRecords,
      isDuplicate,
      partitionId,
      batchBytes,
      startedMs,
    })
  }

  private runHere(onAnswer: OnAnswer): void {
    const { router, batch } = this
    const produced = (outcome: ProduceOutcome): void => onAnswer(produceAnswer(outcome))
    // If the ring is full, the batch waits in its owner's queue, so that the owner's next batch can't overtake it.
    const code = router.shardFor(batch.partitionId).proxy.produce({ produced }, batch, this.sender)
    batch.bytes = noBytes
    router.flushShards()
    if (code !== 0 || batch.acks === 0) onAnswer(answerOf(code))
  }
}
