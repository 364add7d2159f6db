/**
 * The steps that write records: to a program's topic, through a `keyBy`, and aside when they are late.
 * Runs on: main thread of clients. Touches: nothing.
 */
import { type BytesLike, bytesOrNull, headerPairs, headersToBytes } from '../../text-bytes.js'
import { checkUnrounded, durationMs, newKey, synchronous } from '../checks.js'
import type { LateOptions, SinkOptions } from '../flow-types.js'
import type { CodedTopic, Graph } from '../graph.js'
import { textOfValue } from '../state/stored-value.js'
import type { Emit, Step, StepHost } from '../step.js'

/** What the producer would refuse must throw here, where it fails only its own record. */
function checked(encoded: BytesLike | null, what: string): BytesLike | null {
  return typeof encoded === 'string' ? encoded : bytesOrNull(encoded, what)
}

export function writerOf<Value>(host: StepHost, sink: CodedTopic, options: SinkOptions<Value> = {}): Emit {
  return (value, key, timestampMs) => {
    host.checkTime(sink.name, timestampMs)
    const given = synchronous(options.headers?.(value as Value))
    const headers = given && headerPairs(given)
    headersToBytes(headers)
    host.write({
      topic: sink.name,
      key: checked(sink.key.encode(key), 'key'),
      value: checked(sink.value.encode(value), 'value'),
      headers,
      timestampMs,
    })
  }
}

export function keyByStep(name: string, topic: string, keyOf: (value: never, key: never) => unknown): Step {
  return {
    passesTo: topic,
    start: (host) => [
      (value, oldKey, timestampMs) => {
        const given = synchronous(keyOf(value as never, oldKey as never))
        const key = newKey(name, given)
        const text = textOfValue(value)
        if (typeof given === 'number' && Math.abs(given) > Number.MAX_SAFE_INTEGER)
          checkUnrounded(name, given, text, host.recordText())
        host.keep(topic, key, text, timestampMs)
      },
    ],
  }
}

export interface Lateness {
  readonly graceMs: number
  /** Returns what receives a step's late records. */
  start(host: StepHost): Emit
}

/** `topic` is that of the step. */
export function latenessOf<Value>(graph: Graph, topic: string, { grace = '5s', late }: LateOptions<Value>): Lateness {
  const sink = late === undefined ? undefined : graph.addSink(late)
  const ownTopic = `${topic}.late`
  if (sink === undefined) graph.lateTopics.add(ownTopic)
  return {
    graceMs: durationMs('grace', grace),
    start(host) {
      const write = sink && writerOf(host, sink)
      return (value, key, timestampMs) => {
        host.countLate()
        if (write === undefined) host.keep(ownTopic, key as string, textOfValue(value), timestampMs)
        else write(value, key, timestampMs)
      }
    },
  }
}
