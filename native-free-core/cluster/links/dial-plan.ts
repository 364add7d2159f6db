/**
 * Decides which IP address of a broker's name to dial next, and when, and says why the attempts fail.
 * Runs on: peer worker. Touches: nothing. No address is given up for good.
 */
import type { LinkFault } from '../reports/peers.js'

const longestPauseMs = 100
/** The pause after a failure that is unlikely to clear quickly. */
const slowPauseMs = 500
/** How often a name is checked while it may lead to the wrong broker. */
export const recheckMs = 1000
const resets = ['ECONNRESET', 'EPIPE', 'ENDED']
const passingCodes = [...resets, 'ECONNREFUSED', 'ETIMEDOUT', 'SILENT', 'STUCK', 'RENEWED']
/** When several addresses of a name fail, the attempt that got furthest best explains why. */
const furthestFirst: readonly LinkFault[] = ['wrong secret', 'refused', 'not running', 'unreachable']

function faultOf(code: string): LinkFault {
  if (code === 'ECONNREFUSED') return 'not running'
  if (code === 'SECRET') return 'wrong secret'
  return /TIMEDOUT|UNREACH|DOWN|EPERM|EACCES|EADDRNOTAVAIL/.test(code) ? 'unreachable' : 'refused'
}

export class DialPlan {
  /** The IP address for the next attempt, or undefined if the name has never resolved. */
  target: string | undefined
  /** The brokers that are registered at the name. */
  expected: readonly number[] = []
  private addresses: readonly string[] = []
  private isNameUnknown = false
  /** The faults since the last success, by IP address. */
  private readonly faults = new Map<string, LinkFault>()
  /** Addresses at which another broker answered. */
  private readonly misleading = new Set<string>()
  private failures = 0
  private pauseMs = 0

  /** Undefined if the last attempt succeeded, or if none has ended yet. */
  get fault(): LinkFault | undefined {
    if (this.isNameUnknown && (this.target === undefined || this.faults.size > 0)) return 'unknown name'
    const found = [...this.faults.values()]
    return furthestFirst.find((fault) => found.includes(fault))
  }

  resolved(addresses: readonly string[]): void {
    this.isNameUnknown = false
    this.addresses = addresses
    for (const known of [this.faults, this.misleading]) {
      for (const address of known.keys()) if (!addresses.includes(address)) known.delete(address)
    }
    if (this.target === undefined || !addresses.includes(this.target)) this.target = addresses[0]
  }

  /** Keeps the last known addresses in use, so that the cluster survives a name server outage. */
  unresolved(): void {
    this.isNameUnknown = true
  }

  admitted(): void {
    this.faults.clear()
    this.failures = 0
    this.pauseMs = 0
  }

  /** An attempt at `address` has failed. Returns the pause before the next one. */
  failed(address: string, code: string): number {
    // A dying process resets one more connection. The next attempt must go to the same address to find it gone.
    if (this.failures++ === 0 && resets.includes(code)) return this.pauseAfter(code)
    const index = this.addresses.indexOf(address)
    if (index < 0) return 0
    this.faults.set(address, faultOf(code))
    this.target = this.addresses[(index + 1) % this.addresses.length]!
    return this.faults.has(this.target) ? this.pauseAfter(code) : 0
  }

  /** Returns the pause before a connection that ended with `code` is dialled again. */
  pauseAfter(code: string): number {
    if (code === 'SELF') return recheckMs
    if (!passingCodes.includes(code)) return slowPauseMs
    const { pauseMs } = this
    this.pauseMs = Math.min(2 * pauseMs + 2, longestPauseMs)
    return pauseMs
  }

  /** Whether the name has to be checked again although `brokerId` answers there. */
  doubts(brokerId: number): boolean {
    return !this.expected.includes(brokerId)
  }

  /** Call this when `brokerId` answers at `address`. Returns true if `target` then holds a better address to dial. */
  leaves(address: string, brokerId: number): boolean {
    if (!this.doubts(brokerId)) return false
    if (!this.addresses.includes(address)) return true
    if (this.expected.length === 0) return false
    this.misleading.add(address)
    const other = this.addresses.find((one) => !this.misleading.has(one))
    this.target = other ?? address
    return other !== undefined
  }
}
