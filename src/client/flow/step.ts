/**
 * The contract between a step and the task that runs it.
 * Runs on: main thread of clients. Touches: nothing (types only).
 */
import type { ProducerRecord } from '../producer-options.js'
import type { Store, UndoLog } from './state/store.js'
import type { TimedCell, TimedStore } from './state/timed-store.js'

/** The program's types are checked where it builds the flow. Between the steps, values and keys have none. */
export type Emit = (value: unknown, key: unknown, timestampMs: number) => void

/** Deletes each entry of a store `afterMs` after its time, and then calls `fire`. */
export interface Expiry {
  readonly store: TimedStore
  readonly afterMs: number
  fire(cell: TimedCell, value: unknown): void
}

export interface StepHost {
  /** The step's time, or a negative number while it is unknown. */
  readonly timeMs: number
  readonly isEncrypted: boolean
  /** Returns the value of the record in progress as text, which is empty for a timer. */
  recordText(): string
  /** Throws if the topic would refuse the time. The broker's refusal would fail the whole transaction. */
  checkTime(topic: string, timestampMs: number): void
  /** Returns the task's one store for a topic. */
  store<Kind extends Store>(topic: string, Class: new (topic: string, undoLog: UndoLog) => Kind): Kind
  expire(expiry: Expiry): void
  write(record: ProducerRecord): void
  /** Writes a record to one of the flow's own topics, encrypted if the flow is. */
  keep(topic: string, key: string, text: string, timestampMs: number): void
  countLate(): void
}

export interface Step {
  /** The topics of its stores. Those with an index can be read by key. */
  readonly stores?: readonly { readonly topic: string; readonly hasIndex: boolean }[]
  /** What its stored entries depend on. It must not change under the same name. */
  readonly shape?: readonly [name: string, text: string]
  readonly time?: 'records' | 'clock' | undefined
  /** How far the timestamps of its output may lie behind its time. Later steps wait that much longer. */
  readonly holdsMs?: number
  /** The topic through which it passes records to another stage. */
  readonly passesTo?: string
  /** What it does with a source's record that has no value, and that the source skips: pass it on, or apply it. */
  readonly deletions?: 'pass' | 'apply'
  /** Returns what receives the records of each parent. */
  start(host: StepHost, emit: Emit): readonly Emit[]
}
