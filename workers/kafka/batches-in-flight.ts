/**
 * The record batches of one connection on their way to the shards. They pass the same checks as those of any client.
 * Runs on: Kafka worker. Touches: the shards' rings.
 */
import { errorNameOf, errorTable } from '#core/base/errors/error-table.js'
import type { Principal } from '#core/frontend/auth/principal.js'
import type { ProducedBatch, ProduceOutcome, ProduceOwner } from '#core/frontend/shards/produce-target.js'
import { errorCodeIn } from '#core/storage/log/batch-refusal.js'
import { BatchLayout } from '#core/storage/log/record-batch.js'
import { anySequenceAcks } from '#core/threads/mailbox/shard-frames.js'
import { isTransactional } from '#core/frontend/transactions/transactional-writes.js'
import type { KafkaBroker, KafkaCaller } from './api.js'
import { ProducerStarts, type ProducerStart } from './producer-starts.js'
import { codeInProduce } from './transactions/codes.js'
import type { Account } from '#core/frontend/fair/account.js'

type OnOutcome = (outcome: ProduceOutcome) => void

/** From this version of Produce on, a write adds its partition to the transaction (KIP-890). */
const firstVersionThatAdds = 12

export class BatchesInFlight implements ProduceOwner {
  sizeBytes = 0
  private readonly broker: KafkaBroker
  private readonly caller: KafkaCaller
  private readonly waiting = new Map<
    number,
    { readonly onOutcome: OnOutcome; readonly start: ProducerStart | undefined }
  >()
  private nextToken = 0
  private readonly starts = new ProducerStarts()
  private readonly nowMs: () => number

  constructor(broker: KafkaBroker, caller: KafkaCaller, nowMs = () => performance.now()) {
    this.nowMs = nowMs
    this.broker = broker
    this.caller = caller
  }

  get account(): Account {
    return this.caller.account
  }

  get principal(): Principal {
    return this.caller.principal
  }

  /** Shards answer every batch, even with acks=0: that bounds what is in flight, and shows failures. */
  send(partitionId: number, bytes: Uint8Array, onOutcome: OnOutcome, version = 0): void {
    const token = this.nextToken++
    const batch = { token, partitionId, acks: -1, bytes, start: 0, length: bytes.length, startedMs: 0 }
    // A producer that bumps its epoch for each transaction must start it with sequence 0, in Kafka too.
    const mustStartAtZero = version >= firstVersionThatAdds && isTransactional(batch)
    const start = mustStartAtZero ? undefined : this.starts.begin(partitionId, bytes, this.nowMs())
    if (start !== undefined) batch.acks = anySequenceAcks
    this.waiting.set(token, { onOutcome, start })
    this.sizeBytes += bytes.length
    const code = isTransactional(batch) ? this.confirmAndPass(batch, version) : this.pass(batch)
    if (code !== 0) this.produced({ ...batch, code, baseOffset: -1, logStartOffset: -1, batchBytes: bytes.length })
  }

  private confirmAndPass(batch: ProducedBatch, version: number): number {
    const addsPartitions = version >= firstVersionThatAdds
    const writer = { caller: this.caller, owner: this, addsPartitions, send: (one: ProducedBatch) => this.pass(one) }
    return this.broker.services.transactionalWrites.produce(writer, batch)
  }

  private pass(batch: ProducedBatch): number {
    const { packed, context } = this.broker.services
    const { proxy } = context.router.shardFor(batch.partitionId)
    return packed.concerns(this, batch) ? packed.produce(proxy, this, batch) : proxy.produce(this, batch)
  }

  produced(outcome: ProduceOutcome): void {
    const { onOutcome, start } = this.waiting.get(outcome.token)!
    if (start !== undefined && isRetried(outcome.code)) this.starts.awaitRetry(start, this.nowMs())
    else if (start !== undefined) this.starts.end(start)
    this.waiting.delete(outcome.token)
    this.sizeBytes -= outcome.batchBytes
    onOutcome(outcome)
  }

  /** Call it when a producer's first batch is refused before it reaches a shard. */
  startFailed(): void {
    this.starts.awaitFirstBatch(this.nowMs())
  }
}

function isRetried(answer: number): boolean {
  return answer !== 0 && errorTable[errorNameOf(codeInProduce(errorCodeIn(answer), firstVersionThatAdds))].retriable
}

export function isFirstOfProducer(batch: Uint8Array): boolean {
  const at = BatchLayout.baseSequenceAt
  return batch[at + 3] === 0 && batch[at + 2] === 0 && batch[at + 1] === 0 && batch[at] === 0
}
