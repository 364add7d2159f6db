/**
 * Finds the timestamp of a consumer's first unread record. Its lag in seconds counts from that time.
 * Runs on: shard worker. Touches: the journal's memory; segments and their indexes, reading.
 */
import { BatchAttribute, type RecordBatchView } from '#core/storage/log/record-batch.js'
import { findInBatch } from '#core/storage/log/time-in-batch.js'
import type { Partition } from '../partition.js'
import { isInMemory, readCost, unlessDamaged, walkData } from './header-walk.js'
import { counterOf } from './record-counter.js'

export interface UnreadTime {
  /** -1 if there is no such record, it has no timestamp, only a future due time is known, or the disk read fails. */
  readonly timeMs: number
  /** The time is that of a neighbour. The record at this offset has the true one, but a shard can't read it. Or -1. */
  readonly roughOffset: number
}

/** Enough to pass a few thousand markers and aborted batches. */
const budgetBytes = 8 * readCost
const maxReadBytes = 1 << 20
/** The records of a batch that is written within this time count as equally old. */
const roughMs = 100
const none: UnreadTime = { timeMs: -1, roughOffset: -1 }

/** `offset` is the next offset to read. */
export function timeOfUnread(partition: Partition, offset: number, nowMs: number): UnreadTime {
  if (offset >= partition.highWatermark) return none
  const found = timeFrom(partition, Math.max(offset, partition.logStartOffset))
  // The archive has the record. Until a front end has found it there, the oldest local one stands in.
  const roughOffset = offset < partition.logStartOffset ? offset : found.roughOffset
  const isDueTime = partition.config.hasDelays && found.timeMs > nowMs
  return { timeMs: found.timeMs > 0 && !isDueTime ? found.timeMs : -1, roughOffset }
}

function timeFrom(partition: Partition, fromOffset: number): UnreadTime {
  // A group that stands still would otherwise cost a read from the disk each time.
  const tally = isInMemory(partition, fromOffset) ? undefined : counterOf(partition).tallyFrom(fromOffset)
  if (tally?.first !== undefined) return tally.first
  let found = none
  const range = { fromOffset, endOffset: partition.highWatermark }
  walkData(partition, range, { bytes: budgetBytes }, (header, isData, whole) => {
    found = isData ? timeIn(header, fromOffset, whole) : { timeMs: header.maxTimestamp, roughOffset: -1 }
    if (!isData || found === none) return true
    if (tally !== undefined && header.lastOffset < partition.lastStableOffset) tally.first = found
    return false
  })
  return found
}

function timeIn(header: RecordBatchView, fromOffset: number, whole: () => RecordBatchView): UnreadTime {
  const { baseOffset, baseTimestamp, maxTimestamp, attributes, codec, sizeBytes } = header
  if ((attributes & BatchAttribute.logAppendTime) !== 0 || maxTimestamp < 0)
    return { timeMs: maxTimestamp, roughOffset: -1 }
  const isFirst = fromOffset <= baseOffset && header.recordCount > header.lastOffsetDelta
  if (isFirst && baseTimestamp >= 0) return { timeMs: baseTimestamp, roughOffset: -1 }
  if (codec === 0 && sizeBytes <= maxReadBytes) {
    const record = unlessDamaged(() => findInBatch(whole(), 0, fromOffset), undefined)
    return record === undefined ? none : { timeMs: record.timestamp, roughOffset: -1 }
  }
  const isNarrow = Math.abs(maxTimestamp - baseTimestamp) <= roughMs
  const timeMs = baseTimestamp < 0 ? maxTimestamp : Math.min(baseTimestamp, maxTimestamp)
  return { timeMs, roughOffset: isNarrow ? -1 : Math.max(fromOffset, baseOffset) }
}
