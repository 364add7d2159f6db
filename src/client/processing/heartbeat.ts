/**
 * Tells the coordinator that a member lives, and for how long its program has made no progress.
 * Runs on: main thread of clients, browsers. Touches: the thread that sends heartbeats, the connection.
 *
 * The thread goes on while the program computes. Where it can't run, or can't reach the broker, this thread sends.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { GroupHeartbeatResponse } from '#core/wire/protocol/codecs.generated.js'
import type { Connection } from '../connection.js'
import { delay } from '../waiter.js'
import { heartbeat } from './group-calls.js'
import { HeartbeatProxy } from './heartbeat-proxy.js'

export interface MemberIdentity {
  readonly group: string
  readonly memberId: string
  readonly memberEpoch: number
}

export interface HeartbeatListener {
  /** The coordinator knew the member at this time, or later. */
  confirmed(askedAtMs: number): void
  mustSync(): void
  /** The coordinator does not know the member, or not with this epoch. */
  failed(error: StreamBusError): void
}

/** How often the thread hears of progress, at most. */
const noteIntervalMs = 1000
/** A program whose token takes longer begins without the thread. */
const prepareLimitMs = 1000

export class Heartbeat {
  private readonly connection: Connection
  private readonly proxy: HeartbeatProxy
  private readonly listener: HeartbeatListener
  private member: MemberIdentity | undefined
  /** At the thread; another one after each change of the epoch, so that late answers to the old ones don't count. */
  private beat = 0
  private everyMs = 0
  private answeredAtMs = 0
  private sentAtMs = 0
  private progressAtMs = 0
  /** What the thread knows. */
  private notedAtMs = 0
  private isNotedAsWaiting = false
  private isReporting = false

  constructor(connection: Connection, listener: HeartbeatListener) {
    this.connection = connection
    this.proxy = HeartbeatProxy.of(connection)
    this.listener = listener
  }

  /** Resolves when the program may be busy without harm. */
  async prepare(): Promise<void> {
    const enough = new AbortController()
    const limit = delay(prepareLimitMs, enough.signal).catch(() => {})
    await Promise.race([this.proxy.prepare(), limit])
    enough.abort()
  }

  start(member: MemberIdentity, everyMs: number): void {
    const nowMs = Date.now()
    this.member = member
    this.everyMs = everyMs
    this.progressAtMs = nowMs
    this.notedAtMs = nowMs
    this.sentAtMs = nowMs
    this.answeredAtMs = nowMs
    this.isNotedAsWaiting = false
    this.begin(member)
  }

  private begin(member: MemberIdentity): void {
    this.beat = this.proxy.begin(member, this.everyMs, {
      answered: (response, askedAtMs) => this.answered(member, response, askedAtMs),
      refused: (error) => this.refused(member, error),
    })
  }

  setEpoch(memberEpoch: number): void {
    if (this.member === undefined || this.member.memberEpoch === memberEpoch) return
    const old = this.beat
    this.member = { ...this.member, memberEpoch }
    this.begin(this.member)
    this.proxy.end(old)
    if (this.isNotedAsWaiting) this.proxy.progress(this.beat, true)
  }

  reconnected(): void {
    this.proxy.reconnected()
  }

  stop(): void {
    if (this.member !== undefined) this.proxy.end(this.beat)
    this.member = undefined
  }

  /** The member is gone for good, perhaps before it began. */
  end(): void {
    this.stop()
    this.proxy.endIfUnused()
  }

  /** The program takes a record, or waits to try one again. */
  progress(nowMs: number): void {
    this.progressAtMs = nowMs
    if (this.isNotedAsWaiting || nowMs - this.notedAtMs >= noteIntervalMs) this.note(nowMs, false)
  }

  private note(nowMs: number, isWaiting: boolean): void {
    if (this.member === undefined) return
    this.notedAtMs = nowMs
    this.isNotedAsWaiting = isWaiting
    this.proxy.progress(this.beat, isWaiting)
  }

  /** Call it several times a second. `isWaiting`: the program has nothing to do. */
  tick(nowMs: number, isWaiting: boolean): void {
    this.proxy.shareSpares()
    if (isWaiting) {
      this.progressAtMs = nowMs
      if (!this.isNotedAsWaiting) this.note(nowMs, true)
    }
    const { member, everyMs, connection } = this
    if (member === undefined || nowMs - this.answeredAtMs < 2 * everyMs || nowMs - this.sentAtMs < everyMs) return
    // Nothing comes from the thread.
    if (!connection.isReady) return
    this.sentAtMs = nowMs
    void this.send(member, nowMs - this.progressAtMs)
  }

  /** Reports a call that has run for too long. The thread can't see it while other calls make progress. */
  reportHanging(forMs: number): void {
    if (this.member === undefined || this.isReporting || !this.connection.isReady) return
    this.isReporting = true
    void this.send(this.member, forMs).then(() => {
      this.isReporting = false
    })
  }

  /** Never rejects. */
  private async send(member: MemberIdentity, idleMs: number): Promise<void> {
    try {
      const askedAtMs = Date.now()
      this.answered(member, await this.connection.request(heartbeat({ ...member, idleMs })), askedAtMs)
    } catch (error) {
      this.refused(member, StreamBusError.from(error))
    }
  }

  private answered(member: MemberIdentity, { mustSync }: GroupHeartbeatResponse, askedAtMs: number): void {
    if (member !== this.member) return
    this.answeredAtMs = Date.now()
    this.listener.confirmed(askedAtMs)
    if (mustSync) this.listener.mustSync()
  }

  private refused(member: MemberIdentity, error: StreamBusError): void {
    if (member === this.member && !error.retriable) this.listener.failed(error)
  }
}
