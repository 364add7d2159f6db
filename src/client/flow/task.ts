/**
 * Runs the steps of one stage for one partition. Each record and each timer takes effect as a whole, or not at all.
 * Runs on: main thread of clients. Touches: nothing; its caller sends `output` and the stores' changes.
 *
 * A step's time moves only after the steps before it have fired all that is due, so their results are never late.
 */
import { partitionForKey } from '#core/storage/log/murmur2.js'
import { deadLetterOf, type FailedRecord, fitted } from '../processing/dead-letters.js'
import type { ProducerRecord } from '../producer-options.js'
import { hiddenReason, maxAheadMs, ProgramError, timeError } from './checks.js'
import { copyOf } from './copy-value.js'
import type { Graph, Node, Stage } from './graph.js'
import { type Announcement, Input, type InputRecord } from './input.js'
import { type Cell, type Store, UndoLog } from './state/store.js'
import type { TimedCell } from './state/timed-store.js'
import type { Emit, Expiry, StepHost } from './step.js'

/** A record on which a step threw. For a timer or a window it is the entry of the state, with the offset -1. */
export interface Failure {
  readonly record: FailedRecord
  readonly error: unknown
}

/** How far from the clock the times of each output topic may be. */
export type TimeLimits = ReadonlyMap<string, { readonly aheadMs: number; readonly behindMs: number }>

/** What a task must know of the topics that it writes. */
export interface Outputs {
  readonly timeLimits: TimeLimits
  /** For the topic of a `keyBy`. */
  partitionCountOf(topic: string): number
}

interface Clock extends StepHost {
  timeMs: number
  /** What is due by this time fires. It is ahead of `timeMs` if an input is quiet. */
  dueMs: number
  readonly node: Node
  readonly lags: readonly { readonly input: Input; readonly lagMs: number }[]
  readonly expiries: Expiry[]
}

const firingsPerCall = 16

export class Task {
  readonly partition: number
  /** Tables come first, so that they win among records with the same time. */
  readonly inputs: readonly Input[]
  readonly stores = new Map<string, Store>()
  readonly output: ProducerRecord[] = []
  /** These three count since the last commit. */
  recordCount = 0
  lateCount = 0
  deadLetters: Failure[] = []
  /** The shapes of its steps, by their names. */
  readonly shapes: ReadonlyMap<string, string>
  /** A failure that made no dead letter. It has changed nothing, and the task can't continue. */
  stop: Failure | undefined
  readonly graph: Graph
  private readonly undoLog = new UndoLog()
  private readonly clocks: Clock[] = []
  private readonly outputs: Outputs
  private current: InputRecord | undefined
  private nowMs = 0
  private outputBefore = 0
  private lateBefore = 0

  /** The stage must list only the sources that have this partition. */
  constructor(graph: Graph, stage: Stage, partition: number, outputs: Outputs) {
    this.outputs = outputs
    this.graph = graph
    this.partition = partition
    const rank = ({ source }: Input): number => (source.kind === 'table' ? 0 : 1)
    this.inputs = stage.sources.map((source) => new Input(source, graph.cipher)).sort((a, b) => rank(a) - rank(b))
    this.shapes = new Map(stage.nodes.flatMap(({ step }) => (step.shape === undefined ? [] : [step.shape])))
    const receivers = new Map(stage.nodes.map((node): [Node, Emit[]] => [node, []]))
    const tables = new Map(stage.nodes.map((node): [Node, Set<Emit>] => [node, new Set()]))
    for (const node of [...stage.nodes].reverse()) {
      const { step, parents, source } = node
      const clock = this.clockOf(node)
      const started = step.start(clock, toAll(receivers.get(node)!))
      const deleting = step.deletions === 'apply' ? started : step.deletions === 'pass' ? tables.get(node)! : []
      for (const [index, parent] of parents.entries()) {
        const receive = started[index]
        if (receive === undefined) continue
        receivers.get(parent)!.unshift(step.time === 'records' ? this.refusingFuture(receive) : receive)
        for (const table of deleting) tables.get(parent)!.add(table)
      }
      for (const input of this.inputs.filter((one) => one.source === source)) {
        input.emit = started[0]!
        input.tables.push(...tables.get(node)!)
      }
      if (step.time !== undefined || stage.timed.has(step.passesTo ?? '')) this.clocks.unshift(clock)
    }
  }

