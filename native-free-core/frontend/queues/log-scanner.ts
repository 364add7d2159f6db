/**
 * Carries out a coordinator's order to look for jobs. It reports offsets and a few facts, never the records.
 * Runs on: main. Touches: the topics' records (reads), the due index.
 */
import { startAgeMsOf } from '#core/base/config/queue-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  type DuePosition,
  type FoundRange,
  isBefore,
  maxRangesPerStep,
  type ScanOrder,
  type ScanResult,
} from '#core/coordinators/share/messages.js'
import { isDelayed, keyHashOf } from '#core/storage/log/delayed-record.js'
import type { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { Account } from '../fair/account.js'
import type { FrontEndServices } from '../front-end-services.js'
import { offsetForTime } from '../reads/offset-for-time.js'
import { AsyncGate } from '../shards/async-gate.js'
import { sharedSenderOf } from '../shards/sender.js'
import { indexIn, type Piece } from './batch-cache.js'

const waitMs = 30_000
/** A scan at the end of the log asks for little, because thousands may end their wait at once. */
const tailBytes = 32 * 1024
const backlogBytes = 512 * 1024
/** Delayed records that one scan passes: about two milliseconds. */
const maxSkipped = 20_000
/** A range has one time, so it takes no more records once its first is this much older. */
const rangeSpanMs = 1000

/** What a scan has found so far. */
export class Findings {
  readonly ranges: FoundRange[] = []
  /** The first offset that it has not dealt with. */
  offset: number
  skippedCount = 0
  firstSkipped: DuePosition
  private readonly order: ScanOrder
  private readonly nowMs: number
  private left: number

  constructor(order: ScanOrder, nowMs: number) {
    this.order = order
    this.nowMs = nowMs
    this.offset = order.offset
    this.left = order.maxRecords
    this.firstSkipped = order.due
  }

  get isFull(): boolean {
    return this.left === 0 || this.ranges.length === maxRangesPerStep || this.skippedCount === maxSkipped
  }

  /** For a batch whose header says all that matters. */
  addBatch({ baseOffset, lastOffset, recordCount, baseTimestamp }: RecordBatchView): void {
    const offset = Math.max(this.offset, baseOffset)
    const count = Math.min(this.left, lastOffset + 1 - offset)
    if (recordCount === 1) this.addPlain(offset, baseTimestamp)
    else this.add({ offset, count, timeMs: baseTimestamp, keyHash: -1, isDelayed: false, isBatch: true })
  }

  addRecords(reader: RecordReader, lastOffset: number): void {
    const { hasDelays, isOrdered, due } = this.order
    while (!this.isFull) {
      if (!reader.next()) return void (this.offset = lastOffset + 1)
      const { offset, timestamp: timeMs } = reader
      // Without an index of due times, a record that isn't due yet waits in the window.
      const isLater = (hasDelays ? timeMs >= 0 : timeMs > this.nowMs) && isDelayed(reader)
      const keyHash = isOrdered ? keyHashOf(reader) : -1
      const isAfterCursor = timeMs > due.dueMs || (timeMs === due.dueMs && offset >= due.offset)
      if (isLater && hasDelays && isAfterCursor) this.skip(offset, timeMs)
      else if (isLater || keyHash >= 0)
        this.add({ offset, count: 1, timeMs, keyHash, isDelayed: isLater, isBatch: false })
      else this.addPlain(offset, timeMs)
    }
  }

  private skip(offset: number, dueMs: number): void {
    if (this.skippedCount++ === 0 || dueMs < this.firstSkipped.dueMs) this.firstSkipped = { dueMs, offset }
    this.offset = offset + 1
  }

  private addPlain(offset: number, timeMs: number): void {
    const last = this.ranges.at(-1)
    const isPlain = last !== undefined && last.keyHash < 0 && !last.isDelayed && !last.isBatch
    if (!isPlain || last.offset + last.count !== offset || Math.abs(timeMs - last.timeMs) > rangeSpanMs) {
      return this.add({ offset, count: 1, timeMs, keyHash: -1, isDelayed: false, isBatch: false })
    }
    last.count++
    this.left--
    this.offset = offset + 1
  }

  private add(range: FoundRange): void {
    this.ranges.push(range)
    this.left -= range.count
    this.offset = range.offset + range.count
  }
}

function hasDelayed(reader: RecordReader): boolean {
  while (reader.next()) if (isDelayed(reader)) return true
  return false
}

export class LogScanner {
  private readonly services: FrontEndServices
  /** Bounds the memory of the scans that don't wait. */
  private readonly backlogs: AsyncGate

  constructor(services: FrontEndServices) {
    this.services = services
    this.backlogs = new AsyncGate({ name: 'reads', window: 4, nowMs: services.context.loop.nowMs })
  }

  /** Never rejects. `onWait` gets a function that ends a wait for records. */
  async scan(order: ScanOrder, onWait: (cancel: () => void) => void): Promise<ScanResult> {
    const { offset, due } = order
    const nothing = {
      ranges: [],
      offset,
      logStartOffset: -1,
      endOffset: -1,
      skippedCount: 0,
      due,
      nextDueMs: -1,
      problem: '',
    }
    try {
      return { ...nothing, ...(await this.find(order, onWait)) }
    } catch (error) {
      return { ...nothing, problem: StreamBusError.from(error).message.slice(0, 300) }
    }
  }

  private async find(order: ScanOrder, onWait: (cancel: () => void) => void): Promise<Partial<ScanResult>> {
    const { context, queues } = this.services
    const { offset, isCommitted } = order
    const partitionId = context.cluster.image().topicById(order.topicId)?.partitions[order.partition]?.partitionId
    if (partitionId === undefined)
      throw new StreamBusError('UNKNOWN_TOPIC_ID', "this broker doesn't know the partition")
    if (order.kind === 'start') return { offset: await this.startOf(partitionId, order) }
    if (order.kind === 'due') return this.findDue(partitionId, order)
    if (order.maxRecords === 0) return this.boundsOf(partitionId, order)
    const account = this.accountOf(order)
    const read = async (maxBytes: number, maxWaitMs: number): Promise<Partial<ScanResult>> => {
      const options = { isCommitted, maxBytes, waitMs: maxWaitMs, sender: sharedSenderOf({ account }), onWait }
      const mayGoOn = order.isEmpty && maxWaitMs > 0
      let piece: Piece
      do piece = await queues.cache.read(partitionId, offset, options)
      while (mayGoOn && piece.batches.length === 0 && piece.endOffset === offset && !context.isStopping())
      if (piece.batches.length > 0) return this.findIn(piece, order)
      const { logStartOffset, endOffset } = piece
      if (offset <= endOffset) return { offset: Math.max(offset, logStartOffset), logStartOffset, endOffset }
      return this.beyondEnd(partitionId, order)
    }
    return offset < order.endOffset ? this.backlogs.run(account, () => read(backlogBytes, 0)) : read(tailBytes, waitMs)
  }

  /** Whoever created the queue pays, so that many queues on a large topic don't delay the scans of others. */
  private accountOf({ payer }: ScanOrder): Account {
    return this.services.accounts.named(payer)
  }

  private async findIn(piece: Piece, order: ScanOrder): Promise<Partial<ScanResult>> {
    const { queues, context } = this.services
    const account = this.accountOf(order)
    await context.router.turns.turn(account, 'records')
    const nowMs = context.loop.timeMs()
    const findings = new Findings(order, nowMs)
    for (let at = indexIn(piece, order.offset); at < piece.batches.length && !findings.isFull; at++) {
      const batch = piece.batches[at]!
      const { view } = batch
      const isPlain = !order.hasDelays && !order.isOrdered && view.recordCount > view.lastOffsetDelta
      if (view.isControl || view.recordCount === 0) findings.offset = view.lastOffset + 1
      else if (isPlain && view.maxTimestamp <= nowMs) findings.addBatch(view)
      else {
        const opening = queues.cache.open(piece, batch, account)
        const open = opening instanceof Promise ? await opening : opening
        // A batch from a producer whose clock is ahead stays whole.
        if (isPlain && !hasDelayed(open.readerFrom(findings.offset))) findings.addBatch(view)
        else findings.addRecords(open.readerFrom(findings.offset), view.lastOffset)
      }
    }
    const { ranges, offset, skippedCount, firstSkipped: due } = findings
    return { ranges, offset, skippedCount, due, logStartOffset: piece.logStartOffset, endOffset: piece.endOffset }
  }

  private async boundsOf(partitionId: number, { offset, isCommitted }: ScanOrder): Promise<Partial<ScanResult>> {
    const { logStartOffset, highWatermark, lastStableOffset } = await this.services.questions.describe(partitionId)
    return {
      offset: Math.max(offset, logStartOffset),
      logStartOffset,
      endOffset: isCommitted ? lastStableOffset : highWatermark,
    }
  }

  /** This copy is behind, a transaction is open, or the log has lost its unsynced end. Only the leader knows. */
  private async beyondEnd(partitionId: number, order: ScanOrder): Promise<Partial<ScanResult>> {
    const { offset: endOffset } = await this.services.questions.offsetAt(partitionId, -1)
    if (endOffset < order.offset) return { offset: endOffset, endOffset }
    await new Promise<void>((resolve) => this.services.context.loop.after(50, resolve))
    return {}
  }

  private async startOf(partitionId: number, order: ScanOrder): Promise<number> {
    const { start, isCommitted } = order
    const { questions, context } = this.services
    if (start === 'earliest') return (await questions.offsetAt(partitionId, -2)).offset
    const endOffset = isCommitted
      ? await questions.stableEnd(partitionId)
      : (await questions.offsetAt(partitionId, -1)).offset
    if (start === 'latest') return endOffset
    const sinceMs = Math.max(0, Math.floor(context.loop.timeMs()) - startAgeMsOf(start)!)
    const { offset } = await offsetForTime(
      this.services,
      { account: this.accountOf(order), isClosed: false },
      partitionId,
      sinceMs,
    )
    return offset < 0 ? endOffset : offset
  }

  private async findDue(partitionId: number, order: ScanOrder): Promise<Partial<ScanResult>> {
    const { keys, context } = this.services
    const { due: from, floorOffset, offset: belowOffset, maxRecords: limit } = order
    const untilMs = Math.floor(context.loop.timeMs())
    const query = { from, untilMs, floorOffset, belowOffset, limit }
    const { entries, next, nextDueMs } = await keys.of({ account: this.accountOf(order) }).due(partitionId, query)
    const ranges = entries.map(({ offset, dueMs: timeMs, keyHash }) => {
      return { offset, count: 1, timeMs, keyHash, isDelayed: true, isBatch: false }
    })
    return { ranges, due: isBefore(next, from) ? from : next, nextDueMs: Number.isFinite(nextDueMs) ? nextDueMs : -1 }
  }
}
