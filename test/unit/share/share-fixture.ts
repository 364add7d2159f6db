/**
 * A coordinator with one queue, and a test in the roles of its feeder and its workers.
 * Runs on: the test process. Touches: nothing.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { brokerConfigOf } from '#core/base/config/broker-config.js'
import type { QueueEntries } from '#core/base/config/queue-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Grant } from '#core/coordinators/common/grant.js'
import type { MachineRecord, MachineReply } from '#core/coordinators/common/machine.js'
import { decode, encode } from '#core/coordinators/common/shapes.js'
import { SharedBudget } from '#core/coordinators/common/shared-budget.js'
import { GroupCoordinator } from '#core/coordinators/group/group-coordinator.js'
import {
  type Answered,
  type Asked,
  type FoundRange,
  type LetterOrder,
  type LockedRange,
  type Outcome,
  type ScanOrder,
  type ScanResult,
  type Settled,
  type ShareMessageName,
  shareMessages,
} from '#core/coordinators/share/messages.js'
import { batchOfRecords, FakeTopics } from '../../support/group-fixture.js'

export type Held = LockedRange & { readonly topicId: Uuid; readonly partition: number }

export const ordered = { 'queue.order': 'key' }
export const withLetters = { 'errors.deadletterqueue.topic.name': 'dead' }
export const attempts = (count: number): QueueEntries => ({ 'share.delivery.count.limit': String(count) })
export const startMs = 1_700_000_000_000

export function range(offset: number, fields: Partial<FoundRange> = {}): FoundRange {
  return { offset, count: 1, timeMs: startMs, keyHash: -1, isDelayed: false, isBatch: false, ...fields }
}

export class CountedBudget extends SharedBudget {
  takenBytes = 0

  override take(principal: string, amount: number): void {
    this.takenBytes += amount
    super.take(principal, amount)
  }
}

export class ShareFixture {
  readonly topics = new FakeTopics()
  readonly budget: CountedBudget
  readonly topicId: Uuid
  records: MachineRecord[] = []
  coordinator!: GroupCoordinator
  group = 'jobs'
  principal = 'p'
  nowMs = startMs
  steadyMs = 1000
  /** The most that one step has stored. */
  largestStepBytes = 0
  /** The orders that have no result yet. */
  scans: ScanOrder[] = []
  letters: LetterOrder[] = []
  private readonly replies = new Map<number, MachineReply>()
  private lastCallId = 0
  private ordersCall = 0
  private watchCall = 0

  constructor({ partitions = 1, budgetBytes = 1 << 30, hasDelays = false } = {}) {
    this.budget = new CountedBudget(budgetBytes)
    this.topicId = this.topics.set('jobs', partitions)
    if (hasDelays) Object.assign(this.topics.topicById(this.topicId)!.configs, { 'delay.max.ms': '1000000000' })
    this.restart()
  }

  loaded(budget = new SharedBudget(1 << 30)): GroupCoordinator {
    const machine = new GroupCoordinator(this.topics, new SharedBudget(1 << 20), brokerConfigOf(), undefined, budget)
    if (this.records.length > 0) machine.apply(batchOfRecords(this.records, this.nowMs))
    machine.finishLoading(this.nowMs, this.steadyMs)
    return machine
  }

  restart(): void {
    this.coordinator?.close()
    this.coordinator = this.loaded(this.budget)
    this.scans = []
    this.letters = []
    this.ordersCall = this.lastCallId + 1
    this.send('orders', { feeder: 1, isFirst: true })
    this.pass(0)
  }

  send<Name extends ShareMessageName>(name: Name, asked: Asked<Name>): number {
    const { api, request } = shareMessages[name]
    const callId = ++this.lastCallId
    const from = { principal: this.principal, address: '127.0.0.1', owner: 1, readable: Grant.all }
    this.coordinator.step({ callId, api, body: encode(request, asked), ...from }, this.nowMs, this.steadyMs)
    this.takeEffects()
    return callId
  }

  ask<Name extends ShareMessageName>(name: Name, asked: Asked<Name>): Answered<Name> {
    return this.answerTo(name, this.send(name, asked))!
  }

  private answerTo<Name extends ShareMessageName>(name: Name, callId: number): Answered<Name> | undefined {
    const reply = this.replies.get(callId)
    if (reply === undefined) return undefined
    this.replies.delete(callId)
    if (reply.code !== 0) throw StreamBusError.fromCode(reply.code, reply.message)
    return decode(shareMessages[name].response, reply.body)
  }

  private takeEffects(): void {
    const { records, replies } = this.coordinator.takeEffects()
    const sizeBytes = records.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0)
    this.largestStepBytes = Math.max(this.largestStepBytes, sizeBytes)
    for (const record of records) this.records.push(record)
    for (const reply of replies) this.replies.set(reply.callId, reply)
    const orders = this.answerTo('orders', this.ordersCall)
    if (orders === undefined) return
    this.scans = [...this.scans, ...orders.scans].filter(({ ticket }) => !orders.cancelled.includes(ticket))
    this.letters.push(...orders.letters)
    this.ordersCall = this.lastCallId + 1
    this.send('orders', { feeder: 1, isFirst: false })
  }

  pass(ms: number): void {
    this.nowMs += ms
    this.steadyMs += ms
    for (let calls = 0; this.coordinator.nextDeadlineMs <= this.steadyMs; calls++) {
      if (calls === 10_000) throw new Error('a timer spins')
      this.coordinator.tick(this.nowMs, this.steadyMs, this.nowMs)
      this.takeEffects()
    }
  }

  /** Replaces the log by a checkpoint. `between` runs after each slice. */
  checkpoint(between = (): void => undefined): void {
    const start = this.records.length
    let cursor: unknown
    do {
      const slice = this.coordinator.walk(cursor, 1)
      this.records.push(...slice.records)
      cursor = slice.cursor
      between()
    } while (cursor !== undefined)
    this.records.splice(0, start)
  }

  // ---- the feeder

  /** Creates the queue, with all partitions at offset 0. */
  open(defaults: QueueEntries = {}, topicId = this.topicId): this {
    const rights = { isWorker: false, mayAlter: true, letterSources: Grant.all }
    this.ask('open', { group: this.group, topicId, defaults, wanted: {}, ...rights })
    for (const order of this.scans.filter(({ kind }) => kind === 'start')) this.answer(order, { offset: 0 })
    return this
  }

  scan(kind: ScanOrder['kind'], partition = 0): ScanOrder | undefined {
    return this.scans.findLast((order) => order.kind === kind && order.partition === partition)
  }

  answer(order: ScanOrder | undefined, found: Partial<ScanResult>): void {
    if (order === undefined) throw new Error('the coordinator has ordered no such scan')
    this.scans = this.scans.filter((other) => other !== order)
    const last = order.kind === 'log' ? found.ranges?.at(-1) : undefined
    const offset = last === undefined ? order.offset : last.offset + last.count
    const bounds = { offset, logStartOffset: -1, endOffset: -1, due: order.due, nextDueMs: -1 }
    const result = { ranges: [], skippedCount: 0, problem: '', ...bounds, ...found }
    this.ask('scanned', { feeder: 1, ticket: order.ticket, result })
  }

  feed(ranges: readonly FoundRange[], partition = 0): void {
    this.answer(this.scan('log', partition), { ranges })
  }

  /** Answers scans from an endless log until the coordinator wants no more. */
  fill(rangeAt = (offset: number, count: number): FoundRange[] => [range(offset, { count })]): void {
    const next = () => this.scans.find(({ kind, maxRecords }) => kind === 'log' && maxRecords > 0)
    for (let order = next(); order !== undefined; order = next()) {
      this.answer(order, { ranges: rangeAt(order.offset, order.maxRecords) })
    }
  }

  storeLetters(): void {
    for (const { ticket, letters } of this.letters.splice(0)) {
      this.ask('lettersStored', { feeder: 1, ticket, stored: [...letters.keys()], problem: '' })
    }
  }

  // ---- workers and operators

  take(worker: string, maxRecords = 1000, fields: Partial<Asked<'take'>> = {}): Held[] {
    const { taken } = this.ask('take', { ...this.takeOf(worker), maxRecords, ...fields })
    return taken.flatMap(({ ranges, ...place }) => ranges.map((one) => ({ ...place, ...one })))
  }

  /** Returns the indexes of the stale ones. */
  settle(jobs: readonly Held[], outcome: Outcome, fields: Partial<Settled> = {}, worker = 'any'): readonly number[] {
    const settlements = jobs.map(({ topicId, partition, offset, count, lock }) => {
      return { topicId, partition, ranges: [{ offset, count, lock, outcome, delayMs: -1, reason: '', ...fields }] }
    })
    return this.ask('take', { ...this.takeOf(worker), settlements }).stale
  }

  private takeOf(worker: string): Asked<'take'> {
    const from = [{ topicId: this.topicId, partitions: null }]
    const defaults = { settlements: [], maxRecords: 0, lockMs: 0, number: 0, finishesBatch: false, watcher: 7 }
    return { group: this.group, worker, from, ...defaults }
  }

  /** Returns a function that says whether the front end has been notified of work since. */
  watch(): () => boolean {
    do this.watchCall = this.send('watch', { watcher: 7 })
    while (this.answerTo('watch', this.watchCall) !== undefined)
    return () => this.answerTo('watch', this.watchCall)?.includes(this.group) === true
  }

  configure(changes: QueueEntries): void {
    this.ask('configure', { group: this.group, changes, letterSources: Grant.all, validateOnly: false })
  }

  join(memberId: string, topics = ['jobs']): void {
    const client = { clientId: 'test', address: '127.0.0.1', rackId: null }
    this.ask('heartbeat', { group: this.group, memberId, memberEpoch: 0, topics, ...client })
  }

  describe(): Answered<'describe'> {
    return this.ask('describe', { group: this.group, visible: Grant.all })
  }

  why(offset: number, { dueMs = -1, isPending = false, partition = 0 } = {}): Answered<'explain'> {
    return this.ask('explain', { group: this.group, topicId: this.topicId, partition, offset, dueMs, isPending })
  }
}

export function offsetsOf(jobs: readonly Held[]): number[] {
  return jobs.flatMap(({ offset, count }) => Array.from({ length: count }, (_, index) => offset + index))
}

/** Returns a function for `fill` that gives each record a key. */
export function keyed(keyOf: (offset: number) => number): (offset: number, count: number) => FoundRange[] {
  return (first, count) =>
    Array.from({ length: Math.min(count, 1000) }, (_, at) => range(first + at, { keyHash: keyOf(first + at) }))
}
