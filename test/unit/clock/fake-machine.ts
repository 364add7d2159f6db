/**
 * A machine whose clocks a test moves, and a broker's clock on it.
 * Runs on: the test process.
 */
import { BrokerClock } from '#core/base/clock/broker-clock.js'

export const hourMs = 3_600_000
export const dayMs = 24 * hourMs
export const startMs = 1_700_000_000_000

export class FakeMachine {
  elapsedMs = 0
  /** Of the wall clock. */
  errorMs: number
  readonly clock = new BrokerClock({ wallMs: () => this.trueMs + this.errorMs, steadyMs: () => this.elapsedMs })

  constructor(errorMs = 0) {
    this.errorMs = errorMs
    this.clock.limitHold(dayMs)
  }

  get trueMs(): number {
    return startMs + this.elapsedMs
  }
}
