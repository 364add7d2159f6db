/**
 * Transactional batches on their way to a shard. Each waits until its coordinator has confirmed that the partition is
 * part of the open transaction (KIP-890). Otherwise it could begin one that nobody would ever end.
 * Runs on: front-end threads. Touches: the batch's leader epoch, which no CRC covers and the shard overwrites.
 *
 * That field carries the transaction's serial to the shard, which refuses the batch if it already has that
 * transaction's marker.
 */
import { copyOfBytes } from '#core/base/bytes/copy-bytes.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { CoordinatorCaller } from '../groups/group-proxy.js'
import type { BaseOperationContext } from '../front-end-services.js'
import type { ProducedBatch, ProduceOwner } from '../shards/produce-target.js'
import { mayWait, waitingOverheadBytes } from '../shards/waiting-budget.js'
import { refusalCode } from '#core/storage/log/batch-refusal.js'
import { BatchAttribute, batchHeaderBytes, BatchLayout } from '#core/storage/log/record-batch.js'
import type { TransactionProxy } from './transaction-proxy.js'

export interface TransactionalWriter {
  readonly caller: CoordinatorCaller
  readonly owner: ProduceOwner
  /** Its producer uses each epoch for one transaction, and a write adds its partition. Older clients add first. */
  readonly addsPartitions: boolean
  /** Passes a confirmed batch on. Returns the same codes as `ShardProxy.produce`. */
  send(batch: ProducedBatch): number
}

interface Waiting {
  readonly writer: TransactionalWriter
  readonly batch: ProducedBatch
  readonly epoch: number
}

/** The batches of one producer, in their order. */
interface ProducerQueue {
  readonly producerId: number
  readonly waiting: Waiting[]
  sizeBytes: number
  /** What the coordinator has confirmed for an epoch. */
  confirmed?: { readonly epoch: number; readonly serial: number; readonly partitionIds: Set<number>; untilMs: number }
}

/** Far shorter than the time for which a partition remembers a marker. */
const confirmedMs = 10_000

export function isTransactional({ bytes, start, length }: ProducedBatch): boolean {
  return (
    length >= batchHeaderBytes && (bytes[start + BatchLayout.attributesAt + 1]! & BatchAttribute.transactional) !== 0
  )
}

function headerOf({ bytes, start }: ProducedBatch): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset + start, batchHeaderBytes)
}

export class TransactionalWrites {
  private readonly context: BaseOperationContext
  private readonly proxy: Pick<TransactionProxy, 'join'>
  /** By producer id and principal. */
  private readonly queues = new Map<string, ProducerQueue>()
  private sweepAt = 0

  constructor(context: BaseOperationContext, proxy: Pick<TransactionProxy, 'join'>) {
    this.context = context
    this.proxy = proxy
  }

  /** Like `ShardProxy.produce`, for a batch that `isTransactional`. */
  produce(writer: TransactionalWriter, batch: ProducedBatch): number {
    const header = headerOf(batch)
    const producerId = Number(header.getBigInt64(BatchLayout.producerIdAt))
    const epoch = header.getInt16(BatchLayout.producerEpochAt)
    if (producerId < 0) return refusalCode('transactional')
    if (batch.acks === 0) return errorTable.INVALID_REQUIRED_ACKS.code
    const queue = this.lineOf(producerId, writer.caller.principal.name)
    const serial = queue.waiting.length === 0 ? this.knownSerial(queue, { writer, batch, epoch }) : -1
    if (serial >= 0) return send(writer, batch, serial)
    const { waitingBudget } = this.context.router
    const cost = batch.length + waitingOverheadBytes
    if (!mayWait(waitingBudget, queue.sizeBytes, cost)) return errorTable.THROTTLING_QUOTA_EXCEEDED.code
    waitingBudget.usedBytes += cost
    queue.sizeBytes += cost
    const bytes = copyOfBytes(batch.bytes.subarray(batch.start, batch.start + batch.length))
    if (queue.waiting.push({ writer, epoch, batch: { ...batch, bytes, start: 0 } }) === 1) void this.work(queue)
    return 0
  }

