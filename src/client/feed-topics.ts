/**
 * Finds the partitions of a feed's topics, and notices when a topic grows, disappears or is recreated.
 * Runs on: main thread of clients, browsers. Touches: the topic cache, the ids of the feed's partitions.
 */
import { earliestOffset } from '#core/client/subscription.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicInfo } from '#core/wire/protocol/codecs.generated.js'
import { type OffsetLookUp, startOffsets } from './start-point.js'
import { type Topics, type TopicWatcher, unknownPartition } from './topics.js'
import type { ConsumerFeed, FeedOptions } from './consumer-feed.js'

export class FeedTopics implements TopicWatcher {
  private readonly feed: ConsumerFeed
  private readonly topics: Topics
  private readonly options: FeedOptions
  private readonly onFound: () => void
  private readonly askedAgain = new Set<string>()

  /** `onFound` is called when partitions have their ids again. */
  constructor(feed: ConsumerFeed, topics: Topics, options: FeedOptions, onFound: () => void) {
    this.feed = feed
    this.topics = topics
    this.options = options
    this.onFound = onFound
  }

  topicNames(): readonly string[] {
    return this.options.topics
  }

  /** Adds the partitions of the topics that the program has named, at their start offsets. */
  async addNamed(): Promise<void> {
    const { topics, partitions, from } = this.options
    // Refresh, because the cached metadata may describe a topic that has since been deleted and recreated.
    const infos = await Promise.all(topics.map((topic) => this.topics.refresh(topic)))
    const places = infos.flatMap((info) => {
      return (partitions ?? info.partitions.map((one) => one.partition)).map((partition) => {
        const found = info.partitions[partition]
        if (found === undefined) throw unknownPartition(info, partition)
        return { info, partition, partitionId: found.partitionId }
      })
    })
    // A start point may name partitions of one topic by number.
    const numbered = new Map(places.map((place) => [infos.length > 1 ? place.partitionId : place.partition, place]))
    const lookUp: OffsetLookUp = (number, timestampMs) =>
      this.feed.lookUp(numbered.get(number)!.partitionId, timestampMs)
    const offsets = await startOffsets(
      from,
      [...numbered.keys()],
      lookUp,
      infos.length > 1 ? undefined : infos[0]?.topicId,
    )
    this.feed.setMayEnd(true)
    this.feed.add(Array.from(numbered, ([number, place]) => ({ ...place, startOffset: offsets.get(number)! })))
    if (partitions === undefined && !this.options.untilEnd && !this.feed.isClosed) this.topics.watchers.add(this)
  }

  /**
   * An added partition is read from the start, since all its records are new. A fully paused topic gets its new
   * partitions after it is resumed.
   */
  readonly topicFound = (info: TopicInfo): void => {
    const parts = this.feed.parts.filter(({ topicId }) => topicId === info.topicId)
    const added = info.partitions.slice(parts.length)
    if (added.length === 0 || parts.every(({ isPaused }) => isPaused)) return
    const places = added.map(({ partition }) => ({ info, partition, startOffset: earliestOffset }))
    for (const part of this.feed.add(places)) part.isAdded = true
  }

  /**
   * Refreshes a topic after the broker didn't recognize a partition. Reading continues only if the topic id is
   * unchanged.
   */
  lookAgain(topic: string): void {
    if (this.askedAgain.has(topic)) return
    this.askedAgain.add(topic)
    this.topics
      .refresh(topic)
      .then(
        (info) => this.adopt(info),
        (error: unknown) => {
          if (StreamBusError.is(error) && error.retriable && error.name !== 'UNKNOWN_TOPIC_OR_PARTITION') return
          this.topicGone(topic, StreamBusError.from(error))
        },
      )
      .finally(() => this.askedAgain.delete(topic))
  }

  private adopt(info: TopicInfo): void {
    for (const part of this.feed.parts) {
      if (part.topic !== info.name) continue
      if (part.topicId !== info.topicId) return this.recreated(info.name)
      // A lagging broker may not know an added partition yet. The next subscribe attempt then leads back here.
      part.partitionId = info.partitions[part.partition]?.partitionId ?? part.partitionId
    }
    this.onFound()
  }

  private recreated(topic: string): void {
    const message = `topic "${topic}" was deleted and recreated, so its offsets mean other records`
    this.topicGone(topic, new StreamBusError('UNKNOWN_TOPIC_ID', message, { remedy: 'Start a new consumer.' }))
  }

  private topicGone(topic: string, error: StreamBusError): void {
    if (this.feed.driver === undefined) this.feed.fail(error)
    else this.feed.driver.topicGone(topic, error)
  }

  /** Called when a different cluster answers at the address, so the partitions have new ids. */
  clusterChanged(): void {
    const { parts, isStarted } = this.feed
    for (const part of parts) part.partitionId = -1
    if (isStarted) for (const part of parts) this.lookAgain(part.topic)
  }

  close(): void {
    this.topics.watchers.delete(this)
  }
}
