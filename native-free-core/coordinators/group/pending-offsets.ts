/**
 * Offsets that were committed in a transaction, until it ends. Each producer has one record, so a checkpoint copies it
 * like any other. It stays for a while after the end, to refuse commits that come late.
 * Runs on: shard workers. Touches: the journal, the room that coordinators share.
 *
 *   key: type i16 = 1000 | producer id i64        value: version i16 = 0 | the fields of `Pending`
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { MachineRecord } from '../common/machine.js'
import { textBytes } from '../common/names.js'
import { bool, encode, i16, i32, i64, list, struct, text, uuid, type ValueOf } from '../common/shapes.js'
import type { SharedBudget } from '../common/shared-budget.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isSerialAfter } from '#core/storage/transactions/marker.js'
import type { PendingRecords } from './pending-records.js'

const offsetShape = struct({
  group: text,
  topicId: uuid,
  partition: i32,
  offset: i64,
  leaderEpoch: i32,
  metadata: text,
  /** The committed offset when this one arrived, or -1 if there was none. */
  replacedOffset: i64,
})
const pendingShape = struct({ principal: text, serial: i32, isOpen: bool, changedMs: i64, offsets: list(offsetShape) })
export type PendingOffset = ValueOf<typeof offsetShape>
type Pending = ValueOf<typeof pendingShape>

/** Far from the types of Kafka's own records, whose readers skip it. */
const keyType = 1000
const version = 0
const keyShape = struct({ type: i16, producerId: i64 })
const valueShape = struct({ version: i16, pending: pendingShape })
/** Far longer than any request stays in flight. */
const endedKeptMs = 3_600_000

const nameOf = ({ group, topicId, partition }: PendingOffset): string => `${topicId}/${partition}/${group}`

/** An upper bound on the size of the offset's record once it is committed. */
const bytesOf = ({ group, metadata }: PendingOffset): number => 320 + textBytes(group) + 3 * metadata.length
const bytesOfAll = (offsets: readonly PendingOffset[]): number => offsets.reduce((sum, one) => sum + bytesOf(one), 0)

export interface TransactionOfProducer {
  readonly producerId: number
  readonly serial: number
}

export class PendingOffsets {
  private readonly journal: PendingRecords
  private readonly budget: SharedBudget
  private readonly byProducer = new Map<number, Pending>()
  /** By group, then by partition: how many producers have an offset pending. */
  private readonly counts = new Map<string, Map<string, number>>()

  constructor(journal: PendingRecords, budget: SharedBudget) {
    this.journal = journal
    this.budget = budget
  }

  has(group: string, topicId: Uuid, partition: number): boolean {
    return this.counts.size > 0 && this.counts.get(group)?.has(`${topicId}/${partition}`) === true
  }

  partitionsOf(group: string): { topicId: Uuid; partition: number }[] {
    return Array.from(this.counts.get(group)?.keys() ?? [], (name) => {
      const [topicId, partition] = name.split('/')
      return { topicId: topicId!, partition: Number(partition) }
    })
  }

  /** Throws INVALID_TXN_STATE or TRANSACTION_ABORTABLE without changing anything. */
  add(
    { producerId, serial }: TransactionOfProducer,
    added: readonly PendingOffset[],
    principal: string,
    { nowMs, maxBytes }: { readonly nowMs: number; readonly maxBytes: number },
  ): void {
    const known = this.byProducer.get(producerId)
    const isSame = known?.isOpen === true && known.serial === serial
    if (known !== undefined && !isSame && !isSerialAfter(serial, known.serial)) {
      throw new StreamBusError('INVALID_TXN_STATE', 'the transaction of these offsets has ended')
    }
    const offsets = [...new Map([...(isSame ? known.offsets : []), ...added].map((one) => [nameOf(one), one])).values()]
    if (bytesOfAll(offsets) > maxBytes) {
      const what = `the transaction's ${offsets.length} offsets would take more than ${maxBytes} bytes`
      throw new StreamBusError('TRANSACTION_ABORTABLE', `${what}; commit fewer partitions at a time`)
    }
    this.save(producerId, { principal, serial, isOpen: true, changedMs: Math.floor(nowMs), offsets })
  }

