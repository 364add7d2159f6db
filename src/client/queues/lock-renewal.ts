/**
 * Keeps a worker's locks while it has jobs. The heartbeat thread repeats the request, so a job that computes for a
 * minute doesn't lose its lock.
 * Runs on: main thread of clients, browsers. Touches: the heartbeat thread, a timer.
 *
 * The request limits the age of locks. This thread raises that limit for as long as it makes progress, so jobs can wait
 * for their neighbours, and the locks of a worker that hangs still run out.
 */
import { Api, type RenewJobsRequest, writeRenewJobsRequest } from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import type { Connection } from '../connection.js'
import { HeartbeatProxy, type RenewalListener } from '../processing/heartbeat-proxy.js'
import { lifeListeners, noteLife } from '../processing/thread-clock.js'
import { delay } from '../waiter.js'
import { renewJobs } from './queue-calls.js'

/** The jobs of a worker that has died go to another after this time. */
export const lockMs = 10_000
const everyMs = 2000
/** The worker itself ends an attempt at its time limit. The broker does so only if the worker hangs. */
const graceMs = 5000

export interface RenewalOwner extends RenewalListener, Pick<RenewJobsRequest, 'group' | 'worker' | 'timeoutMs'> {
  hasJobs(): boolean
  /** When the oldest job under way was asked for, by `Date.now`. */
  oldestTakeMs(): number | undefined
}

export class LockRenewal {
  private readonly connection: Connection
  private readonly proxy: HeartbeatProxy
  private readonly owner: RenewalOwner
  private readonly beat: number
  private timer: ReturnType<typeof setInterval> | undefined
  private stopWatching: (() => void) | undefined
  private answeredMs = 0
  private hadJobs = false
  /** The oldest take at the last two checks. The earlier one counts, because an outcome may still be on its way. */
  private takesMs: readonly [number, number] = [0, 0]
  private lastTakeMs = 0

  constructor(connection: Connection, owner: RenewalOwner) {
    this.connection = connection
    this.proxy = HeartbeatProxy.of(connection)
    this.owner = owner
    this.beat = this.proxy.listen({
      renewed: (lockCount, askedAtMs) => {
        this.answeredMs = Date.now()
        owner.renewed(lockCount, askedAtMs)
      },
    })
  }

  async prepare(): Promise<void> {
    const ready = new AbortController()
    await Promise.race([this.proxy.prepare(), delay(everyMs, ready.signal).catch(() => {})])
    ready.abort()
  }

  /** Call it before the jobs of a take start, because they may block this thread. */
  begin(takeMs: number): void {
    this.hadJobs = true
    this.lastTakeMs = takeMs
    if (this.timer !== undefined) return
    this.takesMs = [takeMs, takeMs]
    this.follow()
    lifeListeners.add(this.raiseLimit)
    this.answeredMs = Date.now()
    this.timer = setInterval(() => this.check(), everyMs)
  }

  private request(): RenewJobsRequest {
    const { group, worker, timeoutMs } = this.owner
    const ageMs = Math.max(0, Date.now() - this.takesMs[0])
    return { group, worker, timeoutMs: Math.min(2 ** 32 - 1, ageMs + timeoutMs + graceMs), lockMs, idleMs: 0 }
  }

  private readonly raiseLimit = (): void => {
    const writer = new FrameWriter()
    writeRenewJobsRequest(writer.begin(Api.RenewJobs, 0, this.beat), this.request())
    writer.end()
    this.proxy.repeat(this.beat, writer.view().slice(), everyMs)
  }

  private follow(): void {
    this.proxy.reconnected()
    this.proxy.shareSpares()
    this.raiseLimit()
    this.stopWatching?.()
    this.stopWatching = this.connection.platform.watchPromises?.(() => noteLife(performance.now()))
  }

  private check(): void {
    const isNeeded = this.hadJobs || this.owner.hasJobs()
    this.hadJobs = false
    if (!isNeeded) return this.pause()
    this.takesMs = [this.takesMs[1], this.owner.oldestTakeMs() ?? this.lastTakeMs]
    this.follow()
    // The thread may be forbidden here, or cut off from the broker.
    const askedAtMs = Date.now()
    if (askedAtMs - this.answeredMs <= 1.5 * everyMs || !this.connection.isReady) return
    this.connection.request(renewJobs(this.request())).then(
      ({ jobs }) => this.owner.renewed(jobs, askedAtMs),
      () => {},
    )
  }

  private pause(): void {
    clearInterval(this.timer)
    this.timer = undefined
    lifeListeners.delete(this.raiseLimit)
    this.stopWatching?.()
    this.proxy.pause(this.beat)
  }

  end(): void {
    this.pause()
    this.proxy.end(this.beat)
  }
}
