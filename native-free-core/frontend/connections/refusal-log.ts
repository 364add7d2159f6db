/**
 * Logs connections that the gateway refused, for an operator whose client can't connect.
 * Runs on: front-end threads. Touches: the log.
 * Anyone who reaches the port can cause these lines. So the log has the 1st, 2nd, 4th, 8th ... of each address and
 * reason, and at most one line a second in all.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { isPowerOfTwo, RepeatCounter } from '#core/threads/metrics/repeat-counter.js'
import { networkOf } from '../auth/addresses.js'

const intervalMs = 1000

export class RefusalLog {
  private readonly log: { info(message: string): void }
  private readonly repeats = new RepeatCounter(fixedLimits.rememberedAddresses, fixedLimits.forgetRepeatsAfterMs)
  private lastMs = Number.NEGATIVE_INFINITY

  constructor(log: { info(message: string): void }) {
    this.log = log
  }

  /** `kind` distinguishes reasons. `message` may contain text from the client. */
  add(kind: string, address: string, message: string, nowMs: number): void {
    const count = this.repeats.add(`${kind} ${networkOf(address)}`, nowMs)
    if (!isPowerOfTwo(count) || nowMs - this.lastMs < intervalMs) return
    this.lastMs = nowMs
    const times = count === 1 ? '' : ` (${count} times by now)`
    this.log.info(`refused a connection from ${address}: ${message.slice(0, 300)}${times}`)
  }
}
