/**
 * Knows how many dead letters of each queue are pending. It reads a dead-letter topic once when somebody asks, and
 * from then on only what is new.
 * Runs on: front-end threads. Touches: the dead-letter topics (reads).
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { letterFactsOf } from '#core/wire/protocol/dead-letter-headers.js'
import { brokerAccount } from '../fair/account.js'
import type { BaseServices } from '../front-end-services.js'
import { standingsOf } from '../shards/standings.js'
import { type LetterRoom, LetterTally } from './letter-tally.js'
import { readRecords } from './read-records.js'

interface CountedTopic {
  /** By the partition's number. */
  readonly tallies: LetterTally[]
  readonly expiresMs: number
  askedMs: number
  /** Whether the last round has reached the end of every partition. */
  isWhole: boolean
  round: Promise<void> | undefined
}

/** After this long, a caller gets the count as far as it is known. */
const patienceMs = 500
/** A topic is forgotten after this long without a request. */
const interestMs = 3_600_000
const compactedMs = 300_000
const expiryIntervalMs = 10_000
const reader = { account: brokerAccount }

export class LetterCounts {
  private readonly services: BaseServices
  private readonly room: LetterRoom = { left: fixedLimits.countedLetters }
  /** By the topic's id. */
  private readonly topics = new Map<string, CountedTopic>()
  private expiredMs = 0

  constructor(services: BaseServices) {
    this.services = services
  }

  /** Resolves with undefined while the topic is being read for the first time, or can't be read. Never rejects. */
  async pendingOf(group: string, topicName: string): Promise<number | undefined> {
    const { cluster, loop } = this.services.context
    const topic = cluster.image().topicByName(topicName)
    if (topic === undefined) return 0
    const nowMs = loop.nowMs()
    this.expire(nowMs)
    const counted = this.topics.get(topic.topicId) ?? this.begin(topic, nowMs)
    counted.askedMs = nowMs
    counted.round ??= this.catchUp(topic, counted)
      .catch(() => false)
      .then((isWhole) => void Object.assign(counted, { isWhole, round: undefined }))
    await Promise.race([counted.round, new Promise<void>((resolve) => loop.after(patienceMs, resolve))])
    return counted.isWhole ? counted.tallies.reduce((sum, tally) => sum + tally.countOf(group), 0) : undefined
  }

  private begin({ topicId, configs }: TopicImage, nowMs: number): CountedTopic {
    // Compaction deletes letters without a trace, so such a topic is read again from time to time.
    const isCompacted = configs['cleanup.policy']?.includes('compact') === true
    const expiresMs = isCompacted ? nowMs + compactedMs : Number.POSITIVE_INFINITY
    const counted: CountedTopic = { tallies: [], expiresMs, askedMs: nowMs, isWhole: false, round: undefined }
    this.topics.set(topicId, counted)
    return counted
  }

  /** Requests do this, because a timer would keep the process of a closed broker alive. */
  private expire(nowMs: number): void {
    if (nowMs - this.expiredMs < expiryIntervalMs) return
    this.expiredMs = nowMs
    for (const [topicId, { tallies, expiresMs, askedMs, round }] of this.topics) {
      if (round !== undefined || nowMs < Math.min(expiresMs, askedMs + interestMs)) continue
      this.topics.delete(topicId)
      for (const tally of tallies) tally.close()
    }
  }

  /** Resolves with false if a partition can't be reached. */
  private async catchUp({ partitions }: TopicImage, { tallies }: CountedTopic): Promise<boolean> {
    const ranges = partitions.map(({ partitionId }, index) => {
      return { partitionId, fromOffset: tallies[index]?.nextOffset ?? 0 }
    })
    const standings = await standingsOf(this.services, ranges, { isPartial: true })
    if (standings.some(({ endOffset }) => endOffset < 0)) return false
    for (const [index, { logStartOffset, endOffset }] of standings.entries()) {
      const { partitionId, fromOffset } = ranges[index]!
      // The partition has lost records, or has been restored.
      if (fromOffset > endOffset) tallies[index]!.close()
      if (fromOffset > endOffset || index === tallies.length) tallies[index] = new LetterTally(this.room)
      const tally = tallies[index]!
      tally.trim(logStartOffset)
      if (tally.nextOffset >= endOffset) continue
      tally.nextOffset = await readRecords(this.services, reader, partitionId, tally.nextOffset, (record) => {
        const facts = letterFactsOf(record.headers)
        if (facts !== undefined) tally.add(facts, record.offset)
        tally.nextOffset = record.offset + 1
      })
    }
    return true
  }
}
