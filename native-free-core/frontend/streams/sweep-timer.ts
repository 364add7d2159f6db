/**
 * Starts a sweep of all topics of streams every retentionCheckIntervalMs. Without such a topic it loads no more code.
 * Runs on: main. Touches: the metadata (reads).
 */
import { holdsStreams } from '#core/base/config/topic-kind.js'
import type { Guard } from '../requests/guard.js'

export class SweepTimer {
  private readonly guard: Guard
  private readonly warn: (message: string) => void
  /** Infinity while a sweep runs. */
  private endedMs: number

  constructor(guard: Guard, warn: (message: string) => void) {
    this.guard = guard
    this.warn = warn
    this.endedMs = guard.context.loop.nowMs()
  }

  /** Call it about once a second. */
  async tick(): Promise<void> {
    const { cluster, config, loop } = this.guard.context
    if (loop.nowMs() - this.endedMs < config.retentionCheckIntervalMs) return
    this.endedMs = Number.POSITIVE_INFINITY
    for (const topic of cluster.image().topics.filter(({ configs }) => holdsStreams(configs))) {
      const { sweepStreams } = await import('./sweep-streams.js')
      await sweepStreams(this.guard, topic, this.warn)
    }
    this.endedMs = loop.nowMs()
  }
}
