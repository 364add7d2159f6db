/**
 * Decides whether a client can't reach a broker that has fallen silent.
 * Runs on: clients, browsers. Touches: nothing. Never: sockets, clocks.
 *
 *   quiet --too long--> pinged --witnesses answer--> probing --witnesses answer--> unreachable
 *                          ^                            |
 *                          +--------- excused <---------+ the probe gets through
 *
 * Any data from the broker resets the state to quiet. Time alone proves nothing: the network may be slow, or the client
 * itself may have been paused. So each step also requires some round trips to another broker, the witness. A ping can
 * be stuck behind a large frame, so the last test is a new connection, the probe. The probe is skipped only if the
 * broker has sent nothing since another broker reported it unreachable.
 */

/** What the client is waiting for. A reader that has received no record for a long time expects `rare records`. */
export type Expectation = 'nothing' | 'an answer' | 'records' | 'rare records'

/** What the client knows about the broker at one step. */
export interface LivenessSignals {
  /** Whether anything was received from the broker since the last step. */
  readonly hasHeard: boolean
  readonly expects: Expectation
  /** Whether a broker with a majority reports that it can't reach this one. */
  readonly isAccused: boolean
}

const pingAfterMs: Readonly<Record<Expectation, number>> = {
  nothing: Number.POSITIVE_INFINITY,
  'an answer': 400,
  records: 750,
  'rare records': 5000,
}

/** A reader expects `rare records` after this time without one. */
export const rareAfterMs = 60_000

/** Most pings are answered within this time, so they put no load on the witnesses. */
const witnessAfterMs = 100
const beforeProbe = { ms: 300, roundTrips: 2 }
/** A connection takes up to six round trips: the name, TCP, two for TLS, the upgrade, and Hello. */
const forProbe = { ms: 900, roundTrips: 8 }
const firstExcuseMs = 1000
const maxExcuseMs = 8000

export class SilenceWatch {
  state: 'quiet' | 'pinged' | 'preparing' | 'probing' | 'excused' | 'unreachable' = 'quiet'
  /** When the state began. */
  private sinceMs: number
  /** The round trips completed in the current state, by witness. */
  private readonly roundTrips = new Map<number | string, number>()
  private excuseMs = 0
  private wasAccused = false
  /**
   * Whether the broker responded while accused. The accusation then indicates a broken link, and doesn't explain a
   * later silence.
   */
  private isRefuted = false

  constructor(nowMs: number) {
    this.sinceMs = nowMs
  }

  /**
   * Call this about ten times a second. On `ping`, send a ping on the existing connections. On `probe`, open a new
   * connection, call `probeBegan` when it starts and `probeSucceeded` when it is ready, and close it when `isProbing`
   * turns false.
   */
  step(nowMs: number, { hasHeard, expects, isAccused }: LivenessSignals): 'ping' | 'probe' | undefined {
    const isNewlyAccused = isAccused && !this.wasAccused
    this.wasAccused = isAccused
    this.isRefuted = isAccused && (hasHeard || this.isRefuted)
    if (hasHeard || (this.state === 'quiet' && expects === 'nothing')) {
      this.enter('quiet', nowMs)
      this.excuseMs = 0
    }
    if (this.state === 'quiet' || this.state === 'excused') {
      const waitMs = this.state === 'quiet' ? pingAfterMs[expects] : this.excuseMs
      if (!isNewlyAccused && nowMs - this.sinceMs < waitMs) return undefined
      this.enter('pinged', nowMs)
      return 'ping'
    }
    if (this.state === 'unreachable' || !this.hasLasted(beforeProbe, nowMs)) return undefined
    const hasProbeFailed = this.state === 'probing' && this.hasLasted(forProbe, nowMs)
    if (hasProbeFailed || (isAccused && !this.isRefuted)) this.enter('unreachable', nowMs)
    if (this.state !== 'pinged') return undefined
    this.enter('preparing', nowMs)
    return 'probe'
  }

  /** While it is true, ping the other brokers at each step, one ping at a time. */
  needsWitness(nowMs: number): boolean {
    return this.isProbing || (this.state === 'pinged' && nowMs - this.sinceMs >= witnessAfterMs)
  }

  /** Whether a witness should have responded by now. The witnesses may have failed too. */
  lacksWitness(nowMs: number): boolean {
    return this.needsWitness(nowMs) && this.roundTrips.size === 0 && nowMs - this.sinceMs >= forProbe.ms
  }

  witnessAnswered(witness: number | string): void {
    this.roundTrips.set(witness, (this.roundTrips.get(witness) ?? 0) + 1)
  }

  get isProbing(): boolean {
    return this.state === 'preparing' || this.state === 'probing'
  }

  /** The time that the program takes to provide a token doesn't count against the broker. */
  probeBegan(nowMs: number): void {
    if (this.state === 'preparing') this.enter('probing', nowMs)
  }

  probeSucceeded(nowMs: number): void {
    if (!this.isProbing) return
    this.enter('excused', nowMs)
    this.excuseMs = Math.min(maxExcuseMs, 2 * this.excuseMs || firstExcuseMs)
  }

  private hasLasted({ ms, roundTrips }: typeof forProbe, nowMs: number): boolean {
    return nowMs - this.sinceMs >= ms && Math.max(0, ...this.roundTrips.values()) >= roundTrips
  }

  private enter(state: SilenceWatch['state'], nowMs: number): void {
    this.state = state
    this.sinceMs = nowMs
    if (this.roundTrips.size > 0) this.roundTrips.clear()
  }
}
