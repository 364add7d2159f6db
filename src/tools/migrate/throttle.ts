/**
 * Holds the bytes that are read from a cluster to a rate, and counts them.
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
  /** When all that was read so far is paid for. */
  private paidMs = 0

  constructor(bytesPerSecond = Number.POSITIVE_INFINITY) {
    this.bytesPerSecond = bytesPerSecond
    this.fetchBytes = Math.max(minFetchBytes, Math.min(maxFetchBytes, Math.floor(bytesPerSecond / 8)))
  }

  /** Waits until these bytes, which have just been read, are within the rate. */
  async pay(sizeBytes: number, signal?: AbortSignal): Promise<void> {
    if (sizeBytes === 0) return
    const nowMs = performance.now()
    // The time that reading them took counts, up to a tenth of a second.
    this.paidMs = Math.max(this.paidMs, nowMs - 100) + (sizeBytes / this.bytesPerSecond) * 1000
    if (this.paidMs > nowMs) await pause(this.paidMs - nowMs, signal)
    this.totalBytes += sizeBytes
  }
}
