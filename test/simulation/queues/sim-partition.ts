/**
 * A partition of the queue's topic: real batches with transactions, retention and thinning, and a modelled due index.
 * Runs on: the process that simulates. Touches: itself.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { isBefore } from '#core/coordinators/share/messages.js'
import type { DueEntry, DuePage, DueQuery } from '#core/frontend/keys/due-query.js'
import { OpenBatch } from '#core/frontend/queues/open-batch.js'
import { delayHeader } from '#core/storage/log/delayed-record.js'
import { murmur2 } from '#core/storage/log/murmur2.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { BatchAttribute, BatchLayout, RecordBatchView } from '#core/storage/log/record-batch.js'

/** What a job does to its worker. */
export type JobKind = 'good' | 'flaky' | 'failing' | 'invalid' | 'poison' | 'marker'

export interface NewRecord {
  readonly kind: JobKind
  readonly key: string | undefined
  readonly timeMs: number
  readonly isDelayed: boolean
}

export interface SimRecord extends NewRecord {
  readonly offset: number
  state: 'committed' | 'pending' | 'aborted'
  isThinned: boolean
}

interface Batch {
  readonly records: readonly SimRecord[]
  readonly whole: Uint8Array
  bytes: Uint8Array
}

const delayHeaders = [{ key: encodeUtf8(delayHeader), value: null }]

export class SimPartition {
  /** By offset. */
  readonly records: SimRecord[] = []
  logStartOffset = 0
  /** The first offset of the open transaction. */
  private pendingOffset: number | undefined
  private readonly batches: Batch[] = []
  /** Each is called once, when the log has grown. */
  readonly waiters = new Set<() => void>()

  endOffset(isCommitted: boolean): number {
    return (isCommitted ? this.pendingOffset : undefined) ?? this.records.length
  }

  /** A record's value is its offset. */
  append(added: readonly NewRecord[], state: SimRecord['state'] = 'committed'): void {
    const first = this.records.length
    const records = added.map((record, index) => ({ ...record, offset: first + index, state, isThinned: false }))
    const builder = new RecordBatchBuilder(256)
    for (const { key, offset, timeMs, isDelayed } of records) {
      const keyBytes = key === undefined ? null : encodeUtf8(key)
      builder.append(keyBytes, encodeUtf8(String(offset)), timeMs, isDelayed ? delayHeaders : [])
    }
    const bytes = builder.finish().slice()
    const view = new DataView(bytes.buffer)
    view.setBigInt64(BatchLayout.baseOffsetAt, BigInt(first))
    if (added[0]!.kind === 'marker') view.setUint16(BatchLayout.attributesAt, BatchAttribute.control)
    if (state === 'pending') this.pendingOffset ??= first
    this.records.push(...records)
    this.batches.push({ records, whole: bytes, bytes })
    const waiters = [...this.waiters]
    this.waiters.clear()
    for (const wake of waiters) wake()
  }

  endTransaction(state: 'committed' | 'aborted', timeMs: number): void {
    if (this.pendingOffset === undefined) return
    for (const record of this.records) if (record.state === 'pending') record.state = state
    this.pendingOffset = undefined
    this.append([{ kind: 'marker', key: undefined, timeMs, isDelayed: false }])
  }

  isGone({ offset, isThinned }: SimRecord): boolean {
    return isThinned || offset < this.logStartOffset
  }

  /** Drops the records below `belowOffset` that are older than `beforeMs`. The due index keeps their entries. */
  thin(belowOffset: number, beforeMs: number): void {
    for (const batch of this.batches) {
      if (batch.records.at(-1)!.offset >= belowOffset || batch.records[0]!.kind === 'marker') continue
      for (const record of batch.records) record.isThinned ||= record.timeMs < beforeMs
      const kept = batch.records.flatMap(({ isThinned }, index) => (isThinned ? [] : [[index, index + 1] as const]))
      batch.bytes = new OpenBatch(new RecordBatchView(batch.whole)).cut(kept)
    }
  }

  /** Aborted batches are empty for a committed reader. */
  read(offset: number, isCommitted: boolean, maxBatches: number): Uint8Array {
    const endOffset = this.endOffset(isCommitted)
    const found = this.batches.filter(
      ({ records }) => records.at(-1)!.offset >= offset && records[0]!.offset < endOffset,
    )
    const parts = found.slice(0, maxBatches).map(({ records, whole, bytes }) => {
      return isCommitted && records[0]!.state === 'aborted' ? new OpenBatch(new RecordBatchView(whole)).cut([]) : bytes
    })
    return Buffer.concat(parts)
  }

  /** Like walkDue. The index has read the log up to `coverOffset`, and one walk sees at most `maxSeen` entries. */
  due(query: DueQuery, coverOffset: number, maxSeen: number): DuePage {
    const { from, untilMs, floorOffset, belowOffset, limit } = query
    const indexed = this.records
      .slice(this.logStartOffset, coverOffset)
      .filter(({ isDelayed, state }) => isDelayed && state === 'committed')
      .map(({ offset, timeMs, key }) => ({ offset, dueMs: timeMs, keyHash: hashOf(key) }))
      .filter((entry) => !isBefore(entry, from))
      .sort((one, other) => (isBefore(one, other) ? -1 : 1))
    const end = from.dueMs > untilMs ? from : { dueMs: untilMs + 1, offset: 0 }
    const entries: DueEntry[] = []
    for (const [seenCount, entry] of indexed.entries()) {
      const { dueMs, offset } = entry
      if (dueMs > untilMs) return { entries, next: end, nextDueMs: dueMs }
      if (entries.length === limit || seenCount === maxSeen) return { entries, next: entry, nextDueMs: dueMs }
      if (offset >= floorOffset && offset < belowOffset) entries.push(entry)
    }
    return { entries, next: end, nextDueMs: Number.POSITIVE_INFINITY }
  }
}

export function hashOf(key: string | undefined): number {
  return key === undefined ? -1 : murmur2(encodeUtf8(key), 0, key.length) >>> 0
}
