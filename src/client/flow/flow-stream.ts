/**
 * The calls with which a program describes its steps.
 * Runs on: main thread of clients. Touches: the flow's graph.
 */
import { checkOptions } from '../check-options.js'
import type { TypedTopic } from '../typed-topic.js'
import { checkFunction, durationMs, synchronous, usage } from './checks.js'
import { withSpellingsOf } from './copy-value.js'
import type {
  Duration,
  FlowTopic,
  JoinOptions,
  Processor,
  SessionOptions,
  SinkOptions,
  Windowed,
  WindowOptions,
} from './flow-types.js'
import { codedTopic, type Graph, type Label, type Node } from './graph.js'
import type { Emit, Step } from './step.js'
import { type Join, streamJoinStep, tableJoinStep, tableStep } from './steps/joins.js'
import { aggregateStep, delayStep, foldOf, processStep } from './steps/keyed.js'
import { keyByStep, latenessOf, writerOf } from './steps/output.js'
import { maxWindowsPerRecord, sessionStep, windowStep } from './steps/windows.js'

/** The latest value of each key, for `join` and `leftJoin`. */
export interface FlowTable<Value> {
  /** The topic that holds the flow's copy of the table. */
  readonly topic: string
  /** Only carries the type of the values. It is never set. */
  readonly valueType?: Value
  /** @internal */
  readonly node: Node
}

/** A stream that is divided into windows of a fixed size. */
export interface FlowWindows<Value> {
  /** Folds the records of each key and window, and passes on the result when the window closes. */
  aggregate<State>(
    name: string,
    initial: State,
    add: (state: State, value: Value, key: string) => State,
  ): FlowStream<Windowed<State>>
  /** Counts the records of each key and window. */
  count(name: string): FlowStream<Windowed<number>>
}

/** A stream that is divided into sessions. */
export interface FlowSessions<Value> {
  /** Folds the records of each session. `merge` combines two sessions when a record closes the gap between them. */
  aggregate<State>(
    name: string,
    initial: State,
    add: (state: State, value: Value, key: string) => State,
    merge: (earlier: State, later: State) => State,
  ): FlowStream<Windowed<State>>
  /** Counts the records of each session. */
  count(name: string): FlowStream<Windowed<number>>
}

const increment = (count: number): number => count + 1

/**
 * Records on their way through a flow. Each call adds a step, and several steps may follow the same stream. Your
 * functions must be synchronous, and may be called again for a record after a failure. Each branch gets its own copy.
 */
export class FlowStream<Value, Key = string> {
  private readonly graph: Graph
  private readonly node: Node

  /** @internal */
  constructor(graph: Graph, node: Node) {
    this.graph = graph
    this.node = node
  }

  /** Replaces each value. */
  map<Next>(change: (value: Value, key: Key | null) => Next): FlowStream<Next, Key> {
    checkFunction('map()', change)
    return this.stateless('map', (emit) => (value, key, timestampMs) => {
      emit(withSpellingsOf(value, synchronous(change(value as Value, key as Key))), key, timestampMs)
    })
  }

  /** Keeps the records that pass a test. */
  filter<Kept extends Value>(test: (value: Value, key: Key | null) => value is Kept): FlowStream<Kept, Key>
  filter(test: (value: Value, key: Key | null) => unknown): FlowStream<Value, Key>
  filter(test: (value: Value, key: Key | null) => unknown): FlowStream<Value, Key> {
    checkFunction('filter()', test)
    return this.stateless('filter', (emit) => (value, key, timestampMs) => {
      if (synchronous(test(value as Value, key as Key))) emit(value, key, timestampMs)
    })
  }

  /** Replaces each value by any number of values. */
  flatMap<Next>(expand: (value: Value, key: Key | null) => Iterable<Next>): FlowStream<Next, Key> {
    checkFunction('flatMap()', expand)
    return this.stateless('flatMap', (emit) => (value, key, timestampMs) => {
      for (const item of synchronous(expand(value as Value, key as Key))) emit(item, key, timestampMs)
    })
  }

