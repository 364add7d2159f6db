/**
 * Expires streams that nobody accesses, by sweeping all stream topics every retentionCheckIntervalMs. Without such a
 * topic it loads no further code.
 * Runs on: main. Touches: the metadata (reads).
 */
import { holdsStreams } from '#core/base/config/topic-kind.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'

export class StreamExpiryTimer {
  private readonly services: FrontEndServices
  private readonly warn: (message: string) => void
  /** When the last sweep ended, or Infinity while one runs. */
  private endedMs: number

  constructor(services: FrontEndServices, warn: (message: string) => void) {
    this.services = services
    this.warn = warn
    this.endedMs = services.context.loop.nowMs()
  }

  /** Call it about once a second. */
  async tick(): Promise<void> {
    const { cluster, config, loop } = this.services.context
    if (loop.nowMs() - this.endedMs < config.retentionCheckIntervalMs) return
    this.endedMs = Number.POSITIVE_INFINITY
    for (const topic of cluster.image().topics.filter(({ configs }) => holdsStreams(configs))) {
      const { sweepStreams } = await import('#core/frontend/streams/sweep-streams.js')
      await sweepStreams(this.services, topic, this.warn)
    }
    this.endedMs = loop.nowMs()
  }
}
