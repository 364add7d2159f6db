/**
 * The record batches of one connection on their way to the shards. They pass the same checks as those of any client.
 * Runs on: Kafka worker. Touches: the shards' rings.
 */
import { errorNameOf, errorTable } from '#core/base/errors/error-table.js'
import type { Principal } from '#core/frontend/auth/principal.js'
import type { ProducedBatch } from '#core/frontend/shards/produce-target.js'
import { errorCodeIn } from '#core/storage/log/batch-refusal.js'
import { BatchLayout } from '#core/storage/log/record-batch.js'
import { isTransactional } from '#core/frontend/transactions/transactional-writes.js'
import type { RefusedStart } from '../shared/kafka-lane/loan-rest.js'
import type { ProducerStart } from '../shared/kafka-lane/producer-starts.js'
import { SentBatches } from '../shared/kafka-lane/sent-batches.js'
import type { KafkaBroker, KafkaCaller } from './api.js'
import { codeInProduce } from './transactions/codes.js'
import type { Account } from '#core/frontend/fair/account.js'

/** From this version of Produce on, a write adds its partition to the transaction (KIP-890). */
const firstVersionThatAdds = 12

export class BatchesInFlight extends SentBatches {
  private readonly broker: KafkaBroker
  private readonly caller: KafkaCaller
  private readonly nowMs: () => number

  constructor(broker: KafkaBroker, caller: KafkaCaller, nowMs = () => performance.now()) {
    super()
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

  /** Whether a later batch may have to follow an earlier one. Only this thread would know. */
  get restrictsStarts(): boolean {
    return this.starts.restricts(this.nowMs())
  }

  protected beginStart(batch: ProducedBatch, version: number): ProducerStart | undefined {
    // A producer that bumps its epoch for each transaction must start it with sequence 0, in Kafka too.
    const mustStartAtZero = version >= firstVersionThatAdds && isTransactional(batch)
    return mustStartAtZero ? undefined : this.starts.begin(batch, this.nowMs())
  }

  protected pass(batch: ProducedBatch, version: number): number {
    return isTransactional(batch) ? this.confirmAndPass(batch, version) : this.passConfirmed(batch)
  }

  private confirmAndPass(batch: ProducedBatch, version: number): number {
    const addsPartitions = version >= firstVersionThatAdds
    const send = (one: ProducedBatch): number => this.passConfirmed(one)
    const writer = { caller: this.caller, owner: this, addsPartitions, send }
    return this.broker.services.transactionalWrites.produce(writer, batch)
  }

  private passConfirmed(batch: ProducedBatch): number {
    const { packed, context } = this.broker.services
    const { proxy } = context.router.shardFor(batch.partitionId)
    return packed.concerns(this, batch) ? packed.produce(proxy, this, batch) : proxy.produce(this, batch)
  }

  protected startRefused(start: ProducerStart, code: number): void {
    const { retriable } = errorTable[errorNameOf(codeInProduce(errorCodeIn(code), firstVersionThatAdds))]
    if (retriable) this.starts.awaitRetry(start, this.nowMs())
    else this.starts.end(start)
  }

  /** Call it for a batch that was refused while a shard had the socket. */
  adopt({ start, code }: RefusedStart): void {
    this.starts.add(start)
    this.startRefused(start, code)
  }

  /** Call it when a producer's first batch is refused before it reaches a shard. */
  startFailed(): void {
    this.starts.awaitFirstBatch(this.nowMs())
  }
}

export function isFirstOfProducer(batch: Uint8Array): boolean {
  const at = BatchLayout.baseSequenceAt
  return batch[at + 3] === 0 && batch[at + 2] === 0 && batch[at + 1] === 0 && batch[at] === 0
}
