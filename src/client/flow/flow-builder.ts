/**
 * The calls with which a program names the topics that its flow reads.
 * Runs on: main thread of clients. Touches: the flow's graph.
 */
import { checkOptions } from '../check-options.js'
import { checkFunction } from './checks.js'
import { FlowStream, type FlowTable } from './flow-stream.js'
import type { FlowRecord, FlowTopic, SourceOptions } from './flow-types.js'
import { codedTopic, type Graph, type Node, type Source } from './graph.js'
import { tableStep } from './steps/joins.js'

/** Where a flow's steps begin. A function that takes one works with both `flow` and `testFlow`. */
export abstract class FlowBuilder {
  /** @internal */
  abstract readonly graph: Graph

  /** Reads a topic's values. Unless the codec is `nullable`, records without a value reach only `toTable`. */
  from<Value = unknown, Key = string>(
    topic: FlowTopic<Value, Key>,
    options?: SourceOptions<Value>,
  ): FlowStream<Value, Key> {
    return new FlowStream(this.graph, this.source('values', topic, options))
  }

  /** Like `from`, but each value comes with its key, time and headers. */
  records<Value = unknown, Key = string>(
    topic: FlowTopic<Value, Key>,
    options?: SourceOptions<Value>,
  ): FlowStream<FlowRecord<Value, Key>, Key> {
    return new FlowStream(this.graph, this.source('records', topic, options))
  }

  /** Reads a topic as the latest value of each key. A record without a value deletes its key. */
  table<Value = unknown>(topic: FlowTopic<Value>, options?: SourceOptions<Value>): FlowTable<NonNullable<Value>> {
    const node = this.source('table', topic, options)
    const copy = `${this.graph.name}.${node.source!.name}.table`
    return { topic: copy, node: this.graph.add({ kind: 'toTable' }, tableStep('table', copy), [node]) }
  }

  private source<Value, Key>(
    kind: Source['kind'],
    topic: FlowTopic<Value, Key>,
    options: SourceOptions<Value> = {},
  ): Node {
    checkOptions('from()', options, { time: 1 })
    if (options.time !== undefined) checkFunction('time of from()', options.time)
    return this.graph.addSource({ ...codedTopic(topic), kind, time: options.time })
  }
}
