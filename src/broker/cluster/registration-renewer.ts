/**
 * Renews this broker's registration, each time with the data folder's next generation: first on disk, then in the
 * metadata. So the folder is never behind the metadata, and every earlier copy of it is.
 * Runs on: main (a timer). Touches: the metadata worker, through its proxies.
 */
import type { QuorumProxy } from './quorum-proxy.js'

const retryMs = 100

export class RegistrationRenewer {
  /** Whether the broker has registered since it started. */
  isRegistered = false
  private readonly quorum: QuorumProxy
  private readonly propose: () => Promise<unknown>
  private timer: NodeJS.Timeout | undefined
  private isStopped = false

  constructor(quorum: QuorumProxy, propose: () => Promise<unknown>) {
    this.quorum = quorum
    this.propose = propose
  }

  /** Renews now, and again after every interval. */
  async repeat(intervalMs: number): Promise<void> {
    const isRenewed = await this.renew()
    if (this.isStopped) return
    this.timer = setTimeout(() => void this.repeat(intervalMs), isRenewed ? intervalMs : retryMs).unref()
  }

  async renew(): Promise<boolean> {
    // Advance the generation only once the leader has admitted the folder: an old copy must not catch up through
    // repeated restarts.
    if (!this.quorum.status.isCaughtUp) return false
    await this.quorum.changeFolder({ kind: 'nextGeneration' })
    try {
      await this.propose()
    } catch {
      return false
    }
    this.isRegistered = true
    return true
  }

  stop(): void {
    this.isStopped = true
    clearTimeout(this.timer)
  }
}
