/**
 * Verifies the segments periodically, in the job pool.
 * Runs on: main (a timer); the work is done by a job worker. Touches: nothing itself.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { Log } from '../process/log-sink.js'
import type { JobPool } from './job-pool.js'

interface ScrubReport {
  readonly segments: number
  readonly bytes: number
  readonly damages: readonly { readonly path: string; readonly position: number; readonly what: string }[]
}

/** Slow enough not to affect other users of the disk. */
const bytesPerSecond = 32 << 20

export class Scrubber {
  private readonly dataFolder: string
  private readonly log: Log
  private readonly pool: JobPool
  private readonly onDamagedSegments: (count: number) => void
  private timer: NodeJS.Timeout | undefined
  private running: AbortController | undefined

  /** `onDamagedSegments` is called after each scrub, with the number of damaged segments. */
  constructor(
    config: BrokerConfig,
    dataFolder: string,
    pool: JobPool,
    log: Log,
    onDamagedSegments: (count: number) => void,
  ) {
    this.onDamagedSegments = onDamagedSegments
    this.dataFolder = dataFolder
    this.log = log
    this.pool = pool
    this.schedule(config.scrubIntervalMs)
  }

  /** Restarts the timer with this interval. 0 disables scrubbing. */
  schedule(intervalMs: number): void {
    clearInterval(this.timer)
    if (intervalMs === 0) return
    // Node's timers are limited to 24.8 days, so a longer interval is capped.
    this.timer = setInterval(() => void this.run(), Math.min(intervalMs, 2 ** 31 - 1))
    this.timer.unref()
  }

  /** Scrubs once, unless a scrub is running. */
  async run(): Promise<ScrubReport | undefined> {
    if (this.running !== undefined) return undefined
    this.running = new AbortController()
    try {
      const job = { kind: 'scrub', dataFolder: this.dataFolder, bytesPerSecond } as const
      const report = await this.pool.run<ScrubReport>(job, { signal: this.running.signal })
      this.say(report)
      this.onDamagedSegments(damagedSegmentsIn(report))
      return report
    } catch (error) {
      this.log.error(`the scrub did not finish: ${error instanceof Error ? error.message : String(error)}`)
      return undefined
    } finally {
      this.running = undefined
    }
  }

  private say({ segments, bytes, damages }: ScrubReport): void {
    for (const { path, position, what } of damages) {
      this.log.error(`${path} is damaged at byte ${position}: ${what}; restore it from a copy`)
    }
    this.log.info(`scrubbed ${segments} segments, ${bytes} bytes, found ${damages.length} damaged places`)
  }

  stop(): void {
    clearInterval(this.timer)
    this.running?.abort()
  }
}

/** A segment and its indexes differ only in their extension, and count as one. */
function damagedSegmentsIn({ damages }: ScrubReport): number {
  return new Set(damages.map(({ path }) => path.replace(/\.[a-z]+$/, ''))).size
}
