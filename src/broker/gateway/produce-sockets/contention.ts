/**
 * Notices when several users write more than a shard takes. Shares count for each ring apart, so all their batches must
 * then pass main's: otherwise a user would gain by having connections on both.
 * Runs on: main, one for each shard. Touches: nothing.
 */

/** What a busy user writes between two reviews. */
const busyBytes = 64 * 1024
/** The shard is short of time if this share of the bytes has to wait for its rings. */
const waitedShare = 0.25
/** Contention is over after this long without it. */
const calmMs = 2000

export class Contention {
  isOn = false
  private readonly bytesByUser = new Map<string, number>()
  private waitedBytes = 0
  private untilMs = 0

  wrote(user: string, sizeBytes: number, waitedBytes: number): void {
    this.bytesByUser.set(user, (this.bytesByUser.get(user) ?? 0) + sizeBytes)
    this.waitedBytes += waitedBytes
  }

  review(nowMs: number): void {
    const sizes = [...this.bytesByUser.values()]
    const isShort = this.waitedBytes > waitedShare * sizes.reduce((sum, sizeBytes) => sum + sizeBytes, 0)
    if (isShort && sizes.filter((sizeBytes) => sizeBytes >= busyBytes).length > 1) this.untilMs = nowMs + calmMs
    this.isOn = nowMs < this.untilMs
    this.bytesByUser.clear()
    this.waitedBytes = 0
  }
}
