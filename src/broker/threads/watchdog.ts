/**
 * Reports to a supervisor that the broker is alive, but only while every shard and the metadata worker respond.
 * Runs on: main (a timer). Touches: the workers, by a ping through each one's loop.
 *
 *   every third of the interval: ping all -> all have answered -> WATCHDOG=1
 * While a round is unanswered, nothing is sent and no new round begins. The supervisor steps in if a worker is stuck
 * for longer than the interval, but not if it recovers in time.
 */
import type { Log } from '../process/log-sink.js'
import type { WorkerProbe } from './worker-fleet.js'

export interface WatchdogOptions {
  readonly intervalMs: number
  readonly probe: () => readonly WorkerProbe[]
  readonly notifyAlive: () => void
  readonly log: Log
}

/** Returns WATCHDOG_USEC in milliseconds, or undefined if it is unset or meant for another process. */
export function watchdogIntervalMs(
  environment: Readonly<Record<string, string | undefined>>,
  pid = process.pid,
): number | undefined {
  const intervalMs = Number(environment['WATCHDOG_USEC'] ?? '') / 1000
  const meant = environment['WATCHDOG_PID']
  if (!(intervalMs > 0) || (meant !== undefined && meant !== String(pid))) return undefined
  return intervalMs
}

export class Watchdog {
  private readonly options: WatchdogOptions
  private readonly timer: NodeJS.Timeout
  private silent = new Set<string>()
  private roundStartedMs = 0
  private isRoundOpen = false
  private isStopping = false
  private lastLoggedThread = ''

  constructor(options: WatchdogOptions) {
    this.options = options
    this.timer = setInterval(() => this.tick(), Math.max(1, options.intervalMs / 3))
    this.timer.unref()
    this.tick()
  }

  /** Keeps reporting without probing, because the workers settle and exit, and the shutdown has its own timeout. */
  beginStop(): void {
    this.isStopping = true
    this.options.notifyAlive()
  }

  stop(): void {
    clearInterval(this.timer)
  }

  private tick(): void {
    if (this.isStopping) return this.options.notifyAlive()
    if (this.isRoundOpen) return this.logUnresponsive()
    const probes = this.options.probe()
    this.isRoundOpen = true
    this.roundStartedMs = performance.now()
    this.silent = new Set(probes.map(({ worker }) => worker))
    for (const { worker, answered } of probes) {
      void answered.then(() => {
        this.silent.delete(worker)
        if (this.silent.size === 0) this.endRound()
      })
    }
  }

  private endRound(): void {
    this.isRoundOpen = false
    if (this.lastLoggedThread !== '') this.options.log.warn(`${this.lastLoggedThread} answers again`)
    this.lastLoggedThread = ''
    if (!this.isStopping) this.options.notifyAlive()
  }

  private logUnresponsive(): void {
    const names = [...this.silent].join(', ')
    if (names === this.lastLoggedThread) return
    this.lastLoggedThread = names
    const sinceMs = Math.round(performance.now() - this.roundStartedMs)
    this.options.log.error(
      `${names} has not answered for ${sinceMs} ms: a disk that does not answer, or a loop that is stuck; ` +
        `without an answer within ${Math.round(this.options.intervalMs)} ms systemd ends the broker (WatchdogSec)`,
    )
  }
}
