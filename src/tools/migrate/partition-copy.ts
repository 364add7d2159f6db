/**
 * The copy of one partition: its progress, and what is blocking it.
 * Runs on: main. Touches: both clusters, reading, when it is opened.
 *
 * Any failure closes the copy. Reopening trusts no earlier state: it resumes at the end of the target's log, after
 * checking that the last records there match the source. This covers restarts, leader changes and lost responses alike.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { compare, type Comparison } from './compare.js'
import { denseBatches } from './dense-batches.js'
import { exactBatches } from './exact-batches.js'
import { failure, startOver } from './failure.js'
import type { Place } from './kafka/cluster.js'
import type { Committed, Position } from './kafka/fetch.js'
import { type Bounds, placeText } from './kafka/partitions.js'
import { type Ledger, mapOf } from './ledger.js'
import { type Log, LogReader, type LongRead } from './log-reader.js'
import type { OffsetMap } from './offset-map.js'
import type { Outgoing } from './records.js'
import { matchesAny, type Route } from './route.js'
import { tombstoneMsOf } from './settings.js'
import type { BegunPlan } from './topic-plans.js'

/** Valid from an `open` until the next failure. It is ahead of what has been written by the chunk in flight. */
export interface Cursor extends Position {
  readonly copy: PartitionCopy
  readonly leaderId: number
  targetEnd: number
}

export interface Chunk {
  readonly cursor: Cursor
  readonly batches: readonly Outgoing[]
  readonly targetEnd: number
  /** The offset up to which the source has been read. */
  readonly nextOffset: number
}

export interface CopyFailure {
  readonly error: StreamBusError
  readonly sinceMs: number
  readonly count: number
}

const checkedOffsets = 32
const [firstRetryMs, longestRetryMs] = [100, 3200]

export class PartitionCopy implements Place {
  readonly topic: string
  readonly partition: number
  readonly map: OffsetMap
  plan: BegunPlan
  cursor: Cursor | undefined
  /** Everything in the source below this offset is on the target; -1 until the copy is first opened. */
  copiedOffset = -1
  /** If set, a gap at the end waits for the next batch. It is unset in the run that finishes. See `exactChunk`. */
  holdsLastGap = false
  /** The source's last known log start offset. */
  sourceStartOffset = 0
  /** The target's last known log start offset. */
  startOffset = 0
  lastFailure: CopyFailure | undefined
  retryMs = 0
  private readonly route: Route
  private heldOffset = -1
  private reportedOffset = 0
  private overtakenOffset = -1

  constructor(route: Route, plan: BegunPlan, partition: number) {
    this.route = route
    this.plan = plan
    this.topic = plan.name
    this.partition = partition
    this.map = mapOf(plan.entry, partition)
  }

  /**
   * All records below this offset are on the target. The target's log ends at `copiedOffset`, which may be lower by a
   * gap.
   */
  get coveredOffset(): number {
    return Math.max(this.copiedOffset, this.heldOffset)
  }

  get sourceLog(): Log {
    const { route, topic, partition, plan } = this
    const hasCompactedEnd = matchesAny(route.compactedEnds ?? [], topic)
    return { topic, partition, topicId: plan.source.topicId, isCompacted: plan.isCompacted, hasCompactedEnd }
  }

  async open(source: Bounds, target: Bounds, report: (event: string) => void): Promise<void> {
    const { route, map } = this
    const { leaderId, leaderEpoch } = route.source.leaderOf(this)
    const offset = map.sourceOf(target.endOffset)
    if (offset > source.endOffset) {
      throw this.diverged(`the copy has reached offset ${offset}, but ${route.source.name} ends at ${source.endOffset}`)
    }
    const fromOffset = map.sourceOf(Math.max(0, target.endOffset - checkedOffsets))
    const { difference } = await this.compare(fromOffset, offset, source, target)
    if (difference !== undefined) throw this.diverged(difference)
    if (
      Math.max(offset, this.heldOffset) < source.startOffset &&
      target.endOffset > 0 &&
      source.startOffset > this.reportedOffset
    ) {
      this.reportedOffset = source.startOffset
      const range = `offsets ${offset} to ${source.startOffset - 1}`
      report(`${placeText(this)}: ${route.source.name} deleted ${range} before they were copied`)
    }
    this.copiedOffset = offset
    this.startOffset = target.startOffset
    this.heldOffset = -1
    this.sourceStartOffset = source.startOffset
    const start = { offset: Math.max(offset, source.startOffset), targetEnd: target.endOffset, emptyEnds: [] }
    this.cursor = { ...this.sourceLog, ...start, leaderId, leaderEpoch, copy: this }
  }

