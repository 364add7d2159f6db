/**
 * Commits a group's offsets, based on what was printed rather than what has arrived.
 * Runs on: main. Touches: the consumer, a timer.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ConsumedPlace, Consumer, TopicPartition } from '#src/client/index.js'

const intervalMs = 500

const keyOf = ({ topic, partition }: TopicPartition) => `${topic} ${partition}`

export class PrintedPositions {
  private readonly consumer: Consumer
  private readonly onError: (message: string) => void
  private readonly printed = new Map<string, ConsumedPlace>()
  private readonly stored = new Map<string, number>()
  private readonly released = new Set<string>()
  private readonly timer: ReturnType<typeof setInterval>
  private storing: Promise<void> = Promise.resolve()
  private isStoring = false

  constructor(consumer: Consumer, onError: (message: string) => void) {
    this.consumer = consumer
    this.onError = onError
    this.timer = setInterval(() => {
      if (!this.isStoring) void this.storeAll()
    }, intervalMs)
  }

  add(place: ConsumedPlace): void {
    this.printed.set(keyOf(place), place)
  }

  /** Drops the positions of partitions that moved to another consumer, or are newly assigned and may start anywhere. */
  forget(partitions: readonly TopicPartition[]): void {
    for (const one of partitions) {
      this.printed.delete(keyOf(one))
      this.stored.delete(keyOf(one))
      this.released.delete(keyOf(one))
    }
  }

  /** Makes the last commit for revoked partitions. A later one could arrive after the member has left. */
  async release(partitions: readonly TopicPartition[]): Promise<void> {
    await this.storeAll()
    for (const one of partitions) this.released.add(keyOf(one))
  }

  /** Never rejects. */
  storeAll(): Promise<void> {
    this.storing = this.storing.then(() => this.storeNow())
    return this.storing
  }

  private async storeNow(): Promise<void> {
    this.isStoring = true
    await Promise.all(this.places().map((place) => this.store(place)))
    this.isStoring = false
  }

  /** With a filter, the consumer's position can advance without anything being printed. */
  private places(): ConsumedPlace[] {
    const places = new Map(this.printed)
    for (const { topic, partition } of this.consumer.assigned()) {
      const nextOffset = this.consumer.position(partition, topic)
      const key = keyOf({ topic, partition })
      if (nextOffset > (places.get(key)?.nextOffset ?? -1)) places.set(key, { topic, partition, nextOffset })
    }
    for (const key of this.released) places.delete(key)
    return [...places.values()].filter((place) => place.nextOffset > (this.stored.get(keyOf(place)) ?? -1))
  }

  private async store(place: ConsumedPlace): Promise<void> {
    try {
      await this.consumer.commit(place)
      this.stored.set(keyOf(place), place.nextOffset)
    } catch (error) {
      this.onError(StreamBusError.from(error).message)
    }
  }

  end(): void {
    clearInterval(this.timer)
  }
}
