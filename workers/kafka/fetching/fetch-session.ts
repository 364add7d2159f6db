/**
 * A connection's fetch session (KIP-227). The client names only the partitions whose offsets have moved, and the
 * response only those with news. Quiet partitions are surveyed only every `surveyAllMs`.
 * Runs on: Kafka worker. Touches: the partition watch.
 */
import { randomInt } from 'node:crypto'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { PartitionEnd } from '#core/threads/mailbox/shard-frames.js'
import type * as kafka from '#core/wire/kafka/messages.generated.js'
import type { ChangeListener, PartitionWatch } from './partition-watch.js'
import type { FetchPartitionState, NamedTopic } from './fetch-partition.js'
import type { SiblingCounts } from '../siblings/sibling-counts.js'

const maxEpoch = 0x7fff_ffff
/** No topic has a longer name. */
const maxNameLength = 249
/** Shards don't report everything, such as a lost lead. This is below the usual wait of a fetch, 500 ms. */
const surveyAllMs = 400

const countKey = 'fetch partitions'

export class SessionPartition implements ChangeListener {
  readonly topic: NamedTopic
  asked: kafka.FetchRequestFetchPartition
  /** -1 until a fetch has found the partition. */
  partitionId = -1
  /** What the shard last reported. */
  end: PartitionEnd | undefined
  /** The offsets in the last response that included this partition. */
  private lastSent = { highWatermark: -1, lastStableOffset: -1, logStartOffset: -1 }
  private readonly onChange: (partition: SessionPartition) => void

  constructor(
    topic: NamedTopic,
    asked: kafka.FetchRequestFetchPartition,
    onChange: (partition: SessionPartition) => void,
  ) {
    this.topic = topic
    this.asked = asked
    this.onChange = onChange
  }

  changed(end: PartitionEnd): void {
    this.end = end
    this.onChange(this)
  }

  /** Remembers the answer's offsets. Returns whether the response has to include it. */
  noteAnswer({
    errorCode,
    records,
    highWatermark,
    lastStableOffset,
    logStartOffset,
  }: FetchPartitionState['answer']): boolean {
    const { lastSent } = this
    const isSameEnd = lastSent.highWatermark === highWatermark && lastSent.lastStableOffset === lastStableOffset
    if (isSameEnd && lastSent.logStartOffset === logStartOffset && errorCode === 0) return records!.length > 0
    // No answer has the high watermark -2, so the first one after an error is always sent.
    this.lastSent = { highWatermark: errorCode === 0 ? highWatermark : -2, lastStableOffset, logStartOffset }
    return true
  }
}

export class FetchSession {
  readonly id = randomInt(1, maxEpoch)
  /** The epoch of the next request. */
  epoch = 1
  readonly hasTopicIds: boolean
  /** The running fetch sets this, to hear of partitions that it doesn't cover. */
  onChange: (() => void) | undefined
  private readonly watch: PartitionWatch
  private readonly counts: SiblingCounts
  private readonly partitions = new Map<string, SessionPartition>()
  /** The partitions that the next fetch has to look at, in the order in which they get to send records. */
  private active = new Set<SessionPartition>()
  private readonly covered = new Set<SessionPartition>()
  private uncovered: SessionPartition[] = []
  private surveyedAllMs = 0
  private readonly noteChange = (partition: SessionPartition): void => {
    this.active.add(partition)
    if (this.onChange === undefined || this.covered.has(partition)) return
    this.covered.add(partition)
    this.uncovered.push(partition)
    this.onChange()
  }

  constructor({ watch, counts }: { watch: PartitionWatch; counts: SiblingCounts }, hasTopicIds: boolean) {
    this.counts = counts
    this.watch = watch
    this.hasTopicIds = hasTopicIds
  }

  get isEmpty(): boolean {
    return this.partitions.size === 0
  }

  /** Returns false if the request can't be kept. The session must then be closed. */
  update({ topics, forgottenTopicsData, sessionEpoch }: kafka.FetchRequest): boolean {
    this.epoch = sessionEpoch === maxEpoch ? 1 : sessionEpoch + 1
    for (const topic of forgottenTopicsData) for (const index of topic.partitions) this.forget(keyOf(topic, index))
    for (const { topic, topicId, partitions } of topics) {
      if (topic.length > maxNameLength) return false
      const named = { topic, topicId }
      for (const asked of partitions) if (!this.put(named, asked)) return false
    }
    return true
  }

  private put(topic: NamedTopic, asked: kafka.FetchRequestFetchPartition): boolean {
    const key = keyOf(topic, asked.partition)
    let partition = this.partitions.get(key)
    if (partition === undefined) {
      if (this.counts.total(countKey) >= fixedLimits.kafkaSessionPartitions) return false
      this.counts.add(countKey, 1)
      this.partitions.set(key, (partition = new SessionPartition(topic, asked, this.noteChange)))
    }
    partition.asked = asked
    this.active.add(partition)
    return true
  }

  private forget(key: string): void {
    const partition = this.partitions.get(key)
    if (partition === undefined) return
    this.counts.add(countKey, -1)
    this.partitions.delete(key)
    this.active.delete(partition)
    this.watch.delete(partition)
  }

  /** Returns the partitions that a fetch has to survey. */
  beginFetch(nowMs: number): SessionPartition[] {
    if (nowMs - this.surveyedAllMs >= surveyAllMs) {
      this.surveyedAllMs = nowMs
      for (const partition of this.partitions.values()) this.active.add(partition)
    }
    const partitions = [...this.active]
    this.active.clear()
    for (const partition of partitions) this.covered.add(partition)
    return partitions
  }

  /** Call it before the survey, which makes the shard report the next change. */
  found(partition: SessionPartition, partitionId: number): void {
    if (partition.partitionId === partitionId || this.isEmpty) return
    this.watch.delete(partition)
    partition.partitionId = partitionId
    this.watch.add(partition)
  }

  /** Returns the other partitions that have changed since the fetch began, each once. */
  takeUncovered(): SessionPartition[] {
    return this.uncovered.splice(0)
  }

  /** A partition stays active until a survey finds it fully read. Those that have just sent records go last. */
  endFetch(waiting: readonly SessionPartition[], served: readonly SessionPartition[]): void {
    for (const partition of served) this.active.delete(partition)
    this.active = new Set([...waiting, ...this.active, ...served])
    this.covered.clear()
    this.uncovered = []
    this.onChange = undefined
  }

  close(): void {
    for (const key of this.partitions.keys()) this.forget(key)
  }
}

function keyOf({ topic, topicId }: NamedTopic, index: number): string {
  return `${index} ${topic === '' ? topicId : topic}`
}
