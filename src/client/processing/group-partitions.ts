/**
 * Resolves the partitions that a group's coordinator assigns into topics and start offsets.
 * Runs on: main thread of clients, browsers. Touches: the connection.
 */
import { latestOffset } from '#core/client/subscription.js'
import type { AssignedPartition, GroupPartition, TopicInfo } from '#core/wire/protocol/codecs.generated.js'
import type { Call } from '../connection.js'
import type { FeedPlace } from '../consumer-feed.js'
import { type OffsetLookUp, specialTimestamps } from '../start-point.js'
import { metadataCall, unknownTopic } from '../topics.js'
import type { DrivenConsumer } from './consumer-driver.js'
import { fetchOffsets } from './group-calls.js'

const earliest = -2

/** Identifies a partition by topic id and number, as both the client and the coordinator do. */
export const keyOf = ({ topicId, partition }: GroupPartition): string => `${topicId} ${partition}`

export class GroupPartitions {
  private readonly consumer: DrivenConsumer
  private readonly group: string
  private readonly ask: <Response>(callOf: () => Call<Response>) => Promise<Response>
  private more: readonly string[] = []
  private infos = new Map<string, TopicInfo>()

  /** `ask` retries until it gets a response. */
  constructor(consumer: DrivenConsumer, group: string, ask: GroupPartitions['ask']) {
    this.consumer = consumer
    this.group = group
    this.ask = ask
  }

  /** Throws UNKNOWN_TOPIC_OR_PARTITION. Otherwise a group would wait silently for a misspelt topic. */
  async requireTopics(more: readonly string[]): Promise<void> {
    this.more = more
    await this.lookUp()
    const known = new Set(Array.from(this.infos.values(), ({ name }) => name))
    const missing = this.consumer.names.find((name) => !known.has(name))
    if (missing !== undefined) throw unknownTopic(missing)
  }

  private async lookUp(): Promise<void> {
    const { names } = this.consumer
    const { topics } = await this.ask(() => metadataCall({ all: names.length === 0, names: [...names, ...this.more] }))
    this.infos = new Map(topics.map((info) => [info.topicId, info]))
  }

  /** Leaves out partitions whose topics the broker doesn't know. */
  async placesOf(assigned: readonly AssignedPartition[]): Promise<FeedPlace[]> {
    const isKnown = ({ topicId, partition }: AssignedPartition) =>
      this.infos.get(topicId)?.partitions[partition] !== undefined
    if (!assigned.every(isKnown)) await this.lookUp()
    const known = assigned.filter(isKnown)
    const starts = await this.newStarts(known.filter(({ offset }) => offset < 0))
    return known.map((one) => {
      const startOffset = starts.get(keyOf(one)) ?? one.offset
      return { info: this.infos.get(one.topicId)!, partition: one.partition, startOffset }
    })
  }

  /**
   * Finds the start offsets of partitions without a committed offset. `from` applies to topics that the group never
   * read. Partitions that were added to a topic later are read from the beginning, because all their records are new.
   */
  private async newStarts(added: readonly AssignedPartition[]): Promise<Map<string, number>> {
    const { feed, options } = this.consumer
    const { from = 'earliest' } = options
    const starts = new Map(added.map((one) => [keyOf(one), earliest]))
    if (added.length === 0 || from === 'earliest') return starts
    const topicIds = [...new Set(added.map(({ topicId }) => topicId))]
    const { offsets } = await this.ask(() => fetchOffsets({ group: this.group, topicIds }))
    const wasRead = new Set(offsets.map(({ topicId }) => topicId))
    const neverRead = added.filter(({ topicId }) => !wasRead.has(topicId))
    const ids = neverRead.map(({ topicId, partition }) => this.infos.get(topicId)!.partitions[partition]!.partitionId)
    const lookUp: OffsetLookUp = (id, timestampMs) => feed.lookUp(id, timestampMs)
    const found = await this.consumer.topics.startPoints.offsets(from, ids, lookUp)
    const resolving = ids.map(async (id, index) => {
      const start = found.get(id)!
      // Resolve "latest" to a real offset, so that the group can commit it.
      const offset = start === latestOffset ? (await lookUp(id, specialTimestamps.latest)).offset : start
      starts.set(keyOf(neverRead[index]!), offset)
    })
    await Promise.all(resolving)
    return starts
  }
}
