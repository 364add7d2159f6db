/**
 * One transactional id: its producer, its last transaction, and the record that stores both.
 * Runs on: shard workers. Touches: itself.
 *
 *   idle, committed, aborted --join--> open --decide--> committing, aborting --all markers--> committed, aborted
 *
 *   key: type i16 = 1000 | id        value: version i16 = 0 | the fields of `stored`
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { MachineRecord } from '../common/machine.js'
import { choice, encode, i16, i32, i64, list, struct, text, type ValueOf } from '../common/shapes.js'
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { nextSerial } from '#core/storage/transactions/marker.js'
import { type PendingMarkers, type TransactionDescription, transactionStates } from './messages.js'

export interface ProducerEpoch {
  readonly producerId: number
  readonly epoch: number
}

export const nobody: ProducerEpoch = { producerId: -1, epoch: -1 }
/** Only markers have this epoch. The next producer gets a new id. */
export const lastEpoch = 0x7fff

const producerEpoch = struct({ producerId: i64, epoch: i32 })
const stored = struct({
  principal: text,
  producer: producerEpoch,
  /** The same producer's id and epoch before the epoch was raised. The producer may have missed that change. */
  previous: producerEpoch,
  /** The producer id and epoch in the last transaction's markers. */
  marker: producerEpoch,
  timeoutMs: i32,
  state: choice(transactionStates),
  serial: i32,
  /** Why the broker aborted the last transaction. Empty if it didn't. */
  abortReason: text,
  startedMs: i64,
  changedMs: i64,
  partitionIds: list(i32),
})
type Stored = ValueOf<typeof stored>

/** Far from the types of Kafka's own records. */
const keyType = 1000
const version = 0
const keyShape = struct({ type: i16, id: text })
const valueShape = struct({ version: i16, fields: stored })

export function isSame(one: ProducerEpoch, other: ProducerEpoch): boolean {
  return one.producerId === other.producerId && one.epoch === other.epoch
}

export class Transaction {
  readonly id: string
  principal = ''
  producer = nobody
  previous = nobody
  /** The current producer started at this epoch or earlier. It isn't stored. */
  startEpoch = 0
  timeoutMs = 0
  state: Stored['state'] = 'idle'
  serial = 0
  abortReason = ''
  startedMs = -1
  changedMs = 0
  partitionIds = new Set<number>()
  private marker = nobody

  constructor(id: string) {
    this.id = id
  }

  get isEnding(): boolean {
    return this.state === 'committing' || this.state === 'aborting'
  }

  get isUnfinished(): boolean {
    return this.state === 'open' || this.isEnding
  }

  get isCommit(): boolean {
    return this.state === 'committing' || this.state === 'committed'
  }

  get isAbort(): boolean {
    return this.state === 'aborting' || this.state === 'aborted'
  }

  get heapBytes(): number {
    return 700 + 2 * this.id.length + 40 * this.partitionIds.size
  }

  isCurrent(requester: ProducerEpoch): boolean {
    return isSame(requester, this.producer) && requester.epoch < lastEpoch
  }

  isPrevious(requester: ProducerEpoch): boolean {
    return requester.producerId >= 0 && isSame(requester, this.previous)
  }

  /** Also true for a producer id that the coordinator has since replaced. */
  hasUsed(producerId: number): boolean {
    return this.producer.producerId === producerId || (this.isEnding && this.marker.producerId === producerId)
  }

  begin(nowMs: number): void {
    // A partition tells a producer's transactions apart by their markers.
    assert(!this.isUnfinished, 'a transaction begins before the last one is over')
    this.state = 'open'
    this.serial = nextSerial(this.serial)
    this.previous = nobody
    this.abortReason = ''
    this.startedMs = nowMs
  }

  raiseEpoch(): void {
    this.previous = this.producer
    this.producer = { producerId: this.producer.producerId, epoch: Math.min(lastEpoch, this.producer.epoch + 1) }
  }

  /** The markers get the present epoch. Without partitions, the transaction is over at once. */
  decide(isCommit: boolean): void {
    // Some partitions may already have the markers of the first decision.
    assert(!this.isEnding, 'a transaction is decided twice')
    this.state = isCommit ? 'committing' : 'aborting'
    this.marker = this.producer
    this.marked([])
  }

  marked(partitionIds: readonly number[]): void {
    for (const partitionId of partitionIds) this.partitionIds.delete(partitionId)
    if (this.partitionIds.size === 0) this.state = this.isCommit ? 'committed' : 'aborted'
  }

  get pendingMarkers(): PendingMarkers {
    assert(this.isEnding, 'markers are handed out without a decision')
    const { id, marker, serial, isCommit } = this
    return { id, ...marker, serial, isCommit, partitionIds: [...this.partitionIds] }
  }

  get description(): TransactionDescription {
    const { id, producer, principal, state, timeoutMs, startedMs } = this
    return { id, ...producer, principal, state, timeoutMs, startedMs, partitionIds: [...this.partitionIds] }
  }

  private get stored(): Stored {
    const { principal, producer, previous, marker, timeoutMs, state, serial, abortReason, startedMs, changedMs } = this
    const partitionIds = [...this.partitionIds]
    return {
      principal,
      producer,
      previous,
      marker,
      timeoutMs,
      state,
      serial,
      abortReason,
      startedMs,
      changedMs,
      partitionIds,
    }
  }

  get record(): MachineRecord {
    return { key: this.key, value: encode(valueShape, { version, fields: this.stored }) }
  }

  get key(): Uint8Array {
    return encode(keyShape, { type: keyType, id: this.id })
  }

  /** Leaves out which markers are written, because the log may lag behind in that. */
  dump(): string {
    const isOpen = this.state === 'open'
    const state = this.isCommit ? 'committed' : this.isAbort ? 'aborted' : this.state
    return JSON.stringify({ id: this.id, ...this.stored, state, partitionIds: isOpen ? [...this.partitionIds] : [] })
  }

  static idIn(key: Uint8Array): string {
    const reader = new ByteReader(key)
    const type = reader.i16()
    if (type !== keyType) throw tooNew(`a record of type ${type}`)
    return reader.string()
  }

  static parse(id: string, value: Uint8Array): Transaction {
    const reader = new ByteReader(value)
    const found = reader.i16()
    if (found !== version) throw tooNew(`a record in version ${found}`)
    const fields = stored.read(reader)
    return Object.assign(new Transaction(id), fields, {
      partitionIds: new Set(fields.partitionIds),
      startEpoch: fields.producer.epoch,
    })
  }
}

function tooNew(what: string): StreamBusError {
  return new StreamBusError('DATA_FORMAT_TOO_NEW', `__transaction_state has ${what}, which this release can't read`)
}
