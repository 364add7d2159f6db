/**
 * Creates a flow's own topics, and checks that all records of a key will meet in one partition.
 * Runs on: main thread of clients. Touches: the connection.
 */
import { maxLetterBytes } from '#core/wire/protocol/dead-letter-headers.js'
import type { TopicInfo } from '#core/wire/protocol/codecs.generated.js'
import { prepareLetterTopic } from '../../processing/dead-letters.js'
import { maxAheadMs, usage } from '../checks.js'
import type { Source, Stage } from '../graph.js'
import type { TimeLimits } from '../task.js'
import { requireOffsetsForState, requireSameSecret } from './restore.js'
import { type FlowContext, persistently } from './run-context.js'

/** Segments are small, because only full ones are compacted or deleted. */
const common = { 'segment.bytes': 32 * 1024 * 1024, 'max.message.bytes': maxLetterBytes }
/** Records wait here until they are handled: by the flow behind a `keyBy`, and by the user if they are late. */
const keepingConfigs = { ...common, 'retention.ms': -1, 'message.timestamp.after.max.ms': Number.MAX_SAFE_INTEGER }
const stateConfigs = { ...common, 'cleanup.policy': 'compact' }

type Topics = Map<string, TopicInfo>

export function prepareTopics(context: FlowContext): Promise<Topics> {
  const { client, graph, stages, signal } = context
  const sources = [...graph.sources.values()]
  return persistently(context, async () => {
    const topics: Topics = new Map()
    const named = [...sources.filter(({ kind }) => kind !== 'rekeyed'), ...graph.sinks.values()]
    for (const { name } of named) topics.set(name, await client.topics.refresh(name, { signal }))
    for (const source of sources.filter(({ kind }) => kind === 'rekeyed')) {
      const { name, partitions = defaultPartitions(stages, source, topics) } = source
      await ensure(context, name, partitions, keepingConfigs, 'retention.ms')
      topics.set(name, await client.topics.refresh(name, { signal }))
    }
    for (const stage of stages) await prepareState(context, stage, topics)
    for (const name of graph.lateTopics) {
      await client.admin().createTopic({ name, configs: keepingConfigs, ifNotExists: true }, { signal })
    }
    if (graph.deadLetters !== undefined) await prepareLetterTopic(client, graph.deadLetters)
    await requireOffsetsForState(context)
    await requireSameSecret(context)
    return topics
  })
}

export function timeLimitsOf(context: FlowContext): Promise<TimeLimits> {
  const { client, graph, signal } = context
  return persistently(context, async () => {
    const limits = new Map<string, { aheadMs: number; behindMs: number }>()
    for (const name of graph.sinks.keys()) {
      const { configs } = await client.admin().describeTopic(name, { signal })
      if (configs['message.timestamp.type'] === 'LogAppendTime') continue
      // ACLs may hide the settings. Then only a flow that can set a record aside gains by assuming the default.
      const assumedMs = graph.deadLetters === undefined ? Number.POSITIVE_INFINITY : maxAheadMs
      const aheadMs = Number(configs['message.timestamp.after.max.ms'] ?? assumedMs)
      limits.set(name, { aheadMs, behindMs: Number(configs['message.timestamp.before.max.ms'] ?? Infinity) })
    }
    return limits
  })
}

/** The number of a stage's tasks, or 0 while none of its topics is known. */
export function partitionCountOf({ sources }: Stage, topics: ReadonlyMap<string, TopicInfo>): number {
  return Math.max(...sources.map(({ name, partitions = 0 }) => topics.get(name)?.partitions.length ?? partitions))
}

function defaultPartitions(stages: readonly Stage[], source: Source, topics: Topics): number {
  const reading = stages.find(({ sources }) => sources.includes(source))!
  const writing = stages.find(({ nodes }) => nodes.some(({ step }) => step.passesTo === source.name))!
  return partitionCountOf(reading, topics) || partitionCountOf(writing, topics)
}

async function prepareState(context: FlowContext, stage: Stage, topics: Topics): Promise<void> {
  const count = partitionCountOf(stage, topics)
  const counts = stage.sources.map(({ name }) => [name, topics.get(name)!.partitions.length] as const)
  const listed = counts.map(([name, found]) => `${name} has ${found}`).join(', ')
  for (const { topic, hasIndex } of stage.nodes.flatMap(({ step }) => step.stores ?? [])) {
    if (counts.some(([, found]) => found !== count)) {
      const remedy = 'Put a keyBy() with a new name after one of them.'
      throw usage(`topics that share state need the same number of partitions, but ${listed}`, remedy)
    }
    const configs = { ...stateConfigs, 'key.index': hasIndex ? 'latest' : 'none' }
    const found = await ensure(context, topic, count, configs, 'cleanup.policy')
    if (found === count) continue
    throw usage(
      `the state in ${topic} has ${found} partitions, but ${listed}`,
      `To keep the state, put keyBy('NAME', (value, key) => key, { partitions: ${found} }) before the step.`,
    )
  }
}

/** Returns the number of partitions. An existing topic must agree in the setting `vital`, or it may be another's. */
async function ensure(
  { client, signal }: FlowContext,
  name: string,
  partitions: number,
  configs: Readonly<Record<string, string | number>>,
  vital: string,
): Promise<number> {
  await client.admin().createTopic({ name, partitions, configs, ifNotExists: true }, { signal })
  const found = await client.admin().describeTopic(name, { signal })
  const wanted = String(configs[vital])
  // ACLs may hide the settings.
  if ((found.configs[vital] ?? wanted) === wanted) return found.partitions.length
  throw usage(
    `a step needs the topic ${name}, which exists with ${vital}=${found.configs[vital]}`,
    `Rename the step. If the topic is meant for it, set ${vital}=${wanted}.`,
  )
}
