/**
 * Asks the other brokers for their time, and reports the clocks that disagree.
 * Runs on: main. Touches: the peers, the broker's clock.
 *
 * It asks, rather than reading a time from their reports, because only a round trip shows how old an answer is.
 */
import { type BrokerClock, toleranceMs } from '#core/base/clock/broker-clock.js'
import { ClockComparison, compareIntervalMs, isClockAnswer } from '#core/base/clock/clock-comparison.js'
import {
  disagreeing,
  noAgreementProblem,
  unconfirmedProblem,
  wrongClockProblem,
} from '#core/cluster/status/clock-problems.js'
import type { ClusterProblem } from '#core/cluster/status/cluster-document.js'
import type { Peers } from '#core/cluster/reports/peers.js'
import type { Log } from '../process/log-sink.js'

export interface ClockExchangeOptions {
  readonly brokerId: number
  readonly clock: BrokerClock
  readonly peers: Pick<Peers, 'ask' | 'handle' | 'onLink'>
  readonly log: Pick<Log, 'info' | 'warn'>
  brokerIds(): readonly number[]
  /** Whether the broker's reports are arriving. If so, it answers clock requests. */
  isUp(brokerId: number): boolean
}

const subject = 'clock'
const retryMs = 500
/** The time that brokers get to start before a missing majority is reported as a problem. */
const quietWaitMs = 60_000

export class ClockExchange {
  readonly comparison: ClockComparison
  private readonly options: ClockExchangeOptions
  private readonly askedMs = new Map<number, number>()
  /** The brokers whose clocks have been logged as wrong. */
  private readonly named = new Set<number>()
  private hasLoggedNoAgreement = false
  private hasLoggedUnconfirmed = false
  /** The time on the steady clock of the last confirmation, or of the broker's start. */
  private confirmedMs: number

  constructor(options: ClockExchangeOptions) {
    this.options = options
    this.confirmedMs = options.clock.machine.steadyMs()
    this.comparison = new ClockComparison(options.brokerId, options.clock)
    options.peers.handle(subject, () => this.comparison.answer())
    options.peers.onLink(({ brokerId, isUp }) => {
      if (isUp) return
      this.comparison.forget(brokerId)
      this.askedMs.delete(brokerId)
    })
  }

  /** Call it about once a second, and when a broker has come up. */
  step(): void {
    const { brokerId: own, clock, brokerIds, isUp } = this.options
    this.decide()
    const nowMs = clock.machine.steadyMs()
    for (const brokerId of brokerIds()) {
      if (brokerId === own || !isUp(brokerId)) continue
      const intervalMs = this.comparison.hasHeard(brokerId) ? compareIntervalMs : retryMs
      if (nowMs - (this.askedMs.get(brokerId) ?? Number.NEGATIVE_INFINITY) >= intervalMs) void this.ask(brokerId, nowMs)
    }
  }

  problems(): ClusterProblem[] {
    const wrong = disagreeing(this.comparison.aheadOfMajority())
    const noMajority = this.noAgreement() ?? this.unconfirmed()
    if (noMajority !== undefined) return [noMajority]
    return Array.from(wrong, ([brokerId, aheadMs]) => wrongClockProblem(brokerId, aheadMs))
  }

  private noAgreement(): ClusterProblem | undefined {
    if (this.options.clock.isConfirmed) return undefined
    const others = disagreeing(this.comparison.aheadOfOwn())
    return others.size === 0 ? undefined : noAgreementProblem(this.options.brokerId, others)
  }

  private unconfirmed(): ClusterProblem | undefined {
    const { brokerId: own, clock, brokerIds } = this.options
    if (clock.isConfirmed || clock.machine.steadyMs() - this.confirmedMs < quietWaitMs) return undefined
    const unheard = brokerIds().filter((id) => id !== own && !this.comparison.hasHeard(id))
    return unconfirmedProblem(own, brokerIds().length, unheard)
  }

  private async ask(brokerId: number, nowMs: number): Promise<void> {
    this.askedMs.set(brokerId, nowMs)
    try {
      const answer = await this.options.peers.ask(brokerId, subject, {}, compareIntervalMs)
      if (isClockAnswer(answer)) this.comparison.take(brokerId, answer, nowMs)
    } catch {
      // A later step asks again.
    }
    this.decide()
  }

  private decide(): void {
    const { brokerId: own, clock, log, brokerIds, isUp } = this.options
    this.comparison.decide(brokerIds())
    const warn = ({ what, remedy }: ClusterProblem): void => log.warn(`cluster: ${what} ${remedy}`)
    for (const [brokerId, aheadMs] of this.comparison.aheadOfMajority()) {
      if (Math.abs(aheadMs) > toleranceMs && !this.named.has(brokerId)) {
        this.named.add(brokerId)
        warn(wrongClockProblem(brokerId, aheadMs))
      }
      // Use half the tolerance, so that a clock at the limit doesn't flood the log.
      if (Math.abs(aheadMs) < toleranceMs / 2 && this.named.delete(brokerId)) {
        log.info(`cluster: the clock of broker ${brokerId} agrees with the majority's again`)
      }
    }
    if (clock.isConfirmed) {
      if (this.hasLoggedUnconfirmed) log.info('cluster: a majority of the brokers agrees on the time')
      this.hasLoggedUnconfirmed = false
      this.confirmedMs = clock.machine.steadyMs()
    }
    const unconfirmed = this.hasLoggedUnconfirmed ? undefined : this.unconfirmed()
    if (unconfirmed !== undefined) {
      this.hasLoggedUnconfirmed = true
      warn(unconfirmed)
    }
    const noAgreement = this.hasLoggedNoAgreement ? undefined : this.noAgreement()
    if (noAgreement === undefined) return
    // A pending answer may still complete a majority.
    if (brokerIds().some((id) => id !== own && isUp(id) && !this.comparison.hasHeard(id))) return
    this.hasLoggedNoAgreement = true
    warn(noAgreement)
  }
}
