/**
 * Answers failed logins slowly, counts them, and logs them.
 * Runs on: front-end threads. Touches: metrics, the log.
 * Each failure from an address waits twice as long for its answer as the one before. A client with a valid token gets
 * its answer at once, even from the same address. The broker remembers a bounded number of addresses.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { isPowerOfTwo, RepeatCounter } from '#core/threads/metrics/repeat-counter.js'
import type { AuditSink } from './audit.js'
import type { FrontEndMetrics } from '../figures/front-end-metrics.js'
import { networkOf } from '../connections/addresses.js'

export const firstFailureDelayMs = 100
/** The longest delay, as a multiple of the first. */
const longestDelayFactor = 50

export type FailureReason = 'token' | 'missing' | 'mechanism'

export class AuthenticationFailures {
  private readonly metrics: FrontEndMetrics
  private readonly audit: AuditSink
  private readonly firstDelayMs: number
  private readonly repeats = new RepeatCounter(fixedLimits.rememberedAddresses, fixedLimits.forgetRepeatsAfterMs)

  constructor(metrics: FrontEndMetrics, audit: AuditSink, firstDelayMs = firstFailureDelayMs) {
    this.metrics = metrics
    this.audit = audit
    this.firstDelayMs = firstDelayMs
  }

  /** Counts a failure, and returns how many milliseconds to delay the response. */
  add(address: string, reason: FailureReason, nowMs: number): number {
    this.metrics.authenticationFailed(reason)
    const network = networkOf(address)
    const count = this.repeats.add(network, nowMs)
    this.logFailure(address, reason, count)
    return this.firstDelayMs * Math.min(longestDelayFactor, 2 ** Math.min(count - 1, 16))
  }

  get addressCount(): number {
    return this.repeats.keyCount
  }

  /** Logs only an address's 1st, 2nd, 4th, 8th ... failure, so that a flood of failures doesn't flood the log. */
  private logFailure(address: string, reason: FailureReason, count: number): void {
    if (!isPowerOfTwo(count)) return
    this.audit.audit({
      principal: '',
      address,
      operation: 'Authenticate',
      resource: 'cluster',
      resourceName: '',
      outcome: 'denied',
      details: { reason, failuresOfThisAddress: count },
    })
  }
}
