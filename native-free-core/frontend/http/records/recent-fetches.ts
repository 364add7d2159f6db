/**
 * Keeps large answers to fetches for a moment. A page takes a few records from each partition, and would otherwise
 * fetch and check the same large batch again for each page.
 * Runs on: front-end threads. Touches: the thread's pool.
 */
import type { Block } from '#core/base/bytes/block-pool.js'
import { Lease } from '#core/base/bytes/lease.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { EventLoop } from '../../event-loop.js'
import type { SoundBatches } from '../record-formats.js'

const leastBytes = 32 * 1024
/** Records that compaction has just removed may still be returned for up to twice this time. */
const sweepMs = 500

export interface Fetched {
  readonly partitionId: number
  /** It has all records from here to before `nextOffset`. */
  readonly offset: number
  readonly nextOffset: number
  readonly bytes: Uint8Array
  readonly soundBatches: SoundBatches
  readonly lease: Lease
  readonly fetchedMs: number
  /** The cache is one of them. */
  userCount: number
}

export class RecentFetches {
  private readonly loop: EventLoop
  /** The oldest comes first. */
  private readonly kept: Fetched[] = []
  private sizeBytes = 0
  private isSweepDue = false

  constructor(loop: EventLoop) {
    this.loop = loop
  }

  /** Give the result back with `release`. */
  find(partitionId: number, offset: number): Fetched | undefined {
    const found = this.kept.find(
      (one) => one.partitionId === partitionId && one.offset <= offset && offset < one.nextOffset,
    )
    if (found !== undefined) found.userCount++
    return found
  }

  /** Takes over the block, which must not be empty. Give the result back with `release`. */
  add(partitionId: number, offset: number, block: Block): Fetched {
    const lease = new Lease()
    const bytes = lease.keep(block)
    const last = new RecordBatchView(bytes)
    while (last.position + last.sizeBytes < bytes.length) last.over(bytes, last.position + last.sizeBytes)
    const place = { partitionId, offset, nextOffset: last.lastOffset + 1 }
    const fetchedMs = this.loop.nowMs()
    const fetched: Fetched = { ...place, bytes, soundBatches: new Map(), lease, fetchedMs, userCount: 1 }
    if (bytes.length < leastBytes) return fetched
    fetched.userCount++
    this.kept.push(fetched)
    this.sizeBytes += bytes.length
    while (this.sizeBytes > fixedLimits.httpKeptBatchBytes) this.dropOldest()
    this.sweepSoon()
    return fetched
  }

  release(fetched: Fetched): void {
    if (--fetched.userCount === 0) fetched.lease.end()
  }

  private dropOldest(): void {
    const oldest = this.kept.shift()!
    this.sizeBytes -= oldest.bytes.length
    this.release(oldest)
  }

  private sweepSoon(): void {
    if (this.isSweepDue || this.kept.length === 0) return
    this.isSweepDue = true
    this.loop.after(sweepMs, () => {
      this.isSweepDue = false
      while (this.kept.length > 0 && this.kept[0]!.fetchedMs <= this.loop.nowMs() - sweepMs) this.dropOldest()
      this.sweepSoon()
    })
  }
}
