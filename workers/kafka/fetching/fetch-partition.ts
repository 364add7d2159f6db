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

export function answerOf(partitionIndex: number, errorCode: number): kafka.FetchResponsePartitionData {
  return { ...blank, partitionIndex, errorCode }
}

export class FetchPartitionState implements Watcher {
  readonly partitionId: number
  /** The offset to read from. It advances past an empty batch at the end of the log, which the response then holds. */
  offset: number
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
    asked: kafka.FetchRequestFetchPartition,
    isolationLevel: number,
    onChange: (wanted: FetchPartitionState) => void,
  ) {
    this.readsUncommitted = isolationLevel !== readCommitted
    this.partitionId = partitionId
    this.offset = asked.fetchOffset
    this.maxBytes = Math.max(1, asked.partitionMaxBytes)
    this.answer = answerOf(asked.partition, 0)
    if (this.readsUncommitted) this.answer.abortedTransactions = null
    this.onChange = onChange
  }

  get hasRecords(): boolean {
    return this.answer.errorCode === 0 && this.availableBytes > 0
  }

  get isBeyondEnd(): boolean {
    return this.answer.errorCode === 0 && this.offset > this.answer.highWatermark
  }

  surveyed(end: PartitionEnd): void {
    this.learn(end)
    this.surveyedBytes = end.availableBytes
  }

  private learn({ code, highWatermark, lastStableOffset, logStartOffset, availableBytes }: PartitionEnd): void {
    const isGone = code === 0 && this.offset < logStartOffset
    this.note(isGone ? errorTable.OFFSET_OUT_OF_RANGE.code : code, highWatermark, logStartOffset)
    this.answer.lastStableOffset = lastStableOffset
    this.availableBytes = availableBytes
  }

  changed(end: PartitionEnd): void {
    this.learn(end)
    const endOffset = this.readsUncommitted ? end.highWatermark : end.lastStableOffset
    if (endOffset > this.offset) this.availableBytes = Number.POSITIVE_INFINITY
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
