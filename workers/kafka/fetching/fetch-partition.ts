/**
 * One partition of a Fetch request, and its part of the response.
 * Runs on: Kafka worker. Touches: nothing.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { noBytes } from '#core/wire/kafka/kafka-wire.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import type { PartitionEnd } from '#core/threads/mailbox/shard-frames.js'
import { readCommitted } from '../apis/offsets.js'
import { kafkaCodeOf } from '../kafka-errors.js'
import type { Watcher } from './partition-watch.js'

/** All answers share its inner objects. Records are never null, which librdkafka would reject. */
const blank = { ...kafka.defaultFetchResponsePartitionData(), highWatermark: -1, records: noBytes }

/** A request names a topic in one of the two ways. */
export type NamedTopic = Pick<kafka.FetchRequestFetchTopic, 'topic' | 'topicId'>

type Asked = Pick<kafka.FetchRequestFetchPartition, 'partition' | 'fetchOffset' | 'partitionMaxBytes'>

/** A state that is read ahead isn't watched, and must not keep its poll's response in memory. */
const ignoreChange = (): void => undefined

export class FetchPartitionState implements Watcher {
  readonly partitionId: number
  /** The offset to read from. It advances past an empty batch at the end of the log, which the response then holds. */
  offset: number
  /** The offset after the answer's batches, and the number of their records. */
  nextOffset: number
  recordCount = 0
  readonly maxBytes: number
  readonly readsUncommitted: boolean
  readonly answer: kafka.FetchResponsePartitionData
  /** Infinity if there are records of unknown size. */
  availableBytes = 0
  /** The bytes available at the last survey. A change notification doesn't include a size. */
  surveyedBytes = 0
  private readonly onChange: (wanted: FetchPartitionState) => void

  constructor(
    partitionId: number,
    asked: Asked,
    isolationLevel: number,
    onChange: (wanted: FetchPartitionState) => void,
  ) {
    this.readsUncommitted = isolationLevel !== readCommitted
    this.partitionId = partitionId
    this.offset = this.nextOffset = asked.fetchOffset
    this.maxBytes = Math.max(1, asked.partitionMaxBytes)
    this.answer = { ...blank, partitionIndex: asked.partition }
    if (this.readsUncommitted) this.answer.abortedTransactions = null
    this.onChange = onChange
  }

  get hasRecords(): boolean {
    return this.answer.errorCode === 0 && this.availableBytes > 0
  }

  get isBeyondEnd(): boolean {
    return this.answer.errorCode === 0 && this.offset > this.answer.highWatermark
  }

  /** Where this reader has to stop. */
  get endOffset(): number {
    return this.readsUncommitted ? this.answer.highWatermark : this.answer.lastStableOffset
  }

  /** Returns what the client is likely to ask for next, or undefined if it has all records. */
  rest(maxBytes: number): FetchPartitionState | undefined {
    const { answer, readsUncommitted, nextOffset, endOffset } = this
    if (answer.errorCode !== 0 || nextOffset >= endOffset) return undefined
    const asked = { partition: answer.partitionIndex, fetchOffset: nextOffset, partitionMaxBytes: maxBytes }
    const rest = new FetchPartitionState(this.partitionId, asked, readsUncommitted ? 0 : readCommitted, ignoreChange)
    rest.availableBytes = this.recordCount > 0 ? Number.POSITIVE_INFINITY : this.availableBytes
    return rest
  }

  surveyed(end: PartitionEnd, availableBytes = end.availableBytes): void {
    this.learn(end)
    this.surveyedBytes = this.availableBytes = availableBytes
  }

  private learn({ code, highWatermark, lastStableOffset, logStartOffset, availableBytes }: PartitionEnd): void {
    const isGone = code === 0 && this.offset < logStartOffset
    this.note(isGone ? errorTable.OFFSET_OUT_OF_RANGE.code : code, highWatermark, logStartOffset)
    this.answer.lastStableOffset = lastStableOffset
    this.availableBytes = availableBytes
  }

  changed(end: PartitionEnd): void {
    this.learn(end)
    if (this.endOffset > this.offset) this.availableBytes = Number.POSITIVE_INFINITY
    this.onChange(this)
  }

  note(code: number, highWatermark: number, logStartOffset: number): void {
    const { answer } = this
    answer.errorCode = kafkaCodeOf(code, 'fetch')
    if (code !== 0) answer.records = noBytes
    answer.highWatermark = highWatermark
    answer.logStartOffset = logStartOffset
  }

  /**
   * A successful read reports only the end offset that applies to this reader. The other end offset comes from the
   * survey.
   */
  read(endOffset: number, logStartOffset: number): void {
    const { answer } = this
    this.note(0, Math.max(endOffset, answer.highWatermark), logStartOffset)
    if (!this.readsUncommitted) answer.lastStableOffset = endOffset
  }
}
