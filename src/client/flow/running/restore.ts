/**
 * Loads a task's state from its topics, and its times from the group's offsets.
 * Runs on: main thread of clients. Touches: the connection, consumers of its own.
 *
 * Readers stop at an open transaction, and committed state may lie behind it. A follower's high watermark may be stale
 * too. So the new owner writes a probe record through the leader, aborts it, and reads until it has passed that offset.
 */
import type { CommittedOffset } from '#core/wire/protocol/codecs.generated.js'
import type { TopicPartition } from '../../consumer-options.js'
import { fetchOffsets } from '../../processing/group-calls.js'
import type { RecordMetadata } from '../../producer-options.js'
import { delay } from '../../waiter.js'
import { usage } from '../checks.js'
import type { Store } from '../state/store.js'
import type { Task } from '../task.js'
import { type FlowContext, persistently, type RunContext } from './run-context.js'

/** The versions of all that a flow stores. Every committed offset names one. */
const formats = { plain: 1, encrypted: 2 }
const firstCommitMs = 2000
const progressMs = 5000

/** An offset's metadata has room for this many with the longest names. */
const maxShapes = 20

interface OffsetMetadata {
  readonly flow: number
  readonly timeMs: number
  readonly shapes?: readonly (readonly [string, string])[]
}

export function offsetMetadata(timeMs: number, { shapes, graph }: Task): string {
  const flow = graph.cipher === undefined ? formats.plain : formats.encrypted
  const kept = shapes.size === 0 ? {} : { shapes: [...shapes].slice(0, maxShapes) }
  return JSON.stringify({ flow, timeMs, ...kept } satisfies OffsetMetadata)
}

/** Throws unless the task can continue from there. An offset that an operator has set carries no time. */
function timeIn(metadata: string, task: Task): number {
  if (!metadata.startsWith('{"flow":')) return -1
  const { flow, timeMs, shapes = [] }: OffsetMetadata = JSON.parse(metadata)
  if (!Object.values(formats).includes(flow))
    throw usage(`the flow's state has format ${flow}, and this release reads 1 and 2`, 'Upgrade the client.')
  if (flow === formats.encrypted && task.graph.cipher === undefined)
    throw usage("the flow's topics are encrypted", 'Give flow() the option encryption, with the same secret as before.')
  for (const [name, stored] of shapes) {
    const shape = task.shapes.get(name) ?? stored
    if (shape !== stored)
      throw usage(`the window "${name}" has changed from ${stored} to ${shape}`, 'Give it a new name.')
  }
  return timeMs
}

/** Returns for each partition an offset behind all records that are stored now. */
export function probeEnds(context: RunContext, places: readonly TopicPartition[]): Promise<RecordMetadata[]> {
  const abort = new Error('a probe is never committed')
  return persistently(context, async () => {
    let ends: RecordMetadata[] = []
    try {
      await context.transactions.runOpen(async ({ handle }) => {
        ends = await Promise.all(places.map((place) => handle.send({ ...place, key: '$probe', value: null })))
        throw abort
      })
    } catch (error) {
      if (error !== abort) throw error
    }
    return ends
  })
}

export async function committedOffsets(context: FlowContext): Promise<readonly CommittedOffset[]> {
  const { client, graph, signal } = context
  const request = fetchOffsets({ group: graph.name, topicIds: [] })
  return (await persistently(context, () => client.connection.request(request, { signal }))).offsets
}

export async function restore(context: RunContext, task: Task): Promise<void> {
  const { partition } = task
  const stores = [...task.stores.values()]
  const offsets = await committedOffsets(context)
  for (const input of task.inputs) {
    const { topicId } = context.topics.get(input.source.name)!
    input.reach(
      timeIn(offsets.find((one) => one.topicId === topicId && one.partition === partition)?.metadata ?? '', task),
    )
  }
  const ends = await probeEnds(
    context,
    stores.map(({ topic }) => ({ topic, partition })),
  )
  await Promise.all(stores.map((store, index) => load(context, store, ends[index]!)))
  task.commit()
}

/** Throws if the group was deleted or has expired, because the flow would add its input to its state again. */
export async function requireOffsetsForState(context: FlowContext): Promise<void> {
  const { client, graph, stages, signal } = context
  if ((await committedOffsets(context)).length > 0) return
  for (const { topic } of stages.flatMap(({ nodes }) => nodes.flatMap(({ step }) => step.stores ?? []))) {
    const consumer = client.consumer({ topic, untilEnd: true, creditBytes: 1024, signal })
    const { done } = await consumer.records().next()
    await consumer.close()
    if (done) continue
    // Another process may be finishing the flow's first transaction.
    await delay(firstCommitMs, signal)
    if ((await committedOffsets(context)).length > 0) return
    throw usage(
      `${topic} holds state, but group "${graph.name}" has no offsets, so records could count twice`,
      "To start over, delete the flow's own topics. To keep the state, set the offsets with `group reset-offsets`.",
    )
  }
}

/** Throws before the flow writes anything, so that no topic mixes plain text or two secrets with its records. */
export async function requireSameSecret({ client, graph, signal }: FlowContext): Promise<void> {
  const { cipher } = graph
  if (cipher === undefined) return
  for (const topic of graph.storedTopics) {
    for await (const record of client.consumer({ topic, untilEnd: true, creditBytes: 1024, signal }).records()) {
      if (record.key === null) continue
      cipher.decryptKey(record.keyText()!, topic)
      break
    }
  }
}

async function load(context: RunContext, store: Store, { topic, partition, offset }: RecordMetadata): Promise<void> {
  const { client, reporter, signal } = context
  const { cipher } = context.graph
  let position = 0
  const progress = setInterval(() => {
    reporter.continues(`is loading its state: ${topic}-${partition} is at offset ${position} of ${offset}`)
  }, progressMs)
  const readOn = async (): Promise<void> => {
    const from = position === 0 ? 'earliest' : position
    const consumer = client.consumer({ topic, partitions: [partition], from, untilEnd: true, signal })
    for await (const batch of consumer) {
      for (const record of batch) {
        const id = record.keyText() ?? ''
        if (cipher === undefined) store.restore(id, record.text())
        else store.restore(cipher.decryptKey(id, topic), cipher.decrypt(record.value, topic))
      }
      store.commit()
      position = batch.nextOffset
    }
    // Unlike the last record's offset, the position passes markers, aborted records and gaps.
    position = Math.max(position, consumer.position(partition))
  }
  try {
    for (let pauseMs = 5; position < offset; pauseMs = Math.min(2 * pauseMs, 200)) {
      await persistently(context, readOn)
      if (position < offset) await delay(pauseMs, signal)
    }
  } finally {
    clearInterval(progress)
  }
}
