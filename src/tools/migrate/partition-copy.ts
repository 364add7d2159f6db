/**
 * The copy of one partition: how far it has come, and what holds it up.
 * Runs on: main. Touches: both clusters, reading, when it is opened.
 *
 * Any failure closes it. Opening it again believes nothing from before: it goes on where the target's log ends, after
 * checking that the last records there are the source's. A restart, a new leader and a lost answer are all that case.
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

/** Lasts from an opening to the next failure. It is ahead of what is written by the chunk under way. */
export interface Cursor extends Position {
  readonly copy: PartitionCopy
  readonly leaderId: number
  targetEnd: number
}

export interface Chunk {
  readonly cursor: Cursor
  readonly batches: readonly Outgoing[]
  readonly targetEnd: number
  /** The source is read up to here. */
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
  /** All of the source below this offset is on the target; -1 until it is first opened. */
  copiedOffset = -1
  /** Offsets without records wait for the next batch, except in the run that finishes. See `exactChunk`. */
  holdsLastGap = false
  /** The source's log start, as far as it is known. */
  sourceStartOffset = 0
  /** The target's log start, as far as it is known. */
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

  /** All records below this offset are on the target. Its log ends at `copiedOffset`, which may be a gap earlier. */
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

  /** Both offsets are the source's. What either side has deleted is left out. */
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
   * A fetch without committed records would become a batch without records, and some clients crash at two of those in a
   * row. So a gap waits, and grows, until records follow it. Only what the source has deleted is written at once.
   */
  private exactChunk({ offset, targetEnd }: Cursor, committed: Committed): Outgoing[] {
    const waits = committed.batches.length === 0 && (this.holdsLastGap || committed.isAtEnd !== true)
    if (!waits) return exactBatches(committed, offset, targetEnd)
    const nextOffset = Math.min(this.sourceStartOffset, committed.nextOffset)
    return nextOffset > targetEnd ? exactBatches({ ...committed, nextOffset }, nextOffset, targetEnd) : []
  }

  /** All batches of the chunk are on the target. */
  completed({ targetEnd, nextOffset }: Chunk): void {
    this.reached(targetEnd)
    if (this.route.keepsOffsets) this.heldOffset = nextOffset
  }

  /** The target's log ends here now. */
  reached(targetEnd: number): void {
    this.copiedOffset = this.map.sourceOf(targetEnd)
    this.lastFailure = undefined
  }

  /** Another process may have written there first, which is no trouble. If so, the next try is at a later offset. */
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
    // On a grid, so that partitions with the same trouble share their requests.
    const stepMs = Math.min(longestRetryMs, firstRetryMs * 2 ** count)
    this.retryMs = Math.ceil(nowMs / stepMs) * stepMs
  }
}
