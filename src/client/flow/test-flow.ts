/**
 * Runs a flow's real steps and codecs without a broker, with one partition and a clock that the test owns.
 * Runs on: main thread of tests. Touches: nothing.
 */
import { checkOptions } from '../check-options.js'
import type { ProducerRecord } from '../producer-options.js'
import { bytesOrNull, headerPairs, type Headers } from '../text-bytes.js'
import { checkedTime, checkFunction, durationMs, synchronous, usage } from './checks.js'
import { FlowBuilder } from './flow-builder.js'
import type { Duration, FlowCounts, FlowOptions, FlowRecord, FlowTopic } from './flow-types.js'
import { codedTopic, Graph } from './graph.js'
import { headerTexts, type InputRecord } from './input.js'
import { stopError } from './running/reporter.js'
import { codecsOf } from './state/stored-codecs.js'
import { Task } from './task.js'

/** A record that a test sends. */
export interface TestRecord<Value, Key = string> {
  readonly key?: Key | null | undefined
  /** Null is a record without a value. */
  readonly value: Value | null
  /** Default: the test's clock, which begins at 0. A later time moves that clock. */
  readonly timestampMs?: number | undefined
  readonly headers?: Headers | undefined
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/** A flow without a broker. Each call returns when all steps are done, and throws what would end a run. */
export class FlowTest {
  private readonly graph: Graph
  private readonly tasks: readonly Task[]
  private readonly queue: ProducerRecord[] = []
  private readonly unread = new Map<string, InputRecord[]>()
  private readonly offsets = new Map<string, number>()
  private readonly announced = new Map<string, string>()
  private readonly totals = { records: 0, late: 0, deadLetters: 0 }
  private nowMs = 0

  /** @internal */
  constructor(graph: Graph) {
    this.graph = graph
    const outputs = { timeLimits: new Map(), partitionCountOf: () => 1 }
    this.tasks = graph.stages().map((stage) => new Task(graph, stage, 0, outputs))
    for (const topic of [...graph.sinks.keys(), ...graph.lateTopics]) this.unread.set(topic, [])
    if (graph.deadLetters !== undefined) this.unread.set(graph.deadLetters, [])
  }

  /** The same as `Flow.counts`. */
  get counts(): FlowCounts {
    return { ...this.totals }
  }

  /** Sends a record to a topic that the flow reads. */
  send<Value, Key = string>(topic: FlowTopic<Value, Key>, record: TestRecord<Value, Key>): void {
    checkOptions('send()', record, { key: 1, value: 1, timestampMs: 1, headers: 1 })
    const source = named(this.graph.sources, codedTopic(topic).name, 'reads no topic')
    const codecs = typeof topic === 'string' ? source : codedTopic(topic)
    const timestampMs = checkedTime('timestampMs', record.timestampMs ?? this.nowMs)
    const key = codecs.key.encode(record.key)
    const value = record.value === null ? null : codecs.value.encode(record.value)
    this.queue.push({ topic: source.name, key, value, timestampMs, headers: record.headers })
    this.settle()
  }

  /** Moves the clock forward, while every topic is quiet. Windows close and timers fire. */
  advance(duration: Duration): void {
    this.nowMs += durationMs('the duration', duration)
    for (const { inputs } of this.tasks) {
      for (const input of inputs) if (input.source.kind !== 'rekeyed') input.setQuiet(this.nowMs)
    }
    this.settle()
  }

  /** Returns what the flow has written to a topic since the last call. Dead letters come as text. */
  read<Value = unknown, Key = string>(topic: FlowTopic<Value, Key>): FlowRecord<Value, Key>[] {
    const given = codedTopic(topic)
    const records = named(this.unread, given.name, 'writes no topic').splice(0)
    const own = this.graph.lateTopics.has(given.name) ? codecsOf(this.graph.cipher) : undefined
    const codecs = typeof topic === 'string' ? (this.graph.sinks.get(topic) ?? own) : given
    return records.map((record) => ({
      key: (codecs ? codecs.key.decode(record.key) : record.keyText()) as Key,
      value: (codecs ? codecs.value.decode(record.value) : record.text()) as Value,
      timestampMs: record.timestampMs,
      headers: headerTexts(record),
    }))
  }

  /** Returns the state of a step, with the keys that its topic would have. */
  state<State = unknown>(step: string): Map<string, State> {
    const stores = this.tasks.flatMap((task) => [...task.stores.values()])
    const byStep = new Map(stores.map((store) => [store.topic.slice(this.graph.name.length + 1), store]))
    return new Map(Array.from(named(byStep, step, 'has no state').cells, ([key, cell]) => [key, cell.value as State]))
  }

  private settle(): void {
    do {
      for (const record of this.queue.splice(0)) this.deliver(record)
      for (const task of this.tasks) this.finish(task, () => task.fire(this.nowMs))
    } while (this.queue.length > 0)
  }

  private deliver(sent: ProducerRecord): void {
    const record = this.stored(sent)
    this.unread.get(record.topic)?.push(record)
    for (const task of this.tasks) {
      const input = task.inputs.find(({ source }) => source.name === record.topic)
      if (input === undefined) continue
      input.load(record)
      this.nowMs = Math.max(this.nowMs, input.timestampMs)
      this.finish(task, () => task.process(input, this.nowMs))
    }
  }

  private finish(task: Task, isDone: () => boolean): void {
    while (!isDone()) {
      const { stop } = task
      if (stop === undefined) continue
      task.abort()
      throw stopError(stop)
    }
    for (const record of task.output.splice(0)) this.queue.push(record)
    for (const [topic, value] of task.announcements(1)) {
      if (this.announced.get(topic) !== value) this.queue.push({ topic, value })
      this.announced.set(topic, value)
    }
    this.totals.records += task.recordCount
    this.totals.late += task.lateCount
    this.totals.deadLetters += task.deadLetters.length
    task.commit()
  }

  private stored(sent: ProducerRecord): InputRecord {
    const { topic, timestampMs = this.nowMs } = sent
    const [key, value] = [bytesOrNull(sent.key ?? null), bytesOrNull(sent.value)]
    const headers = headerPairs(sent.headers).map(([name, text]) => ({ key: name, value: bytesOrNull(text) }))
    const offset = this.offsets.get(topic) ?? 0
    this.offsets.set(topic, offset + 1)
    const texts = { keyText: () => key && decoder.decode(key), text: () => value && decoder.decode(value) }
    return { topic, partition: 0, offset, timestampMs, key, value, headers, ...texts }
  }
}

function named<Item>(items: ReadonlyMap<string, Item>, name: string, lack: string): Item {
  const item = items.get(name)
  if (item !== undefined) return item
  throw usage(`the flow ${lack} "${name}"`, `It has: ${[...items.keys()].join(', ') || 'none'}.`)
}

/**
 * Runs the steps that `define` adds, without a broker.
 * @example
 * const test = testFlow((app) => app.from('clicks').count('total').to('totals'))
 * test.send('clicks', { key: 'alice', value: {} })
 * console.log(test.read('totals'))
 */
export function testFlow(define: (app: FlowBuilder) => unknown, options: FlowOptions = {}): FlowTest {
  checkFunction('testFlow()', define)
  const graph = new Graph('test', options)
  class TestBuilder extends FlowBuilder {
    readonly graph = graph
  }
  synchronous(define(new TestBuilder()))
  return new FlowTest(graph)
}
