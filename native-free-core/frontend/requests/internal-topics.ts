/**
 * Creates the broker's own topics when something needs them for the first time.
 * Runs on: front-end threads. Touches: metadata through TopicAccess.
 */
import { defaultFactor } from '#core/cluster/placement/copy-rules.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type InternalTopicName, internalTopicRows } from '#core/cluster/metadata/internal-topics.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { TopicAccess } from '../cluster-access.js'

export class InternalTopics {
  private readonly cluster: TopicAccess
  private readonly pending = new Map<InternalTopicName, Promise<void>>()

  constructor(cluster: TopicAccess) {
    this.cluster = cluster
  }

  /**
   * Returns undefined if nothing has needed the topic yet. Throws INVALID_TOPIC_EXCEPTION if a user created a topic
   * with its name.
   */
  find(name: InternalTopicName): TopicImage | undefined {
    const topic = this.cluster.image().topicByName(name)
    if (topic === undefined || topic.isInternal === true) return topic
    throw new StreamBusError(
      'INVALID_TOPIC_EXCEPTION',
      `a user created the topic ${name}, which the broker needs for itself. Copy the records that you need, then ` +
        `delete it: streambus topic delete ${name}`,
      { remedy: 'The broker creates its own topic when it next needs it.' },
    )
  }

  /** Creates it if need be; resolves when every shard has it. Rejects as creating any topic does. */
  async ensure(name: InternalTopicName, moreConfigs: TopicImage['configs'] = {}): Promise<TopicImage> {
    // Check for a pending creation, because the metadata has the topic before every shard does.
    let creation = this.pending.get(name)
    if (creation === undefined && this.find(name) === undefined) {
      creation = this.create(name, moreConfigs)
      this.pending.set(name, creation)
    }
    await creation
    const topic = this.find(name)
    if (topic !== undefined) return topic
    throw new StreamBusError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${name} was created and is missing`)
  }

  private async create(name: InternalTopicName, moreConfigs: TopicImage['configs']): Promise<void> {
    const { partitions, configs } = internalTopicRows[name]
    const isShared = name !== '__streambus_history'
    const replicationFactor = isShared ? defaultFactor(this.cluster.image()) : 1
    const topicId = this.cluster.newTopicId()
    const topic = { name, topicId, partitions, replicationFactor, configs: { ...configs, ...moreConfigs } }
    try {
      await this.cluster.change({ type: 'createInternalTopic', version: 1, ...topic })
    } catch (error) {
      // Another thread or broker created it first.
      if (!StreamBusError.is(error) || error.name !== 'TOPIC_ALREADY_EXISTS') throw error
    } finally {
      this.pending.delete(name)
    }
  }
}
