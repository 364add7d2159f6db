/**
 * The proxy for transaction coordinators. The caller has checked the client's rights.
 * Runs on: front-end threads. Touches: the rings through the group proxy, metadata when it creates their topic.
 *
 * A transactional id maps to a partition by its hash, as in Kafka. Its producer ids modulo the partition count give
 * that partition's number, so a batch alone identifies the coordinator that must confirm it.
 */
import { Grant } from '#core/coordinators/common/grant.js'
import { groupPartitionOf } from '#core/coordinators/common/group-partition.js'
import { decode, encode } from '#core/coordinators/common/shapes.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { CoordinatorCaller } from '../groups/group-proxy.js'
import type { BaseOperationContext } from '../front-end-services.js'
import { InternalTopics } from '../requests/internal-topics.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import {
  type Answered,
  type Asked,
  type MessageName,
  newUnlessOvertaken,
  transactionMessages,
} from '#core/coordinators/transaction/messages.js'
import { checkTransactionalId, refusals } from '#core/coordinators/transaction/refusals.js'
import type { ProducerEpoch } from '#core/coordinators/transaction/transaction.js'

export const transactionTopic = '__transaction_state'
/** Node.js reports the end of a connection a few turns after its last bytes, even if both have long arrived. */
const turnsToSeeClose = 8

/** Sends an encoded message to the coordinator of a partition. */
export type SendToCoordinator = (
  caller: CoordinatorCaller,
  partitionId: number,
  api: number,
  body: Uint8Array,
) => Promise<Uint8Array>

interface Groups {
  send: SendToCoordinator
  stateTopic(): Promise<TopicImage>
}

export class TransactionProxy {
  /** For the one message that may concern another broker, on a front end that doesn't forward. */
  relay: SendToCoordinator | undefined
  private readonly context: BaseOperationContext
  private readonly groups: Groups
  private readonly topics: InternalTopics
  private lastAllocation: Promise<unknown> = Promise.resolve()

  constructor(context: BaseOperationContext, groups: Groups) {
    this.context = context
    this.groups = groups
    this.topics = new InternalTopics(context.cluster)
  }

  /** Undefined if no transactional id was ever used. */
  get topic(): TopicImage | undefined {
    return this.topics.find(transactionTopic)
  }

  /** Returns the state topic, and creates it on first use. Rejects with COORDINATOR_NOT_AVAILABLE. */
  async stateTopic(): Promise<TopicImage> {
    return this.topics.ensure(transactionTopic).catch((error: unknown) => {
      const { message } = StreamBusError.from(error)
      throw new StreamBusError('COORDINATOR_NOT_AVAILABLE', `transactions have no place for their state: ${message}`)
    })
  }

  init(caller: CoordinatorCaller, asked: Omit<Asked<'init'>, 'spareProducerId'>): Promise<ProducerEpoch> {
    let producer: ProducerEpoch | undefined = asked.producerId < 0 ? undefined : asked
    return this.withSpareId(asked.id, async (partitionId, spareProducerId) => {
      producer ??= await this.newProducer(caller, partitionId, asked.id)
      return this.ask(caller, partitionId, 'init', { ...asked, ...producer, spareProducerId })
    })
  }

  /**
   * A client that leaves a stalled broker starts its producer through another, and the abandoned request must not fence
   * that producer. So a request replaces only a producer that had started while its client was still connected.
   */
  private async newProducer(caller: CoordinatorCaller, partitionId: number, id: string): Promise<ProducerEpoch> {
    const filter = { id, producerId: -1, visible: Grant.all, onlyUnfinished: false }
    const { transactions } = await this.ask(caller, partitionId, 'describe', filter)
    for (let turn = 0; turn < turnsToSeeClose; turn++)
      await new Promise<void>((resolve) => this.context.loop.nextTurn(resolve))
    if (caller.isClosed) throw new StreamBusError('NETWORK_EXCEPTION', 'the client left before its producer started')
    return { producerId: newUnlessOvertaken, epoch: transactions[0]?.epoch ?? -1 }
  }

  end(caller: CoordinatorCaller, asked: Omit<Asked<'end'>, 'spareProducerId'>): Promise<ProducerEpoch> {
    return this.withSpareId(asked.id, (partitionId, spareProducerId) =>
      this.ask(caller, partitionId, 'end', { ...asked, spareProducerId }),
    )
  }

  /** Resolves with the transaction's serial. */
  async join(caller: CoordinatorCaller, asked: Asked<'join'>): Promise<number> {
    const partitionId = this.partitionOfProducer(asked.producerId)
    return (await this.ask(caller, partitionId, 'join', asked, this.relay)).serial
  }

  /** Adds the group's partition of __consumer_offsets to the transaction, or confirms that it was added. */
  async joinGroup(caller: CoordinatorCaller, producer: ProducerEpoch, group: string, mayAdd: boolean) {
    const { partitions } = await this.groups.stateTopic()
    const { partitionId } = partitions[groupPartitionOf(group, partitions.length)]!
    const { producerId, epoch } = producer
    return { partitionId, serial: await this.join(caller, { producerId, epoch, partitionIds: [partitionId], mayAdd }) }
  }

  partitionOfId({ partitions }: TopicImage, id: string): number {
    return partitions[groupPartitionOf(id, partitions.length)]!.partitionId
  }

  /** Throws if it can't be a transactional producer's id. */
  partitionOfProducer(producerId: number): number {
    const partitions = this.topic?.partitions
    const isId = Number.isSafeInteger(producerId) && producerId >= 0
    if (isId && partitions !== undefined) return partitions[producerId % partitions.length]!.partitionId
    if (!isId || this.context.cluster.leaders === undefined) throw refusals.unknownProducer(producerId)
    throw new StreamBusError('COORDINATOR_NOT_AVAILABLE', 'this broker knows of no transactions yet')
  }

  async ask<Name extends MessageName>(
    caller: CoordinatorCaller,
    partitionId: number,
    name: Name,
    asked: Asked<Name>,
    send: SendToCoordinator = (...args) => this.groups.send(...args),
  ): Promise<Answered<Name>> {
    const { api, request, response } = transactionMessages[name]
    const answer = send(caller, partitionId, api, encode(request, asked))
    this.context.router.flushShards()
    return decode(response, await answer)
  }

  private async withSpareId(
    id: string,
    ask: (partitionId: number, spareProducerId: number) => Promise<ProducerEpoch | null>,
  ): Promise<ProducerEpoch> {
    checkTransactionalId(id)
    const topic = await this.stateTopic()
    const partitionId = this.partitionOfId(topic, id)
    const { length } = topic.partitions
    return (
      (await ask(partitionId, -1)) ??
      (await ask(partitionId, await this.allocate(groupPartitionOf(id, length), length)))!
    )
  }

  /** Allocations run one at a time, because interleaved callers could each get the wrong remainder forever. */
  private allocate(remainder: number, divisor: number): Promise<number> {
    const allocation = this.lastAllocation.then(async () => {
      for (;;) {
        const producerId = await this.context.cluster.nextProducerId()
        if (producerId % divisor === remainder) return producerId
      }
    })
    this.lastAllocation = allocation.catch(() => undefined)
    return allocation
  }
}