  /** Both offsets are source offsets. Records that either side has deleted are skipped. */
  compare(fromOffset: number, endOffset: number, source: Bounds, target: Bounds, long?: LongRead): Promise<Comparison> {
    const { route, map, plan } = this
    const isCompacted = plan.isCompacted || plan.settings['cleanup.policy']?.includes('compact') === true
    const sourceLog = { ...this.sourceLog, isCompacted }
    const targetLog = { ...sourceLog, topicId: plan.target.topicId }
    const { finishedMs } = plan.entry
    const firstOffset = Math.max(fromOffset, source.startOffset, map.sourceOf(target.startOffset))
    const [first, end] = [map.targetOf(firstOffset), Math.min(map.targetOf(endOffset), target.endOffset)]
    return compare({
      source: new LogReader(route.source, sourceLog, firstOffset, endOffset, long),
      target: new LogReader(route.target, targetLog, first, end, long),
      map,
      isCompacted,
      later:
        long &&
        (finishedMs === undefined
          ? new LogReader(route.source, sourceLog, endOffset, source.stableOffset, long)
          : new LogReader(route.target, targetLog, end, target.stableOffset, long)),
      keepsTombstones:
        route.keepsOffsets && (finishedMs === undefined || Date.now() - finishedMs < tombstoneMsOf(plan.settings)),
      names: [route.source.name, route.target.name],
    })
  }

  diverged(what: string): StreamBusError {
    const { source, target } = this.route
    const why = `Either ${source.name} has lost records, or someone else has written to ${target.name}.`
    return failure(what, `${why} ${startOver(target.name)}`)
  }

  /** Turns what was fetched into batches for the target, and moves the cursor past it. */
  chunkOf(cursor: Cursor, committed: Committed, ledger: Ledger): Chunk {
    const { route, map, plan, partition } = this
    const batches = route.keepsOffsets
      ? this.exactChunk(cursor, committed)
      : denseBatches(committed, cursor.offset, cursor.targetEnd, {
          producerId: plan.entry.note.producerId,
          maxMessageBytes: Number(plan.settings['max.message.bytes'] ?? 1 << 20),
          sourceOf: (targetOffset) => map.sourceOf(targetOffset),
          addStep: (targetOffset, sourceOffset) => ledger.addStep(plan.entry, partition, targetOffset, sourceOffset),
        })
    const large = batches.find(({ bytes }) => bytes.length > route.batchBytes)
    if (large !== undefined) {
      const what = `the batch at offset ${map.sourceOf(large.targetOffset)} has ${large.bytes.length} bytes`
      throw failure(`${what}, more than ${route.target.name} takes`, 'See "Large records" in docs/kafka/migration.md.')
    }
    cursor.offset = committed.nextOffset
    cursor.targetEnd = batches.at(-1)?.targetEnd ?? cursor.targetEnd
    return { cursor, batches, targetEnd: cursor.targetEnd, nextOffset: cursor.offset }
  }

  /**
   * A fetch without committed records would become an empty batch, and some clients crash on two of those in a row. So
   * a gap is held back, and grows, until records follow it. Only offsets that the source has deleted are written at
   * once.
   */
  private exactChunk({ offset, targetEnd }: Cursor, committed: Committed): Outgoing[] {
    const waits = committed.batches.length === 0 && (this.holdsLastGap || committed.isAtEnd !== true)
    if (!waits) return exactBatches(committed, offset, targetEnd)
    const nextOffset = Math.min(this.sourceStartOffset, committed.nextOffset)
    return nextOffset > targetEnd ? exactBatches({ ...committed, nextOffset }, nextOffset, targetEnd) : []
  }

  /** Called when all batches of the chunk are on the target. */
  completed({ targetEnd, nextOffset }: Chunk): void {
    this.reached(targetEnd)
    if (this.route.keepsOffsets) this.heldOffset = nextOffset
  }

  /** Records the new end of the target's log. */
  reached(targetEnd: number): void {
    this.copiedOffset = this.map.sourceOf(targetEnd)
    this.lastFailure = undefined
  }

  /**
   * Another process may have written to that offset first, which is harmless. In that case the next attempt is at a
   * later offset.
   */
  refused(targetOffset: number, error: StreamBusError): void {
    const isTaken = error.name === 'OUT_OF_ORDER_SEQUENCE_NUMBER' || error.name === 'DUPLICATE_SEQUENCE_NUMBER'
    if (!isTaken || targetOffset <= this.overtakenOffset) return this.fail(error)
    this.overtakenOffset = targetOffset
    this.cursor = undefined
  }

  fail(error: StreamBusError): void {
    const nowMs = performance.now()
    const { sinceMs = nowMs, count = 0 } = this.lastFailure ?? {}
    this.cursor = undefined
    this.lastFailure = { error, sinceMs, count: count + 1 }
    // Round retry times to a grid, so that partitions with the same problem share their requests.
    const stepMs = Math.min(longestRetryMs, firstRetryMs * 2 ** count)
    this.retryMs = Math.ceil(nowMs / stepMs) * stepMs
  }
}
