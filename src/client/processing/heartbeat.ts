/**
 * Reports to the coordinator that a member is alive, and how long its program has made no progress.
 * Runs on: main thread of clients, browsers. Touches: the thread that sends heartbeats, the connection.
 *
 * The heartbeat thread keeps running while the program computes. If it can't run or can't reach the broker, the
 * program's thread sends the heartbeats.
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

/** The minimum interval between progress reports to the thread. */
const noteIntervalMs = 1000
/** If the token takes longer than this, the program starts without the thread. */
const prepareLimitMs = 1000

export class Heartbeat {
  private readonly connection: Connection
  private readonly proxy: HeartbeatProxy
  private readonly listener: HeartbeatListener
  private member: MemberIdentity | undefined
  /**
   * The heartbeat's number in the thread. It changes with each epoch, so that late responses for an old epoch are
   * ignored.
   */
  private beat = 0
  private everyMs = 0
  private answeredAtMs = 0
  private sentAtMs = 0
  private progressAtMs = 0
  /** The last progress report sent to the thread. */
  private notedAtMs = 0
  private isNotedAsWaiting = false
  private isReporting = false

  constructor(connection: Connection, listener: HeartbeatListener) {
    this.connection = connection
    this.proxy = HeartbeatProxy.of(connection)
    this.listener = listener
  }

  /** Resolves when it is safe for the program to block its thread. */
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

  /** Call this when the member is gone for good, even if it never started. */
  end(): void {
    this.stop()
    this.proxy.endIfUnused()
  }

  /** Call this when the program takes a record or is waiting to retry one. */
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

  /** Call this several times a second. `isWaiting` is true if the program has nothing to do. */
  tick(nowMs: number, isWaiting: boolean): void {
    this.proxy.shareSpares()
    if (isWaiting) {
      this.progressAtMs = nowMs
      if (!this.isNotedAsWaiting) this.note(nowMs, true)
    }
    const { member, everyMs, connection } = this
    if (member === undefined || nowMs - this.answeredAtMs < 2 * everyMs || nowMs - this.sentAtMs < everyMs) return
    // No responses are coming from the thread, so send the heartbeat from here.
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