  /** The offsets that `end` would take away. */
  endedBy({
    producerId,
    serial,
  }: TransactionOfProducer): Pick<Pending, 'offsets' | 'principal' | 'serial'> | undefined {
    const known = this.byProducer.get(producerId)
    return known?.isOpen === true && !isSerialAfter(known.serial, serial) ? known : undefined
  }

  end({ producerId, serial }: TransactionOfProducer, nowMs: number): void {
    const known = this.byProducer.get(producerId)
    const isChanged =
      known === undefined || isSerialAfter(serial, known.serial) || (known.isOpen && known.serial === serial)
    const principal = known?.principal ?? ''
    if (isChanged)
      this.save(producerId, { principal, serial, isOpen: false, changedMs: Math.floor(nowMs), offsets: [] })
  }

  /** The group is being deleted. This is also the way out if the coordinator of a transaction has lost its state. */
  *deleteGroup(group: string): Generator<undefined, void> {
    if (!this.counts.has(group)) return
    for (const [producerId, pending] of this.byProducer) {
      const offsets = pending.offsets.filter((one) => one.group !== group)
      if (offsets.length === pending.offsets.length) continue
      this.save(producerId, { ...pending, offsets })
      yield
    }
  }

  /** `trustedMs`: the wall clock, or minus infinity while nothing may expire by it. */
  *expire(trustedMs: number): Generator<undefined, void> {
    let count = 0
    for (const [producerId, { isOpen, changedMs }] of this.byProducer) {
      if (!isOpen && changedMs + endedKeptMs <= trustedMs) this.save(producerId, undefined)
      if (++count % 256 === 0) yield
    }
  }

  /** Returns false if the record is of another kind. */
  load(key: Uint8Array, value: Uint8Array | null): boolean {
    const keyReader = new ByteReader(key)
    if (keyReader.i16() !== keyType) return false
    const reader = value === null ? undefined : new ByteReader(value)
    if (reader !== undefined && reader.i16() !== version) {
      throw new StreamBusError(
        'DATA_FORMAT_TOO_NEW',
        "__consumer_offsets has pending offsets that this release can't read",
      )
    }
    this.put(keyReader.i64(), reader && pendingShape.read(reader))
    return true
  }

  *liveRecords(): Generator<MachineRecord> {
    for (const producerId of this.byProducer.keys()) yield this.recordOf(producerId)
  }

  dump(): string[] {
    return Array.from(this.liveRecords(), ({ key, value }) => `pending ${key.join()} ${value!.join()}`)
  }

  close(): void {
    for (const producerId of this.byProducer.keys()) this.put(producerId, undefined)
  }

  private recordOf(producerId: number): MachineRecord {
    const pending = this.byProducer.get(producerId)
    const value = pending === undefined ? null : encode(valueShape, { version, pending })
    return { key: encode(keyShape, { type: keyType, producerId }), value }
  }

  private save(producerId: number, pending: Pending | undefined): void {
    this.put(producerId, pending)
    this.journal.putEncoded(this.recordOf(producerId))
  }

  private put(producerId: number, pending: Pending | undefined): void {
    const earlier = this.byProducer.get(producerId)
    if (earlier !== undefined) this.budget.take(earlier.principal, -200 - bytesOfAll(earlier.offsets))
    for (const one of earlier?.offsets ?? []) this.count(one, -1)
    if (pending === undefined) return void this.byProducer.delete(producerId)
    this.byProducer.set(producerId, pending)
    this.budget.take(pending.principal, 200 + bytesOfAll(pending.offsets))
    for (const one of pending.offsets) this.count(one, 1)
  }

  private count({ group, topicId, partition }: PendingOffset, change: 1 | -1): void {
    const counts = this.counts.get(group) ?? new Map<string, number>()
    const name = `${topicId}/${partition}`
    const count = (counts.get(name) ?? 0) + change
    if (count === 0) counts.delete(name)
    else counts.set(name, count)
    if (counts.size === 0) this.counts.delete(group)
    else this.counts.set(group, counts)
  }
}
