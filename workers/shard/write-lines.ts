/**
 * Keeps one front end's requests that wait for a replica set or a conditional write, so that its ring moves on.
 * Runs on: shard worker. Touches: copies of request frames.
 *
 * Invariant: all waiting requests for a partition are in one line, in their order, even if it moves to another set.
 */
import { type Block, threadBlocks } from '#core/base/bytes/block-pool.js'
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { RingConsumer } from '#core/threads/ring/ring.js'

export type RequestFrame = Readonly<Pick<RingConsumer, 'type' | 'bytes' | 'view' | 'bodyPosition' | 'bodyBytes'>>

interface WaitingFrame extends RequestFrame {
  readonly partitionId: number
  readonly block: Block | undefined
  readonly round: number
}

/** What a waiting request takes beyond its body. */
const overheadBytes = 512
const pooledFromBytes = 16 * 1024
/** All front ends share it, because every shard can be one. */

export class WriteLines {
  /** By what they wait for: a set, or a partition that is held. */
  private readonly lines = new Map<object, WaitingFrame[]>()
  private readonly partitions = new Map<number, { readonly cause: object; count: number }>()
  private sizeBytes = 0
  private round = 0

  get isEmpty(): boolean {
    return this.lines.size === 0
  }

  /** Returns what the earlier requests for the partition, or else for the set, wait for. */
  causeFor(partitionId: number, set: object | undefined): object | undefined {
    return this.partitions.get(partitionId)?.cause ?? (set !== undefined && this.lines.has(set) ? set : undefined)
  }

  /** Copies the frame. Returns false if the lines are full. */
  add(cause: object, partitionId: number, frame: RequestFrame): boolean {
    if (this.sizeBytes >= fixedLimits.linedUpBytes) return false
    const { type, bodyPosition, bodyBytes } = frame
    const block = bodyBytes >= pooledFromBytes ? threadBlocks.take(bodyBytes) : undefined
    const bytes = block?.bytes ?? new Uint8Array(bodyBytes)
    copyBytes(frame.bytes.subarray(bodyPosition, bodyPosition + bodyBytes), bytes, 0)
    const view = new DataView(bytes.buffer)
    const line = this.lines.get(cause) ?? []
    line.push({ type, bytes, view, bodyPosition: 0, bodyBytes, partitionId, block, round: this.round })
    this.lines.set(cause, line)
    const waiting = this.partitions.get(partitionId) ?? { cause, count: 0 }
    waiting.count++
    this.partitions.set(partitionId, waiting)
    this.sizeBytes += bodyBytes + overheadBytes
    return true
  }

  /** Offers each line's requests in order, until `handle` returns false for one. */
  serve(handle: (frame: RequestFrame) => boolean): void {
    for (const [cause, line] of this.lines) {
      let count = 0
      while (count < line.length && handle(line[count]!)) this.forget(line[count++]!)
      if (count === line.length) this.lines.delete(cause)
      else line.splice(0, count)
    }
  }

  /** See `hasPassedMark`. */
  mark(): void {
    this.round++
  }

  /** Whether all requests are served that were waiting at the last `mark`. */
  get hasPassedMark(): boolean {
    if (this.isEmpty) return true
    for (const [first] of this.lines.values()) if (first!.round < this.round) return false
    return true
  }

  private forget({ partitionId, block, bodyBytes }: WaitingFrame): void {
    if (--this.partitions.get(partitionId)!.count === 0) this.partitions.delete(partitionId)
    if (block !== undefined) threadBlocks.release(block)
    this.sizeBytes -= bodyBytes + overheadBytes
  }
}
