/**
 * Limits the streams in one shard's memory, evicting the least recently used first.
 * Runs on: shard worker. Touches: nothing.
 */
import type { HotStream } from './hot-stream.js'

export interface StreamHolder {
  /** Returns false if the stream has to stay for now. */
  evict(hot: HotStream): boolean
}

/** Streams are evicted in bulk, because each walk over a Map first has to pass the holes left by earlier deletions. */
const keptShare = 63 / 64

export class StreamCache {
  usedBytes = 0
  private readonly capacityBytes: number
  private readonly entries = new Map<HotStream, { readonly holder: StreamHolder; readonly sizeBytes: number }>()

  constructor(capacityBytes: number) {
    this.capacityBytes = capacityBytes
  }

  /** Call it after each use. It may evict other streams to make space, but never this one. */
  keep(hot: HotStream, holder: StreamHolder): void {
    this.delete(hot)
    const sizeBytes = hot.heapBytes
    this.usedBytes += sizeBytes
    if (this.usedBytes > this.capacityBytes) this.shrink()
    this.entries.set(hot, { holder, sizeBytes })
  }

  delete(hot: HotStream): void {
    this.usedBytes -= this.entries.get(hot)?.sizeBytes ?? 0
    this.entries.delete(hot)
  }

  private shrink(): void {
    for (const [hot, { holder }] of this.entries) {
      if (this.usedBytes <= this.capacityBytes * keptShare) return
      if (holder.evict(hot)) this.delete(hot)
    }
  }
}
