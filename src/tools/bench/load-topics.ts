/**
 * Manages a run's topics: creates missing ones, fills those with too little to read, and deletes them on request.
 * Runs on: main. Touches: the client.
 */
import { type Client, StreamBusError, type TopicInfo } from '#src/client/index.js'
import { type LoadPlan, usage } from './load-options.js'
import type { Place } from './thread/thread-data.js'
import { notDue, ValuePool } from './value-pool.js'
import { ValueSizes } from './value-sizes.js'

export interface LoadTopics {
  readonly places: readonly Place[]
  /** The partition count of the first topic. */
  readonly partitions: number
  readonly flush: string
  readonly isCompacted: boolean
  readonly created: readonly string[]
}

/** Rejects with the broker's error. */
export async function prepareTopics(client: Client, plan: LoadPlan, signal?: AbortSignal): Promise<LoadTopics> {
  const admin = client.admin()
  const { partitions, flush, topicNames } = plan
  const known = new Set((await admin.listTopics({ signal })).map(({ name }) => name))
  const created = topicNames.filter((name) => !known.has(name))
  // Replicated topics are always synced, so other flush modes need a single replica.
  const settings = flush === 'commit' ? {} : { configs: { flush }, replicationFactor: 1 }
  for (const name of created) await admin.createTopic({ name, partitions, ...settings }, { signal })
  const topics = await infosOf(client, topicNames)
  checkPartitions(topics)
  if (plan.kind === 'consume' && plan.fill > 0) for (const topic of topics) await fill(client, plan, topic, signal)
  const places: Place[] = []
  for (const topic of topics) places.push(...(await placesOf(client, topic)))
  const { configs: inForce } = await admin.describeTopic(topicNames[0]!, { signal })
  const isCompacted = inForce['cleanup.policy']?.includes('compact') === true
  return { places, partitions: topics[0]!.partitions.length, flush: inForce['flush'] ?? 'commit', isCompacted, created }
}

/** The broker's remedy for records without keys is meant for a program, so this one names the option. */
export function withKeysRemedy(error: unknown, plan: LoadPlan, { isCompacted }: LoadTopics): unknown {
  if (!isCompacted || plan.keys > 0 || !StreamBusError.is(error) || error.name !== 'INVALID_RECORD') return error
  return new StreamBusError(error.name, error.message, { remedy: 'Add --keys 1000, or use another --topic.' })
}

async function infosOf(client: Client, names: readonly string[]): Promise<TopicInfo[]> {
  const topics = await client.admin().listTopics()
  return names.map((name) => {
    const found = topics.find((topic) => topic.name === name)
    if (found === undefined) throw new StreamBusError('UNKNOWN_TOPIC_OR_PARTITION', `topic "${name}" is gone again`)
    return found
  })
}

/** All topics must have the same partition count, because keys are mapped to partitions only once. */
function checkPartitions([first, ...others]: readonly TopicInfo[]): void {
  const different = others.find(({ partitions }) => partitions.length !== first!.partitions.length)
  if (different === undefined) return
  const counts = [different, first!].map(({ name, partitions }) => `topic ${name} has ${partitions.length} partitions`)
  const what = counts.join(', ')
  throw usage(what, 'Take topics that are alike, or another --topic.')
}

async function placesOf(client: Client, { name, partitions }: TopicInfo): Promise<Place[]> {
  const ends = await client.admin().listOffsets(name, 'latest')
  return partitions.map(({ partition, partitionId }) => {
    const startOffset = ends.find((end) => end.partition === partition)!.offset
    return { topic: name, partition, partitionId, partitionCount: partitions.length, startOffset }
  })
}

async function fill(client: Client, plan: LoadPlan, { name }: TopicInfo, signal?: AbortSignal): Promise<void> {
  const sum = (answers: readonly { readonly offset: number }[]) => answers.reduce((so, { offset }) => so + offset, 0)
  const [earliest, latest] = [
    await client.admin().listOffsets(name, 'earliest'),
    await client.admin().listOffsets(name, 'latest'),
  ]
  const { batchBytes, compression, recordBytes } = plan
  const producer = client.producer({ batchBytes, compression })
  const values = new ValuePool(ValueSizes.parse(recordBytes), 0, compression !== 'none')
  for (let left = plan.fill - (sum(latest) - sum(earliest)); left > 0; left--) {
    signal?.throwIfAborted()
    if (!producer.write({ topic: name, value: values.next(notDue) })) await producer.ready({ signal })
  }
  await producer.close()
}

export async function deleteTopics(client: Client, names: readonly string[]): Promise<void> {
  for (const name of names) await client.admin().deleteTopic(name)
}
