/**
 * Keeps a worker's locks while it has jobs. The heartbeat thread repeats the request, so a job that computes for a
 * minute doesn't lose its lock.
 * Runs on: main thread of clients, browsers. Touches: the heartbeat thread, a timer.
 */
import { Api, type RenewJobsRequest, writeRenewJobsRequest } from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter } from '#core/wire/protocol/frame.js'
import type { Connection } from '../connection.js'
import { HeartbeatProxy } from '../processing/heartbeat-proxy.js'
import { delay } from '../waiter.js'
import { renewJobs } from './queue-calls.js'

/** The jobs of a worker that has died go to another after this time. */
export const lockMs = 10_000
const everyMs = 2000
/** The worker itself ends an attempt at its time limit. The broker does so only if the worker hangs. */
const graceMs = 5000

export class LockRenewal {
  private readonly connection: Connection
  private readonly proxy: HeartbeatProxy
  private readonly request: RenewJobsRequest
  private readonly hasJobs: () => boolean
  private readonly beat: number
  private timer: ReturnType<typeof setInterval> | undefined
  private answeredMs = 0
  private hadJobs = false

  constructor(
    connection: Connection,
    asked: Pick<RenewJobsRequest, 'group' | 'worker' | 'timeoutMs'>,
    hasJobs: () => boolean,
  ) {
    this.connection = connection
    this.proxy = HeartbeatProxy.of(connection)
    this.request = { ...asked, timeoutMs: asked.timeoutMs + graceMs, lockMs, idleMs: 0 }
    this.hasJobs = hasJobs
    this.beat = this.proxy.listen({ renewed: () => (this.answeredMs = Date.now()) })
  }

  async prepare(): Promise<void> {
    const ready = new AbortController()
    await Promise.race([this.proxy.prepare(), delay(everyMs, ready.signal).catch(() => {})])
    ready.abort()
  }

  /** Call it before jobs start, because they may block this thread. */
  begin(): void {
    this.hadJobs = true
    if (this.timer !== undefined) return
    const writer = new FrameWriter()
    writeRenewJobsRequest(writer.begin(Api.RenewJobs, 0, this.beat), this.request)
    writer.end()
    this.follow()
    this.proxy.repeat(this.beat, writer.view().slice(), everyMs)
    this.answeredMs = Date.now()
    this.timer = setInterval(() => this.check(), everyMs)
  }

  private follow(): void {
    this.proxy.reconnected()
    this.proxy.shareSpares()
  }

  private check(): void {
    const isNeeded = this.hadJobs || this.hasJobs()
    this.hadJobs = false
    if (!isNeeded) return this.pause()
    this.follow()
    // The thread may be forbidden here, or cut off from the broker.
    const isSilent = Date.now() - this.answeredMs > 1.5 * everyMs
    if (isSilent && this.connection.isReady) this.connection.request(renewJobs(this.request)).catch(() => {})
  }

  private pause(): void {
    clearInterval(this.timer)
    this.timer = undefined
    this.proxy.pause(this.beat)
  }

  end(): void {
    this.pause()
    this.proxy.end(this.beat)
  }
}