  private lineOf(producerId: number, principal: string): ProducerQueue {
    const key = `${producerId} ${principal}`
    const known = this.queues.get(key)
    if (known !== undefined) return known
    if (this.queues.size >= this.sweepAt) this.sweep()
    const queue = { producerId, waiting: [], sizeBytes: 0 }
    this.queues.set(key, queue)
    return queue
  }

  private sweep(): void {
    const nowMs = this.context.loop.nowMs()
    for (const [key, { waiting, confirmed }] of this.queues) {
      if (waiting.length === 0 && (confirmed?.untilMs ?? nowMs) <= nowMs) this.queues.delete(key)
    }
    this.sweepAt = 2 * this.queues.size + 256
  }

  /** Returns -1 if the coordinator has to be asked. */
  private knownSerial({ confirmed }: ProducerQueue, { writer, batch, epoch }: Waiting): number {
    const isKnown = writer.addsPartitions && confirmed?.epoch === epoch && confirmed.partitionIds.has(batch.partitionId)
    return isKnown && this.context.loop.nowMs() < confirmed.untilMs ? confirmed.serial : -1
  }

  /** Sends one query at a time, which covers all batches that have arrived meanwhile. */
  private async work(queue: ProducerQueue): Promise<void> {
    const { router } = this.context
    // Let the other batches of the same request queue up first.
    await Promise.resolve()
    while (queue.waiting.length > 0) {
      const [first] = queue.waiting as [Waiting]
      const isAlike = ({ epoch, writer }: Waiting): boolean =>
        epoch === first.epoch && writer.addsPartitions === first.writer.addsPartitions
      const unlike = queue.waiting.findIndex((one) => !isAlike(one))
      const round = queue.waiting.slice(0, unlike < 0 ? undefined : unlike)
      const { serial, code } = await this.confirm(queue, round).then(
        (confirmed) => ({ serial: confirmed, code: 0 }),
        (error: unknown) => ({ serial: -1, code: StreamBusError.from(error).code }),
      )
      for (const { writer, batch } of round) {
        queue.sizeBytes -= batch.length + waitingOverheadBytes
        router.waitingBudget.usedBytes -= batch.length + waitingOverheadBytes
        const refusal = code === 0 ? send(writer, batch, serial) : code
        if (refusal === 0) continue
        writer.owner.produced({ ...batch, code: refusal, baseOffset: -1, logStartOffset: -1, batchBytes: batch.length })
      }
      queue.waiting.splice(0, round.length)
      router.flushShards()
    }
  }

  private async confirm(queue: ProducerQueue, round: readonly Waiting[]): Promise<number> {
    const [{ epoch, writer }] = round as [Waiting]
    const partitionIds = [
      ...new Set(round.filter((one) => this.knownSerial(queue, one) < 0).map(({ batch }) => batch.partitionId)),
    ]
    if (partitionIds.length === 0) return queue.confirmed!.serial
    const untilMs = this.context.loop.nowMs() + confirmedMs
    const mayAdd = writer.addsPartitions
    const serial = await this.proxy.join(writer.caller, { producerId: queue.producerId, epoch, partitionIds, mayAdd })
    const { confirmed } = queue
    if (confirmed?.epoch === epoch && confirmed.serial === serial) {
      confirmed.untilMs = untilMs
      for (const partitionId of partitionIds) confirmed.partitionIds.add(partitionId)
      return serial
    }
    // Batches that relied on the earlier answer belong to a transaction that has ended, and may not be in this one.
    const isOutdated = round.some(({ batch }) => !partitionIds.includes(batch.partitionId))
    queue.confirmed = { epoch, serial, partitionIds: new Set(partitionIds), untilMs }
    return isOutdated ? this.confirm(queue, round) : serial
  }
}

function send(writer: TransactionalWriter, batch: ProducedBatch, serial: number): number {
  headerOf(batch).setInt32(BatchLayout.leaderEpochAt, serial)
  return writer.send(batch)
}
