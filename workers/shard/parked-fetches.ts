/**
 * Fetches that wait for data. Each is answered at the first commit that brings enough, or at its deadline.
 * Runs on: shard worker. Touches: nothing.
 */
import TinyQueue from 'tinyqueue'
import type { PartitionReads } from './partition-reads.js'
import type { ReplyPort } from './reply-port.js'

export interface ParkedFetch {
  /** The reads of the fetch's partition. */
  readonly reads: PartitionReads
  readonly port: ReplyPort
  readonly requestId: number
  readonly offset: number
  readonly maxBytes: number
  readonly minBytes: number
  readonly deadlineMs: number
  readonly flags: number
  done: boolean
}

/** Parked fetches, earliest deadline first. Answered fetches are dropped when they reach the top. */
export class DeadlineHeap {
  private readonly items = new TinyQueue<ParkedFetch>([], (one, other) => one.deadlineMs - other.deadlineMs)

  get nextMs(): number {
    const { items } = this
    while (items.length > 0 && items.peek()!.done) items.pop()
    return items.length === 0 ? Number.POSITIVE_INFINITY : items.peek()!.deadlineMs
  }

  push(fetch: ParkedFetch): void {
    this.items.push(fetch)
  }

  /** The earliest fetch whose deadline is at or before `nowMs`; undefined when there is none. */
  takeExpired(nowMs: number): ParkedFetch | undefined {
    return this.nextMs > nowMs ? undefined : this.items.pop()
  }
}