  /** Processes the oldest loaded record, which `input` has. Returns false if timers come first: then call it again. */
  process(input: Input, nowMs: number): boolean {
    // A timestamp in the future would make all other records late until then.
    const timeMs = input.isTombstone ? -1 : Math.min(input.orderMs(nowMs), nowMs)
    if (this.clocks.length > 0) {
      for (const one of this.inputs) if (one.record !== undefined && one.source.kind !== 'rekeyed') one.reach(timeMs)
      if (!this.fire(nowMs)) return false
    } else if (input.source.time !== undefined) input.reach(timeMs)
    this.nowMs = nowMs
    this.begin(input.record)
    try {
      if (input.kind === 'value') input.emit(input.value, input.key, input.timestampMs)
      else if (input.kind === 'deletion') for (const table of input.tables) table(null, input.key, input.timestampMs)
      else if (input.kind === 'announcement') input.applyAnnouncement()
      else if (input.kind === 'error') throw input.value
    } catch (error) {
      if (!this.setAside({ record: input.record!, error })) return false
    }
    if (input.source.kind !== 'rekeyed') this.recordCount++
    input.record = undefined
    return true
  }

  /** Moves the steps' times, and fires a few timers. Returns true if no more are due. */
  fire(nowMs: number): boolean {
    let left = firingsPerCall
    this.nowMs = nowMs
    for (const input of this.inputs) if (input.hasWoken) this.withdrawAnnouncements()
    for (const clock of this.clocks) {
      readTime(clock, nowMs)
      for (const expiry of clock.expiries) {
        for (let cell = dueIn(expiry, clock.dueMs); cell !== undefined; cell = dueIn(expiry, clock.dueMs)) {
          if (left-- === 0) return false
          reach(clock, cell.timeMs + expiry.afterMs)
          if (!this.fireOne(expiry, cell)) return false
        }
      }
    }
    return true
  }

  /** Returns the time to announce in each topic behind a `keyBy`, if a later step needs it. */
  announcements(partitions: number): [topic: string, text: string][] {
    return this.clocks.flatMap(({ node: { step }, timeMs, dueMs }): [string, string][] => {
      const quietMs = dueMs > timeMs ? dueMs : undefined
      const announcement: Announcement = { partition: this.partition, partitions, timeMs, quietMs }
      return step.passesTo === undefined || dueMs < 0 ? [] : [[step.passesTo, JSON.stringify(announcement)]]
    })
  }

  /** Writes an announcement to each partition of its topic. */
  announce(topic: string, value: string): void {
    const count = this.outputs.partitionCountOf(topic)
    for (let partition = 0; partition < count; partition++) this.output.push({ topic, partition, value })
  }

  /** Returns the key and the value that a store's topic has for an entry. */
  storedForm(topic: string, { id, key, text }: Cell): Pick<ProducerRecord, 'key' | 'value'> {
    const { cipher } = this.graph
    if (cipher === undefined) return { key: id, value: text }
    return { key: cipher.encryptKey(id), value: text === null ? null : cipher.encrypt(topic, key, text) }
  }

  commit(): void {
    for (const store of this.stores.values()) store.commit()
    for (const input of this.inputs) input.committedTimeMs = input.timeMs
    this.recordCount = this.lateCount = 0
    this.deadLetters = []
  }

  abort(): void {
    for (const store of this.stores.values()) store.abort()
    for (const input of this.inputs) input.abort()
    for (const clock of this.clocks) clock.timeMs = clock.dueMs = -1
    this.output.length = 0
    this.stop = undefined
    this.commit()
  }

  /** This must precede the old records that end a silence, or the next stage would close their windows at once. */
  private withdrawAnnouncements(): void {
    const withdrawal: Announcement = { partition: this.partition, partitions: 0, timeMs: -1 }
    for (const input of this.inputs) input.hasWoken = false
    for (const clock of this.clocks) {
      const { passesTo } = clock.node.step
      clock.dueMs = clock.timeMs
      if (passesTo !== undefined) this.announce(passesTo, JSON.stringify(withdrawal))
    }
  }

  private fireOne(expiry: Expiry, cell: TimedCell): boolean {
    const { store } = expiry
    this.begin()
    try {
      const { value } = cell
      store.set(cell.id, undefined)
      expiry.fire(cell, value)
    } catch (error) {
      this.undoLog.undo()
      const place = { topic: store.topic, partition: this.partition, offset: -1, timestampMs: cell.timeMs }
      const record = { ...place, key: cell.id, value: cell.text, headers: [] }
      if (!this.setAside({ record, error }, cell)) return false
      store.set(cell.id, undefined)
    }
    return true
  }

  /** Without dead letters, a record from the future waits in its window. */
  private refusingFuture(receive: Emit): Emit {
    if (this.graph.deadLetters === undefined) return receive
    return (value, key, timestampMs) => {
      if (timestampMs > this.nowMs + maxAheadMs) throw timeError(timestampMs, 'more than an hour in the future')
      receive(value, key, timestampMs)
    }
  }

