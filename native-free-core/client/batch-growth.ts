/**
 * Decides whether a partition is fast enough for its batches to grow while they wait. On a slow link or under a low
 * quota, larger batches would gain nothing, and their requests could time out.
 * Runs on: clients, browsers. Touches: nothing.
 */

/** With its headers, such a batch fits a pooled block of 1 MiB. A topic accepts it by default. */
export const grownBatchBytes = 1020 * 1024

const periodMs = 1000
const minBytesPerPeriod = 8 * 1024 * 1024

export class BatchGrowth {
  private countedBytes = 0
  private countedSinceMs = 0
  private allowedUntilMs = 0

  acknowledged(sizeBytes: number, nowMs: number): void {
    if (nowMs - this.countedSinceMs > periodMs || this.countedBytes >= minBytesPerPeriod) {
      this.countedBytes = 0
      this.countedSinceMs = nowMs
    }
    this.countedBytes += sizeBytes
    if (this.countedBytes >= minBytesPerPeriod) this.allowedUntilMs = nowMs + periodMs
  }

  isAllowed(nowMs: number): boolean {
    return nowMs < this.allowedUntilMs
  }
}