  /** Passes on the records of both streams. */
  merge<Other>(other: FlowStream<Other, Key>): FlowStream<Value | Other, Key> {
    return this.followedBy({ kind: 'merge' }, { deletions: 'pass', start: (_, emit) => [emit, emit] }, [
      FlowStream.nodeOf('merge()', other),
    ])
  }

  /**
   * Gives each record a new key, and sends it through the topic `FLOW.NAME` to the process that owns that key.
   * By default, that topic has as many partitions as those that it is joined with, or else as the stream's own.
   */
  keyBy(
    name: string,
    keyOf: (value: Value, key: Key | null) => string | number | bigint,
    options: { readonly partitions?: number | undefined } = {},
  ): FlowStream<Value> {
    const { graph } = this
    const topic = graph.topicOf(name)
    checkFunction('keyBy()', keyOf)
    checkOptions('keyBy()', options, { partitions: 1 })
    this.followedBy({ kind: 'keyBy' }, keyByStep(name, topic, keyOf))
    return new FlowStream(graph, graph.addSource({ ...codedTopic(topic), ...options, kind: 'rekeyed' }))
  }

  /** Folds the records of each key into the topic `FLOW.NAME`, and passes on each new state. */
  aggregate<State>(
    name: string,
    initial: State,
    add: (state: State, value: Value, key: string) => State,
  ): FlowStream<State> {
    return this.followedBy({ kind: 'aggregate' }, aggregateStep(name, this.graph.topicOf(name), foldOf(initial, add)))
  }

  /** Counts the records of each key, as an `aggregate`. */
  count(name: string): FlowStream<number> {
    return this.aggregate(name, 0, increment)
  }

  /** Runs your own functions, with state and timers for each key. */
  process<State, Output = Value>(name: string, processor: Processor<Value, State, Output>): FlowStream<Output> {
    return this.followedBy({ kind: 'process' }, processStep(name, this.graph.topicOf(name), processor))
  }

  /** Holds each record until the clock reaches its time plus the delay. That becomes its new time. */
  delay(name: string, delay: Duration | ((value: Value) => Duration)): FlowStream<Value, Key> {
    const topic = this.graph.topicOf(name)
    if (typeof delay === 'function') {
      return this.followedBy(
        { kind: 'delay' },
        delayStep(topic, (value) => durationMs('the delay', synchronous(delay(value)))),
      )
    }
    const delayMs = durationMs('the delay', delay)
    return this.followedBy(
      { kind: 'delay' },
      delayStep(topic, () => delayMs),
    )
  }

  /** Divides the records of each key into windows of a fixed size. */
  window(options: WindowOptions<Value>): FlowWindows<Value> {
    checkOptions('window()', options, { size: 1, every: 1, grace: 1, late: 1 })
    const sizeMs = durationMs('size', options?.size, 1)
    const everyMs = durationMs('every', options.every ?? sizeMs, Math.ceil(sizeMs / maxWindowsPerRecord))
    if (everyMs > sizeMs) throw usage(`every is ${options.every}, more than the size`, 'Use at most the size.')
    const aggregate: FlowWindows<Value>['aggregate'] = (name, initial, add) => {
      const topic = this.graph.topicOf(name)
      const plan = { sizeMs, everyMs, lateness: latenessOf(this.graph, topic, options) }
      return this.followedBy({ kind: 'window' }, windowStep(name, topic, plan, foldOf(initial, add)))
    }
    return { aggregate, count: (name) => aggregate(name, 0, increment) }
  }

  /** Divides the records of each key into sessions, which end at a pause. */
  sessions(options: SessionOptions<Value>): FlowSessions<Value> {
    checkOptions('sessions()', options, { gap: 1, grace: 1, late: 1 })
    const gapMs = durationMs('gap', options?.gap, 1)
    const aggregate: FlowSessions<Value>['aggregate'] = (name, initial, add, merge) => {
      checkFunction('merge of aggregate()', merge)
      const topic = this.graph.topicOf(name)
      const plan = { gapMs, merge, lateness: latenessOf(this.graph, topic, options) }
      return this.followedBy({ kind: 'sessions' }, sessionStep(name, topic, plan, foldOf(initial, add)))
    }
    return { aggregate, count: (name) => aggregate(name, 0, increment, (earlier, later) => earlier + later) }
  }

