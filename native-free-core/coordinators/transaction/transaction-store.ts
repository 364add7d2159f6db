/**
 * A coordinator's transactional ids: finds them by id or by producer, loads them from the log, writes them to it, and
 * accounts for their memory.
 * Runs on: shard workers. Touches: the budget that the shard's coordinators of transactions share.
 */
import { assert } from '#core/base/errors/assert.js'
import type { MachineRecord, WalkedSlice } from '../common/machine.js'
import { type IdleId, IdleIds } from './idle-ids.js'
import { refusals } from './refusals.js'
import { Transaction } from './transaction.js'
import type { TransactionBudget } from './transaction-budget.js'

/** What was true of a transaction when it was last filed. */
interface Filed extends IdleId {
  readonly producerId: number
  readonly isIdle: boolean
  /** Rises in the order of `byId`. */
  readonly number: number
}

/** The heap that one call frees. It exceeds that of the longest id, and its records fit into the smallest batch. */
const expiredBytesPerCall = 128 * 1024

export class TransactionStore {
  private readonly budget: TransactionBudget
  private readonly byId = new Map<string, Filed>()
  private readonly byProducer = new Map<number, Transaction>()
  private readonly idle = new IdleIds()
  private records: MachineRecord[] = []
  private lastNumber = 0

  constructor(budget: TransactionBudget) {
    this.budget = budget
    budget.countCoordinator(1)
  }

  get(id: string): Transaction | undefined {
    return this.byId.get(id)?.transaction
  }

  ofProducer(producerId: number): Transaction | undefined {
    return this.byProducer.get(producerId)
  }

  *all(): Generator<Transaction> {
    for (const { transaction } of this.byId.values()) yield transaction
  }

  /** Continues a listing after the id with this number. */
  *after(number: number): Generator<Pick<Filed, 'transaction' | 'number'>> {
    for (const filed of this.byId.values()) if (filed.number > number) yield filed
  }

  /** Throws TOO_MANY_PRODUCERS. */
  requireSpace(principal: string): void {
    const { unfinished } = this.budget
    if (unfinished.isFullFor(principal)) throw refusals.budgetExceeded(unfinished.size)
  }

  /** Call it after each change. */
  save(transaction: Transaction): void {
    this.file(transaction)
    this.records.push(transaction.record)
  }

  takeRecords(): readonly MachineRecord[] {
    const { records } = this
    this.records = []
    return records
  }

  load(key: Uint8Array, value: Uint8Array | null): void {
    const id = Transaction.idIn(key)
    if (value === null) this.delete(id)
    else this.file(Transaction.parse(id, value))
  }

  /** A checkpoint doesn't store the ids in the order of their last use. */
  finishLoading(): void {
    for (const transaction of [...this.all()].sort((one, other) => one.changedMs - other.changedMs)) {
      this.file(transaction)
    }
  }

  /** Deletes some ids that have been idle since `sinceMs` or longer. Returns true if there may be more. */
  expire(sinceMs: number): boolean {
    let freedBytes = 0
    for (const transaction of this.all()) {
      if (transaction.isUnfinished || transaction.changedMs > sinceMs) continue
      freedBytes += this.expireOne(transaction)
      if (freedBytes >= expiredBytesPerCall) return true
    }
    return false
  }

  /** Expires idle ids early if they have used up their budget. */
  makeSpaceForId(): void {
    const { idle, budget } = this
    let freedBytes = 0
    while (idle.heapBytes >= budget.idleBytesPerCoordinator && freedBytes < expiredBytesPerCall) {
      freedBytes += this.expireOne(idle.next())
    }
    if (freedBytes > 0) budget.reportEarlyExpiry()
  }

  private expireOne(transaction: Transaction): number {
    // Without its markers, its partitions would hold back committed reads for ever.
    assert(!transaction.isUnfinished, 'an unfinished transaction expires')
    this.delete(transaction.id)
    this.records.push({ key: transaction.key, value: null })
    return transaction.heapBytes
  }

  walk(cursor: unknown, budgetBytes: number): WalkedSlice {
    const live = (cursor as Generator<Transaction> | undefined) ?? this.all()
    const records: MachineRecord[] = []
    for (let sizeBytes = 0; sizeBytes < budgetBytes;) {
      const next = live.next()
      if (next.done === true) return { records, cursor: undefined }
      const { record } = next.value
      sizeBytes += record.key.length + record.value!.length
      records.push(record)
    }
    return { records, cursor: live }
  }

  /** Releases the budget. */
  close(): void {
    for (const id of this.byId.keys()) this.delete(id)
    this.budget.countCoordinator(-1)
  }

  private file(transaction: Transaction): void {
    const { id, principal, heapBytes, producer, serial, isUnfinished } = transaction
    const { producerId } = producer
    const number = this.byId.get(id)?.number ?? ++this.lastNumber
    this.unfile(id)
    const filed = { transaction, producerId, principal, serial, heapBytes, isIdle: !isUnfinished, number }
    this.byId.set(id, filed)
    this.byProducer.set(producer.producerId, transaction)
    if (filed.isIdle) this.idle.add(filed)
    else this.budget.unfinished.take(principal, heapBytes)
  }

  private delete(id: string): void {
    this.unfile(id)
    this.byId.delete(id)
  }

  private unfile(id: string): void {
    const filed = this.byId.get(id)
    if (filed === undefined) return
    this.byProducer.delete(filed.producerId)
    if (filed.isIdle) this.idle.delete(filed)
    else this.budget.unfinished.take(filed.principal, -filed.heapBytes)
  }
}
