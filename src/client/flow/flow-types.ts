/**
 * What the calls of a flow take and return.
 * Runs on: main thread of clients. Touches: nothing (types only).
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Headers } from '../text-bytes.js'
import type { TopicCodecs, TypedTopic } from '../typed-topic.js'

/** Milliseconds, or text such as `500ms`, `10s`, `5m`, `1h30m` or `7d`. */
export type Duration = number | string

/** A topic of JSON values and string keys by its name, one from `client.topic()`, or a name with codecs. */
export type FlowTopic<Value, Key = string> =
  | string
  | TypedTopic<Value, Key>
  // Without `encode`, a typed topic of any other type would pass for this.
  | ({ readonly name: string; readonly encode?: undefined } & TopicCodecs<Value, Key>)

/** The options of `flow` and `testFlow`. */
export interface FlowOptions {
  /** The topic for records on which a step throws. It is created if missing. Default: such a record ends the run. */
  readonly deadLetters?: string | undefined
  /**
   * When a partition is read to its end and stays silent for this long, the clock closes its windows and fires its
   * timers, this far behind. Default `30s`. With false, only records do.
   */
  readonly idle?: Duration | false | undefined
  /**
   * Encrypts the keys and values in the flow's own topics. With false, they are plain text. A flow needs one of the two
   * to store what a codec of your own has decoded.
   */
  readonly encryption?: FlowEncryption | false | undefined
}

/** The secrets for a flow's own topics. They can't change while those topics exist. */
export interface FlowEncryption {
  /** At least 32 random bytes. */
  readonly secret: Uint8Array
  /**
   * Returns a further secret for the values of one key in one of the flow's topics. Null means that the key is erased:
   * its values are neither loaded nor stored. Undefined ends the run.
   */
  readonly secretOf?: ((key: string, topic: string) => Uint8Array | null | undefined) | undefined
}

/** The options of a flow's `run`. */
export interface FlowRunOptions {
  /** End when the records that exist now have passed through all steps. Default false. */
  readonly untilEnd?: boolean | undefined
  /** A fixed name for this process. After a crash, a process with the same name continues without a wait. */
  readonly instanceId?: string | undefined
  /** A process that is silent for this long loses its partitions and its transaction. Default 10,000. */
  readonly sessionTimeoutMs?: number | undefined
  /** SIGTERM and Ctrl-C commit the work in progress and leave the group. Default true. */
  readonly endOnSignal?: boolean | undefined
  /** Called for late records, dead letters, repeated work and long waits. Default: `console.warn`. */
  readonly onWarning?: ((warning: StreamBusError) => void) | undefined
}

/** What this process has committed so far. */
export interface FlowCounts {
  /** Records of the topics that the program names. */
  readonly records: number
  /** How often a record came too late for a window or a join. */
  readonly late: number
  readonly deadLetters: number
}

/** How a flow reads a topic. */
export interface SourceOptions<Value> {
  /** Returns a record's time, as a Date or in milliseconds since 1970. Default: its timestamp. */
  readonly time?: ((value: Value) => number | Date) | undefined
}

/** A value with the other parts of its record. */
export interface FlowRecord<Value, Key = string> {
  readonly key: Key | null
  readonly value: Value
  readonly timestampMs: number
  /** The last value of each header, as text. Despite this type, one that isn't UTF-8 is a `Uint8Array`. */
  readonly headers: Readonly<Record<string, string | null>>
}

/** How a flow writes a topic. */
export interface SinkOptions<Value> {
  /** Returns a record's headers. Default: none. */
  readonly headers?: ((value: Value) => Headers) | undefined
}

/** How a window or a join treats records that arrive out of order. */
export interface LateOptions<Value> {
  /** How long to wait for them. Default `5s`. */
  readonly grace?: Duration | undefined
  /** The topic for those that come even later. Default: `FLOW.NAME.late`, which the flow creates. */
  readonly late?: FlowTopic<Value> | undefined
}

/** Windows of a fixed size, counted from 1970 in UTC. */
export interface WindowOptions<Value> extends LateOptions<Value> {
  readonly size: Duration
  /** How often a window begins. Default: `size`, so that windows don't overlap. */
  readonly every?: Duration | undefined
}

/** Windows that last while a key is active. */
export interface SessionOptions<Value> extends LateOptions<Value> {
  /** The longest pause between two records of one session. */
  readonly gap: Duration
}

/** A join of two streams. */
export interface JoinOptions<Value> extends LateOptions<Value> {
  /** How far apart the times of two partners may be. */
  readonly within: Duration
}

/** The result of a window. */
export interface Windowed<Value> {
  readonly startMs: number
  /** The first time after a fixed window, or the time of a session's last record. */
  readonly endMs: number
  readonly value: Value
}

/** The state and timers of the current key. Use it only during the call that gets it. */
export interface ProcessContext<State, Output> {
  readonly key: string
  /** The time of the record, or the time that the timer was set for. */
  readonly timestampMs: number
  /** Returns a copy of the key's state, or undefined. */
  get(): State | undefined
  /** Replaces the key's state. */
  set(state: State): void
  /** Deletes the key's state. Its timers stay. */
  delete(): void
  /** Passes a value to the next step, with this key and time. */
  emit(value: Output): void
  /** Calls `eachTimer` at this time, in milliseconds since 1970. A key has at most one timer for each time. */
  setTimer(atMs: number): void
  /** Deletes the key's timer for this time, if it has one. */
  deleteTimer(atMs: number): void
}

/** Your own step with state. */
export interface Processor<Value, State, Output> {
  readonly eachRecord: (value: Value, context: ProcessContext<State, Output>) => void
  readonly eachTimer?: ((context: ProcessContext<State, Output>) => void) | undefined
  /** Whether timers follow the time of the `records` (default), as windows do, or this machine's `clock`. */
  readonly timers?: 'records' | 'clock' | undefined
}
