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
/** Node's timers are limited to 24.8 days. */
const maxTimerMs = 2 ** 31 - 1
/** Its multiples spread evenly, so the brokers of a cluster scrub at different times. */
const goldenRatio = 0.618

export class Scrubber {
  private readonly brokerId: number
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
    this.brokerId = config.brokerId
    this.dataFolder = dataFolder
    this.log = log
    this.pool = pool
    this.schedule(config.scrubIntervalMs)
  }

  /** Scrubs are due at fixed times of the calendar, so restarts don't put them off. 0 disables scrubbing. */
  schedule(intervalMs: number): void {
    clearTimeout(this.timer)
    if (intervalMs === 0) return
    const waitMs = intervalMs - ((Date.now() + Math.floor(this.brokerId * goldenRatio * intervalMs)) % intervalMs)
    const next = (): void => {
      if (waitMs <= maxTimerMs) void this.run()
      this.schedule(intervalMs)
    }
    this.timer = setTimeout(next, Math.min(waitMs, maxTimerMs)).unref()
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
    clearTimeout(this.timer)
    this.running?.abort()
  }
}

/** A segment and its indexes differ only in their extension, and count as one. */
function damagedSegmentsIn({ damages }: ScrubReport): number {
  return new Set(damages.map(({ path }) => path.replace(/\.[a-z]+$/, ''))).size
}
