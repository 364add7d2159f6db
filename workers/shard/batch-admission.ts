/**
 * Decides whether a produced batch may enter a partition, and reads from it what appending needs.
 * Runs on: shard worker, once per batch. Touches: the request ring's bytes (reads).
 * It uses free functions on primitives and one reused result, so that nothing is allocated.
 */
import { readInt64 } from '#core/base/bytes/int64.js'
import type { TopicConfig } from '#core/base/config/topic-config.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { isBadDelay, isBadTime } from '#core/storage/log/bad-records.js'
import { refusalCode } from '#core/storage/log/batch-refusal.js'
import { checkCopiedBatch, isCopied, missingRecordsOf } from '#core/storage/log/copied-batch.js'
import { anyKeys } from '#core/storage/log/key-rules.js'
import {
  BatchAttribute,
  BatchLayout,
  type BatchProblem,
  batchSizeBytes,
  checkProducedBatch,
  validateBatch,
} from '#core/storage/log/record-batch.js'
import { RecordCheck } from '#core/storage/log/record-check.js'

/** Filled by `admitBatch` when it returns 0. */
export interface BatchFacts {
  /** The number of offsets that the batch occupies. */
  recordCount: number
  /** -1 if the batch has no producer id. */
  producerId: number
  producerEpoch: number
  baseSequence: number
  isTransactional?: boolean
  /** The earliest and latest record timestamps. For a compressed batch they come from the header. */
  minTimestamp: number
  maxTimestamp: number
  /** Set with a refusal: the index of the bad record, or the invalid timestamp. -1 if there is no detail. */
  refusalDetail: number
}

const records = new RecordCheck()

/** Returns 0 if the batch is accepted, or else a code from `refusalCode`. */
export function admitBatch(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  lengthBytes: number,
  config: TopicConfig,
  nowMs: number,
  facts: BatchFacts,
  keys = anyKeys,
): number {
  facts.refusalDetail = -1
  const { takesCopies } = config
  if (isCopied(view, at, lengthBytes) !== takesCopies) return refusalCode(takesCopies ? 'migrating' : 'copied')
  // The source already accepted a copied batch, perhaps under earlier settings, so its size and timestamps aren't
  // checked.
  if (lengthBytes > config.maxMessageBytes && !takesCopies) return errorTable.MESSAGE_TOO_LARGE.code
  records.keys = takesCopies ? anyKeys : keys
  records.dueDelta = Number.NEGATIVE_INFINITY
  const problem = problemOf(bytes, view, at, lengthBytes, facts, config.access !== 'open')
  if (problem !== 'ok') return refusalCode(problem)
  facts.recordCount = view.getInt32(at + BatchLayout.lastOffsetDeltaAt) + 1
  facts.producerId = readInt64(view, at + BatchLayout.producerIdAt)
  facts.producerEpoch = view.getInt16(at + BatchLayout.producerEpochAt)
  facts.baseSequence = view.getInt32(at + BatchLayout.baseSequenceAt)
  facts.isTransactional = (view.getUint16(at + BatchLayout.attributesAt) & BatchAttribute.transactional) !== 0
  // A power cut could lose the records or the marker of a transaction that is committed elsewhere.
  if (facts.isTransactional && config.flush !== 'commit') return refusalCode('unsynced')
  if (facts.isTransactional && view.getInt32(at + BatchLayout.leaderEpochAt) < 0) return refusalCode('transactional')
  if (!takesCopies && hasBadDelay(view, at, config, nowMs)) {
    facts.refusalDetail = records.dueIndex
    return refusalCode('delay')
  }
  if (config.hasAppendTimes) facts.minTimestamp = facts.maxTimestamp = Math.floor(nowMs)
  return takesCopies || config.hasAppendTimes ? 0 : checkTimes(facts, config, nowMs)
}

function problemOf(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  lengthBytes: number,
  facts: BatchFacts,
  isFromArchive: boolean,
): BatchProblem | 'ok' {
  const problem = validateBatch(bytes, view, at, lengthBytes)
  if (problem !== 'ok') return problem
  if (batchSizeBytes(view, at) !== lengthBytes) return 'length'
  const refused = isCopied(view, at, lengthBytes)
    ? checkCopiedBatch(view, at, isFromArchive)
    : checkProducedBatch(view, at)
  if (refused !== 'ok') return refused
  const isCompressed = (view.getUint16(at + BatchLayout.attributesAt) & BatchAttribute.codecMask) !== 0
  // A shard has accepted the records of an archived batch before, perhaps under the rules of an earlier release.
  return isCompressed || isFromArchive ? readTimes(view, at, facts) : checkRecords(bytes, view, at, lengthBytes, facts)
}

function readTimes(view: DataView, at: number, facts: BatchFacts): 'ok' {
  facts.minTimestamp = readInt64(view, at + BatchLayout.baseTimestampAt)
  facts.maxTimestamp = readInt64(view, at + BatchLayout.maxTimestampAt)
  return 'ok'
}

function checkRecords(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  lengthBytes: number,
  facts: BatchFacts,
): BatchProblem | 'ok' {
  const count = view.getInt32(at + BatchLayout.recordCountAt)
  records.maxMissing = missingRecordsOf(view, at)
  const problem = records.check(bytes, at + BatchLayout.recordsAt, at + lengthBytes, count)
  if (problem !== 'ok') {
    facts.refusalDetail = records.index
    return problem
  }
  if (count === 0) return readTimes(view, at, facts)
  const baseTimestamp = readInt64(view, at + BatchLayout.baseTimestampAt)
  facts.minTimestamp = baseTimestamp + records.minDelta
  facts.maxTimestamp = baseTimestamp + records.largestDelta
  const areExact = Number.isSafeInteger(facts.minTimestamp) && Number.isSafeInteger(facts.maxTimestamp)
  return areExact ? 'ok' : 'number'
}

/** A front end has checked the records of a compressed batch. */
function hasBadDelay(view: DataView, at: number, config: TopicConfig, nowMs: number): boolean {
  if (records.dueDelta === Number.NEGATIVE_INFINITY) return false
  return isBadDelay(readInt64(view, at + BatchLayout.baseTimestampAt) + records.dueDelta, config, nowMs)
}

function checkTimes(facts: BatchFacts, config: TopicConfig, nowMs: number): number {
  const { minTimestamp, maxTimestamp } = facts
  const oldest = minTimestamp === -1 ? maxTimestamp : minTimestamp
  if (maxTimestamp - nowMs > config.timestampAfterMaxMs) facts.refusalDetail = maxTimestamp
  else if (isBadTime(oldest, config, nowMs)) facts.refusalDetail = oldest
  else return 0
  return errorTable.INVALID_TIMESTAMP.code
}
