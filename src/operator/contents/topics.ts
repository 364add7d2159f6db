/**
 * Creates, changes and deletes the topics that have a resource. All others are left alone.
 * Runs on: the operator. Touches: the API server, the brokers.
 */
import { effectiveTopicConfig, plainTopicEntries, validateTopicConfig } from '#core/base/config/topic-config.js'
import { totalText } from '#core/client/record-total.js'
import type { TopicInfo } from '#core/wire/protocol/codecs.generated.js'
import type { Client } from '#src/client/index.js'
import { lossOfConfig } from '#src/client/losses.js'
import { manage } from '#src/client/manage-requests.js'
import type { BrokerView } from '../cluster/observation.js'
import type { Kubernetes } from '../kubernetes.js'
import { conditionIn, type Context, type Notice } from '../reporter.js'
import { type Texts, textsOf, type Topic } from '../resources.js'
import { nameInCluster } from './owners.js'

const finalizer = 'streambus.io/delete-topic'
/** Its value names the settings that may delete records, so it approves no later change. */
const approval = 'streambus.io/delete-records'

export async function syncTopic(context: Context, client: Client, topic: Topic): Promise<void> {
  const { kubernetes, reporter } = context
  const { partitions, replicationFactor, config, deletionPolicy } = topic.spec
  const name = nameInCluster(topic)
  const configs = plainTopicEntries(textsOf(config))
  await (deletionPolicy === 'Delete' ? holdTopic : releaseTopic)(kubernetes, topic)
  validateTopicConfig(configs)

  const found = await infoOf(client, name)
  const count = found?.partitions.length ?? 0
  if ((partitions ?? count) < count) {
    throw new Error(
      `spec.partitions is ${partitions}, but ${name} has ${count}, and can't lose any. Set it to ${count}.`,
    )
  }
  if (found === undefined) {
    const { archive }: Partial<BrokerView> = await client.admin().clusterStatus()
    // A restore deletes the topic that it replaces, and must be the one to create it again.
    if (archive?.restore !== undefined) {
      return reporter.setReadiness(topic, { reason: 'Restoring', message: 'Waiting until the restore has ended.' })
    }
    await client.admin().createTopic({ name, partitions, replicationFactor, configs })
    const isWarning = topic.status?.topicId !== undefined
    const message = isWarning ? `The topic ${name} was gone, and is created empty.` : `Created the topic ${name}.`
    await reporter.announce(topic, { reason: 'Created', message, isWarning })
  } else {
    const refusal = await configure(kubernetes, client, topic, configs)
    if (refusal !== undefined) return reporter.setReadiness(topic, refusal)
    await reshape(client, topic, found)
  }

  const info = (await infoOf(client, name))!
  const copies = copiesOf(info)
  const isCopying = replicationFactor !== undefined && copies !== replicationFactor
  const notice = isCopying
    ? { reason: 'MovingCopies', message: `Waiting until each partition has ${replicationFactor} copies.` }
    : { reason: 'Ready', message: '' }
  await reporter.setReadiness(topic, notice, {
    topicName: name,
    topicId: info.topicId,
    partitions: info.partitions.length,
    replicationFactor: copies,
    settings: Object.keys(configs),
  })
}

function isInForce(topic: Topic): boolean {
  const ready = conditionIn(topic, 'Ready')
  return ready?.observedGeneration === topic.metadata.generation && ['Ready', 'MovingCopies'].includes(ready.reason)
}

/** Returns why it has changed nothing, if the change needs an approval. */
async function configure(
  kubernetes: Kubernetes,
  client: Client,
  topic: Topic,
  configs: Texts,
): Promise<Notice | undefined> {
  const name = nameInCluster(topic)
  const keys = Object.keys(configs)
  const actual = keys.length === 0 ? {} : (await client.admin().describeTopic(name)).configs
  const effective = effectiveTopicConfig(configs)
  // Brokers store Kafka's other settings, but don't report them.
  const differs = (key: string): boolean => (key in effective ? actual[key] !== effective[key] : !isInForce(topic))
  const removed = (topic.status?.settings ?? []).filter((key) => !keys.includes(key) && key !== 'kind')
  const changes = [...keys.filter(differs), ...removed].map((key) => [key, configs[key] ?? null])
  if (changes.length === 0) return undefined
  const loss = await lossOfConfig(client, name, Object.fromEntries(changes))
  if (loss !== undefined && topic.metadata.annotations?.[approval] !== loss.causes) {
    const what = `spec.config is not applied, because ${loss.causes} would delete ${totalText(loss)}.`
    const message = `${what} To go ahead, add the annotation ${approval}: "${loss.causes}".`
    return { reason: 'WouldDeleteRecords', message, isWarning: true }
  }
  await client.admin().alterTopicConfig(name, Object.fromEntries(changes))
  // Keys are noted only now. Taking back a change that was refused must not reset a retention.
  await kubernetes.patchStatus(topic, { settings: keys })
  return undefined
}

async function reshape(client: Client, topic: Topic, info: TopicInfo): Promise<void> {
  const { partitions = 0, replicationFactor: copies } = topic.spec
  if (partitions > info.partitions.length) await client.admin().addPartitions(info.name, { partitions })
  const hasDrifted = conditionIn(topic, 'Ready')?.status === 'True' && copiesOf(info) !== copies
  if (copies !== undefined && (hasDrifted || !isInForce(topic))) {
    await manage(client, 'replicate', { names: [info.name], copies })
  }
}

/** For a resource that is being deleted, and is the only one for its topic. */
export async function deleteTopic({ kubernetes, reporter }: Context, client: Client, topic: Topic): Promise<void> {
  const name = nameInCluster(topic)
  const found = await infoOf(client, name)
  if (topic.spec.deletionPolicy === 'Delete' && found !== undefined && found.topicId === topic.status?.topicId) {
    await client.admin().deleteTopic(name)
    await reporter.announce(topic, { reason: 'Deleted', message: `Deleted the topic ${name} with its records.` })
  }
  await releaseTopic(kubernetes, topic)
}

async function holdTopic(kubernetes: Kubernetes, topic: Topic): Promise<void> {
  const { finalizers = [], resourceVersion } = topic.metadata
  if (finalizers.includes(finalizer)) return
  await kubernetes.patch(topic, { metadata: { resourceVersion, finalizers: [...finalizers, finalizer] } })
}

/** Lets Kubernetes delete the resource without waiting for the operator. */
export async function releaseTopic(kubernetes: Kubernetes, topic: Topic): Promise<void> {
  const { finalizers = [], resourceVersion } = topic.metadata
  if (!finalizers.includes(finalizer)) return
  const others = finalizers.filter((name) => name !== finalizer)
  await kubernetes.patch(topic, { metadata: { resourceVersion, finalizers: others } })
}

async function infoOf(client: Client, name: string): Promise<TopicInfo | undefined> {
  return (await client.admin().listTopics({ names: [name] }))[0]
}

/** Undefined while the partitions differ. */
function copiesOf({ partitions }: TopicInfo): number | undefined {
  const [count, other] = new Set(partitions.map(({ replicas }) => replicas.length))
  return other === undefined ? count : undefined
}
