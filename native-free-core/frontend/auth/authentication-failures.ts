/**
 * Answers failed logins slowly, counts them, and logs them.
 * Runs on: front-end threads. Touches: metrics, the log.
 * Each failure from an address waits twice as long for its answer as the one before. A client with a valid token gets
 * its answer at once, even from the same address. The broker remembers a bounded number of addresses.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { isPowerOfTwo, RepeatCounter } from '#core/threads/metrics/repeat-counter.js'
import type { AuditSink } from './audit.js'
import type { FrontEndMetrics } from '../figures/front-end-metrics.js'
import { networkOf } from './addresses.js'

export const firstFailureDelayMs = 100
/** The longest delay, as a multiple of the first. */
const longestDelayFactor = 50

export type FailureReason = 'token' | 'missing' | 'mechanism'

const refusedUsers = new WeakMap<StreamBusError, string>()

/** Names the user for the audit log. The credential must be genuine, or a stranger could choose the name. */
export function refusalOfUser(name: string, error: StreamBusError): StreamBusError {
  refusedUsers.set(error, name)
  return error
}

export class AuthenticationFailures {
  private readonly metrics: FrontEndMetrics
  private readonly audit: AuditSink
  private readonly firstDelayMs: number
  private readonly repeats = new RepeatCounter(fixedLimits.rememberedAddresses, fixedLimits.forgetRepeatsAfterMs)
  private readonly users = new RepeatCounter(fixedLimits.rememberedRefusals, fixedLimits.forgetRepeatsAfterMs)

  constructor(metrics: FrontEndMetrics, audit: AuditSink, firstDelayMs = firstFailureDelayMs) {
    this.metrics = metrics
    this.audit = audit
    this.firstDelayMs = firstDelayMs
  }

  /** Counts a failure, and returns how many milliseconds to delay the response. */
  add(address: string, reason: FailureReason, nowMs: number, error?: unknown): number {
    // The credential was no guess: the broker can't vouch for it, and the client should try another one soon.
    if (StreamBusError.is(error) && error.name === 'NO_MAJORITY') return 0
    this.metrics.authenticationFailed(reason)
    const network = networkOf(address)
    const count = this.repeats.add(network, nowMs)
    // The error for an unknown mechanism quotes the client, which may have sent a secret.
    const cause = reason === 'token' && StreamBusError.is(error) ? error : undefined
    const user = cause && refusedUsers.get(cause)
    // Only the 1st, 2nd, 4th, 8th ... failure of an address or a user is logged, so that a flood doesn't fill the log.
    const isDue = user !== undefined && isPowerOfTwo(this.users.add(user, nowMs))
    const details = { reason, ...(cause && { message: cause.message.slice(0, 300) }), failuresOfThisAddress: count }
    if (isDue || isPowerOfTwo(count)) this.logFailure(user ?? '', address, details)
    return this.firstDelayMs * Math.min(longestDelayFactor, 2 ** Math.min(count - 1, 16))
  }

  get addressCount(): number {
    return this.repeats.keyCount
  }

  private logFailure(principal: string, address: string, details: Record<string, unknown>): void {
    this.audit.audit({
      principal,
      address,
      operation: 'Authenticate',
      resource: 'cluster',
      resourceName: '',
      outcome: 'denied',
      details,
    })
  }
}