  private checkTime(topic: string, timestampMs: number): void {
    const limits = this.outputs.timeLimits.get(topic)
    if (limits === undefined) return
    if (timestampMs - this.nowMs > limits.aheadMs)
      throw timeError(timestampMs, `further in the future than message.timestamp.after.max.ms of ${topic} allows`)
    if (this.nowMs - timestampMs > limits.behindMs)
      throw timeError(timestampMs, `further in the past than message.timestamp.before.max.ms of ${topic} allows`)
  }

  private keep(topic: string, key: string, text: string, timestampMs: number): void {
    const { cipher, sources } = this.graph
    if (cipher === undefined) return void this.output.push({ topic, key, value: text, headers: undefined, timestampMs })
    const value = cipher.encrypt(topic, key, text)
    if (value === null) return
    // The plain key chooses the partition, so that the record meets those of other topics in a join.
    const isRekeyed = sources.get(topic)?.kind === 'rekeyed'
    const partition = isRekeyed ? partitionForKey(Buffer.from(key), this.outputs.partitionCountOf(topic)) : undefined
    this.output.push({ topic, partition, key: cipher.encryptKey(key), value, timestampMs })
  }

  private begin(record?: InputRecord): void {
    this.current = record
    this.undoLog.clear()
    this.outputBefore = this.output.length
    this.lateBefore = this.lateCount
  }

  /** Undoes all since `begin`. Returns true if the record has become a dead letter. */
  private setAside(failure: Failure, cell?: Cell): boolean {
    const { deadLetters: topic } = this.graph
    this.undoLog.undo()
    this.output.length = this.outputBefore
    this.lateCount = this.lateBefore
    if (topic === undefined || failure.error instanceof ProgramError) {
      this.stop = failure
      return false
    }
    const { record, error } = failure
    const stored = cell === undefined ? record : { ...record, ...this.storedForm(record.topic, cell) }
    // A flow doesn't read letters that are sent back, and without a group they can't be.
    const letter = deadLetterOf({ topic, group: undefined }, stored, this.graph.hidesReasons ? hiddenReason : error, 1)
    // State and rekeyed records are the flow's own, and their letter may be all that is left of them.
    const isInput =
      cell === undefined && this.inputs.some((one) => one.record === record && one.source.kind !== 'rekeyed')
    this.output.push(isInput ? fitted(letter) : letter)
    this.deadLetters.push(failure)
    return true
  }

  private clockOf(node: Node): Clock {
    const expiries: Expiry[] = []
    const feeding = this.inputs.filter(({ source }) => node.lagsMs.has(source.name))
    return {
      node,
      expiries,
      timeMs: -1,
      dueMs: -1,
      isEncrypted: this.graph.cipher !== undefined,
      lags: feeding.map((input) => ({ input, lagMs: node.lagsMs.get(input.source.name)! })),
      store: (topic, Class) => {
        if (!this.stores.has(topic)) this.stores.set(topic, new Class(topic, this.undoLog))
        return this.stores.get(topic) as InstanceType<typeof Class>
      },
      recordText: () => this.current?.text() ?? '',
      checkTime: (topic, timestampMs) => this.checkTime(topic, timestampMs),
      expire: (expiry) => void expiries.push(expiry),
      write: (record) => void this.output.push(record),
      keep: (topic, key, text, timestampMs) => this.keep(topic, key, text, timestampMs),
      countLate: () => void this.lateCount++,
    }
  }
}

function readTime(clock: Clock, nowMs: number): void {
  const followsClock = clock.node.step.time === 'clock'
  clock.timeMs = clock.dueMs = followsClock ? nowMs : Number.MAX_SAFE_INTEGER
  if (followsClock) return
  for (const { input, lagMs } of clock.lags) {
    clock.timeMs = Math.min(clock.timeMs, input.timeMs - lagMs)
    clock.dueMs = Math.min(clock.dueMs, Math.max(input.timeMs, input.quietMs) - lagMs)
  }
}

/** Moves quiet inputs to the time of what fires. Their times are stored, so a closed window stays closed. */
function reach(clock: Clock, timeMs: number): void {
  if (timeMs <= clock.timeMs) return
  clock.timeMs = timeMs
  for (const { input, lagMs } of clock.lags) input.reach(timeMs + lagMs)
}

function dueIn({ store, afterMs }: Expiry, timeMs: number): TimedCell | undefined {
  const cell = store.oldest()
  return cell !== undefined && cell.timeMs + afterMs <= timeMs ? cell : undefined
}

function toAll(receivers: readonly Emit[]): Emit {
  if (receivers.length === 1) return receivers[0]!
  // The last one gets the original, which no step has seen until then.
  const [others, last] = [receivers.slice(0, -1), receivers.at(-1)]
  return (value, key, timestampMs) => {
    for (const receive of others) receive(copyOf(value), copyOf(key), timestampMs)
    last?.(value, key, timestampMs)
  }
}
