/**
 * The committed offsets of one group.
 * Runs on: shard workers. Touches: itself.
 * The log's keys use the topic's name, so this table does too. A topic that was deleted and recreated has the same name
 * but a new id, and the old topic's offsets don't count for it.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'

export interface StoredOffset {
  readonly topicId: Uuid
  /** The next offset to read. */
  readonly offset: number
  readonly leaderEpoch: number
  readonly metadata: string
  readonly committedMs: number
  /** The end of the retention time that a Kafka client asked for. The offset doesn't expire before it. */
  readonly keptUntilMs?: number | undefined
}

/** The table's own copy, which a later commit changes in place. */
type OwnOffset = { -readonly [Field in keyof StoredOffset]: StoredOffset[Field] }

/** A topic as far as its offsets are concerned. */
interface NamedTopic {
  readonly topicId: Uuid
  readonly name: string
}

/** Roughly what an offset takes on the heap, without its text. */
const offsetHeapBytes = 150

export class OffsetTable {
  private readonly topics = new Map<string, Map<number, OwnOffset>>()
  private count = 0
  private textLength = 0

  get size(): number {
    return this.count
  }

  /** Counts the offsets of the topics that `isWanted` accepts. */
  sizeOf(isWanted: (topicName: string) => boolean): number {
    let count = 0
    for (const [topicName, { size }] of this.topics) if (isWanted(topicName)) count += size
    return count
  }

  /** The total length of the offsets' metadata, in characters. */
  get metadataLength(): number {
    return this.textLength
  }

  get heapBytes(): number {
    return this.count * offsetHeapBytes + this.textLength
  }

  /** Valid until the next commit for the partition. */
  get({ topicId, name }: NamedTopic, partition: number): StoredOffset | undefined {
    const offset = this.topics.get(name)?.get(partition)
    return offset?.topicId === topicId ? offset : undefined
  }

  /** What the log has for a key, whichever topic it is about. */
  stored(topicName: string, partition: number): StoredOffset | undefined {
    return this.topics.get(topicName)?.get(partition)
  }

  set(topicName: string, partition: number, offset: StoredOffset): void {
    let partitions = this.topics.get(topicName)
    if (partitions === undefined) {
      partitions = new Map()
      this.topics.set(topicName, partitions)
    }
    const known = partitions.get(partition)
    this.textLength += offset.metadata.length - (known?.metadata.length ?? 0)
    if (known === undefined) {
      this.count++
      partitions.set(partition, { ...offset })
      return
    }
    // Update in place: one long-lived object costs the garbage collector more than ten short-lived ones.
    known.topicId = offset.topicId
    known.offset = offset.offset
    known.leaderEpoch = offset.leaderEpoch
    known.metadata = offset.metadata
    known.committedMs = offset.committedMs
    // Most offsets never get this field.
    if (known.keptUntilMs !== offset.keptUntilMs) known.keptUntilMs = offset.keptUntilMs
  }

  delete(topicName: string, partition: number): void {
    const partitions = this.topics.get(topicName)
    const earlier = partitions?.get(partition)
    if (partitions === undefined || earlier === undefined) return
    partitions.delete(partition)
    if (partitions.size === 0) this.topics.delete(topicName)
    this.count--
    this.textLength -= earlier.metadata.length
  }

  /** Offsets may be added or removed during the iteration. Those that stay are visited once. */
  *entries(): Generator<readonly [topicName: string, partition: number, offset: StoredOffset]> {
    for (const [topicName, partitions] of this.topics) {
      for (const [partition, offset] of partitions) yield [topicName, partition, offset]
    }
  }
}
