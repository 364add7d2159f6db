/**
 * Steps a shard from its thread's event loop, which reads its sockets in between. A shard without sockets
 * sleeps on its doorbell instead, because that wakes faster.
 * Runs on: shard worker. Touches: the doorbell, a timer.
 */
import type { FromShard } from '#core/threads/mailbox/control.js'
import { ended } from '../../shared/thread-port.js'
import type { ShardThread } from '../shard-thread.js'
import { EarlySync } from './early-sync.js'
import { loadTls } from '../../shared/produce-sockets/produce-handshake.js'
import { ShardSockets } from './shard-sockets.js'

/** A turn of the event loop reads at most 512 KiB from a TLS socket, but 2 MiB from a plain one. */
const busyTurnBytes = 256 * 1024
const fullStepBytes = 2 << 20

export class SocketLoop {
  private readonly thread: ShardThread
  private running: { resolve(hasEnded: boolean): void; reject(error: unknown): void } | undefined
  private isDue = false
  /** The outstanding wait for the doorbell. It stays when a socket or the timer wakes the thread. */
  private rung: Promise<unknown> | undefined
  private timer: NodeJS.Timeout | undefined
  private timerMs = Number.POSITIVE_INFINITY
  private sleepsSinceMs = 0
  private readonly hasTls: boolean
  private seenBytes = 0
  private earlySync: EarlySync | undefined

  constructor(thread: ShardThread, say: (message: FromShard) => void, hasTls: boolean) {
    if (hasTls) loadTls()
    this.hasTls = hasTls
    this.thread = thread
    thread.openSockets = (rings) => new ShardSockets(rings, say, this.wake)
    if (thread.links !== undefined) thread.links.wake = this.wake
  }

  /** Resolves with false when the last socket has gone, or with true if the shard has ended. */
  async run(): Promise<boolean> {
    try {
      return await new Promise<boolean>((resolve, reject) => {
        this.running = { resolve, reject }
        this.wake()
      })
    } finally {
      this.running = this.rung = undefined
      this.thread.sockets?.closeAll()
      this.thread.links?.closeAll()
      clearTimeout(this.timer)
      this.timerMs = Number.POSITIVE_INFINITY
      // A ring wakes one waiter, so a wait that stayed would take it from the sleeping thread.
      this.thread.doorbell.park()
      this.thread.doorbell.ring()
    }
  }

  private readonly wake = (): void => {
    if (this.isDue || this.running === undefined) return
    this.isDue = true
    this.thread.doorbell.unpark()
    if (this.sleepsSinceMs > 0) this.thread.slept(performance.now() - this.sleepsSinceMs)
    this.sleepsSinceMs = 0
    setImmediate(this.step)
  }

  private readonly step = (): void => {
    const { thread, running } = this
    if (running === undefined) return void (this.isDue = false)
    if (this.readsOn()) return void setImmediate(this.step)
    try {
      let stepMs = thread.unsyncedPath === undefined ? thread.step() : this.resume()
      if (thread.unsyncedPath !== undefined) {
        if (this.startSync(thread.unsyncedPath)) return void setImmediate(this.step)
        stepMs = thread.step()
      }
      this.isDue = false
      if (stepMs === ended || !thread.hasSockets) return running.resolve(stepMs === ended)
      const sleepMs = stepMs === 0 ? 0 : Math.min(stepMs, thread.sockets?.maxSleepMs ?? stepMs)
      if (sleepMs === 0) this.wake()
      else this.sleep(sleepMs)
    } catch (error) {
      running.reject(error)
    }
  }

  private startSync(path: string): boolean {
    // Java's producer has too little in flight to gain by it, and would cost a fifth more processor time.
    if (!this.thread.sockets!.hasProduceSockets) return false
    const isStarted = (this.earlySync ??= new EarlySync()).start(path)
    if (isStarted) this.thread.sockets!.refill(this.thread.settings.shard)
    return isStarted
  }

  /** Finishes the turn that waits for a sync. Returns the same as a step. */
  private resume(): number {
    const { thread } = this
    try {
      this.earlySync!.finish()
    } catch (error) {
      thread.takeOffline(error)
    }
    const stepMs = thread.step()
    // What has arrived meanwhile goes to the disk first. The sockets are read during its sync.
    return stepMs === 0 && thread.hasRequests ? thread.step() : stepMs
  }

  /** Returns whether to read once more before the step, so that batches which have arrived share a commit. */
  private readsOn(): boolean {
    const { sockets, links } = this.thread
    const newBytes = (sockets?.newBytes ?? 0) + (links?.newBytes ?? 0)
    const readsOn =
      this.thread.unsyncedPath === undefined
        ? this.hasTls && newBytes - this.seenBytes >= busyTurnBytes && newBytes < fullStepBytes
        : newBytes > this.seenBytes && this.earlySync!.isUnderWay
    this.seenBytes = readsOn ? newBytes : 0
    if (readsOn) return true
    if (sockets !== undefined) sockets.newBytes = 0
    if (links !== undefined) links.newBytes = 0
    return false
  }

  private sleep(sleepMs: number): void {
    this.sleepsSinceMs = performance.now()
    if (this.sleepsSinceMs + sleepMs < this.timerMs - 1) {
      clearTimeout(this.timer)
      this.timer = setTimeout(this.onTimer, Math.ceil(sleepMs))
      this.timerMs = this.sleepsSinceMs + sleepMs
    }
    if (this.rung === undefined) this.awaitRing()
  }

  private awaitRing(): void {
    const rung = (this.rung = this.thread.doorbell.wait())
    if (rung === undefined) return this.wake()
    void rung.then(() => {
      if (this.rung === rung) this.rung = undefined
      this.wake()
    })
  }

  private readonly onTimer = (): void => {
    this.timerMs = Number.POSITIVE_INFINITY
    this.wake()
  }
}
