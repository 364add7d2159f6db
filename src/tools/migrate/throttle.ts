/**
 * Counts the bytes read from a cluster, and limits their rate.
 * Runs on: main. Touches: timers.
 */
import { pause } from './tasks.js'

const maxFetchBytes = 8 << 20
const minFetchBytes = 16 << 10

export class Throttle {
  totalBytes = 0
  /** An eighth of a second's worth, so that the load is even. */
  readonly fetchBytes: number
  private readonly bytesPerSecond: number
  /** The time at which all bytes read so far are within the rate. */
  private paidMs = 0

  constructor(bytesPerSecond = Number.POSITIVE_INFINITY) {
    this.bytesPerSecond = bytesPerSecond
    this.fetchBytes = Math.max(minFetchBytes, Math.min(maxFetchBytes, Math.floor(bytesPerSecond / 8)))
  }

  /** Waits until these bytes, which have just been read, are within the rate. */
  async pay(sizeBytes: number, signal?: AbortSignal): Promise<void> {
    if (sizeBytes === 0) return
    const nowMs = performance.now()
    // Credit the time spent reading the bytes, up to 100 ms.
    this.paidMs = Math.max(this.paidMs, nowMs - 100) + (sizeBytes / this.bytesPerSecond) * 1000
    if (this.paidMs > nowMs) await pause(this.paidMs - nowMs, signal)
    this.totalBytes += sizeBytes
  }
}
