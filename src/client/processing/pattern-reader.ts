/**
 * Reads all topics whose names match a pattern, including those created later, without a group.
 * Runs on: main thread of clients, browsers. Touches: the consumer's feed, the connection.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicInfo } from '#core/wire/protocol/codecs.generated.js'
import type { ConnectionUser } from '../connection.js'
import type { OffsetLookUp } from '../start-point.js'
import { metadataCall } from '../topics.js'
import { type ConsumerDriver, type DrivenConsumer, warn } from './consumer-driver.js'

const lookAgainMs = 5000

export class PatternReader implements ConsumerDriver {
  private readonly consumer: DrivenConsumer
  private readonly pattern: RegExp
  private readonly user: ConnectionUser
  private lookedAtMs = 0
  private isLooking = false

  constructor(consumer: DrivenConsumer) {
    this.consumer = consumer
    this.pattern = consumer.options.topics as RegExp
    this.user = {
      ready: () => void this.lookAgain(),
      lost: () => {},
      refused: () => {},
      tick: (nowMs) => {
        if (nowMs - this.lookedAtMs >= lookAgainMs) void this.lookAgain()
      },
    }
  }

  async start(): Promise<void> {
    const { feed, connection, options } = this.consumer
    await this.look(options.from ?? 'earliest')
    feed.driver = this
    feed.setMayEnd(feed.isUntilEnd)
    if (!feed.isUntilEnd) connection.addUser(this.user)
  }

  private async lookAgain(): Promise<void> {
    if (this.isLooking) return
    this.isLooking = true
    try {
      // Read a new topic from the start, because all its records are new.
      await this.look('earliest')
    } catch (error) {
      const { name, retriable } = StreamBusError.from(error)
      if (!retriable && name !== 'NETWORK_EXCEPTION') this.consumer.feed.fail(error)
    } finally {
      this.isLooking = false
    }
  }

  private async look(from: NonNullable<DrivenConsumer['options']['from']>): Promise<void> {
    const { feed, connection } = this.consumer
    this.lookedAtMs = Date.now()
    const { topics } = await connection.request(metadataCall({ all: true, names: [] }))
    const places = topics.filter(({ name }) => this.isMatch(name)).flatMap((info) => this.newPartitionsOf(info))
    const ids = places.map(({ info, partition }) => info.partitions[partition]!.partitionId)
    const lookUp: OffsetLookUp = (id, timestampMs) => feed.lookUp(id, timestampMs)
    const offsets = await this.consumer.topics.startPoints.offsets(from, ids, lookUp)
    feed.add(places.map((place, index) => ({ ...place, startOffset: offsets.get(ids[index]!)! })))
  }

  private isMatch(name: string): boolean {
    // A pattern with the g flag remembers where its last match ended.
    this.pattern.lastIndex = 0
    return this.pattern.test(name)
  }

  private newPartitionsOf(info: TopicInfo): { info: TopicInfo; partition: number }[] {
    const { parts } = this.consumer.feed
    return info.partitions
      .filter(({ partition }) => !parts.some((part) => part.topicId === info.topicId && part.partition === partition))
      .map(({ partition }) => ({ info, partition }))
  }

  taking(): void {}

  isSure(): boolean {
    return true
  }

  topicGone(topic: string, error: StreamBusError): void {
    const { feed, options } = this.consumer
    for (const part of feed.parts) if (part.topic === topic) void feed.letGo(part)
    warn(options, error)
  }

  leave(): Promise<void> {
    this.consumer.connection.removeUser(this.user)
    return Promise.resolve()
  }

  commit(): Promise<void> {
    const remedy = "Use consumer({ topics, group: 'NAME' })."
    return Promise.reject(
      new StreamBusError('USAGE', 'commit() stores the positions of a group or name, and there is none', { remedy }),
    )
  }
}