  /** Keeps the latest value of each key. Null deletes a key, and so does a source's record without a value. */
  toTable(name: string): FlowTable<NonNullable<Value>> {
    const topic = this.graph.topicOf(name)
    return { topic, node: this.graph.add({ kind: 'toTable' }, tableStep(name, topic), [this.node]) }
  }

  /** Combines each record with the table's value for its key. Records without one are left out. */
  join<Row, Next>(table: FlowTable<Row>, combine: (value: Value, row: Row) => Next): FlowStream<Next> {
    return this.withTable(table, { kind: 'inner', combine })
  }

  /** Like `join`, but combines a record with undefined if the table lacks its key. */
  leftJoin<Row, Next>(table: FlowTable<Row>, combine: (value: Value, row: Row | undefined) => Next): FlowStream<Next> {
    return this.withTable(table, { kind: 'left', combine })
  }

  /** Combines each pair of records of two streams that have the same key and are close in time. */
  joinStream<Other, Next>(
    name: string,
    other: FlowStream<Other>,
    options: JoinOptions<Value | Other>,
    combine: (value: Value, other: Other) => Next,
  ): FlowStream<Next> {
    return this.withStream(name, other, options, { kind: 'inner', combine })
  }

  /** Like `joinStream`, but combines a record of this stream with undefined if no partner has come in time. */
  leftJoinStream<Other, Next>(
    name: string,
    other: FlowStream<Other>,
    options: JoinOptions<Value | Other>,
    combine: (value: Value, other: Other | undefined) => Next,
  ): FlowStream<Next> {
    return this.withStream(name, other, options, { kind: 'left', combine })
  }

  /** Writes the records to a topic, which must exist. They keep their keys and times. */
  to(
    topic: FlowTopic<Value, Key> | Pick<TypedTopic<Value, Key>, 'name' | 'encode'>,
    options: SinkOptions<Value> = {},
  ): void {
    checkOptions('to()', options, { headers: 1 })
    if (options.headers !== undefined) checkFunction('headers of to()', options.headers)
    // The second form admits a typed topic of a wider type.
    const sink = this.graph.addSink(topic as FlowTopic<Value, Key>)
    this.followedBy({ kind: 'to', sink: sink.name }, { start: (host) => [writerOf(host, sink, options)] })
  }

  private withTable<Next>(table: FlowTable<unknown>, join: Join): FlowStream<Next> {
    if (table?.topic === undefined) throw usage('join() needs a table', 'Use app.table(), or else joinStream().')
    checkFunction('join()', join.combine)
    return new FlowStream(
      this.graph,
      this.graph.add({ kind: 'join' }, tableJoinStep(table.topic, join), [this.node], [table.node]),
    )
  }

  private withStream<Late, Next>(
    name: string,
    other: unknown,
    options: JoinOptions<Late>,
    join: Join,
  ): FlowStream<Next> {
    const topic = this.graph.topicOf(name)
    checkOptions('joinStream()', options, { within: 1, grace: 1, late: 1 })
    checkFunction('joinStream()', join.combine)
    const withinMs = durationMs('within', options?.within)
    const step = streamJoinStep(name, topic, withinMs, latenessOf(this.graph, topic, options), join)
    return this.followedBy({ kind: 'joinStream' }, step, [FlowStream.nodeOf('joinStream()', other)])
  }

  private stateless<Next>(kind: string, receiver: (emit: Emit) => Emit): FlowStream<Next, Key> {
    return this.followedBy({ kind }, { deletions: 'pass', start: (_, emit) => [receiver(emit)] })
  }

  private followedBy<Next, NextKey>(label: Label, step: Step, others: readonly Node[] = []): FlowStream<Next, NextKey> {
    return new FlowStream(this.graph, this.graph.add(label, step, [this.node, ...others]))
  }

  private static nodeOf(call: string, stream: unknown): Node {
    if (stream instanceof FlowStream) return stream.node
    throw usage(`${call} needs a stream`, 'Use the result of app.from(), or of a step.')
  }
}
