/**
 * Mistakes about clocks that the histories of clock-history.ts must find.
 * Runs on: the process that simulates. Touches: prototypes of the product's classes, which it puts back afterwards.
 */
import { BrokerClock, type Verdict } from '#core/base/clock/broker-clock.js'
import { ClockComparison } from '#core/base/clock/clock-comparison.js'
import { ExpiryHold } from '#core/base/clock/expiry-hold.js'
import { patchGetter } from '../canaries.js'
import { around, type SetCanary } from './set-canaries.js'

const mistakes: Readonly<Record<string, SetCanary['apply']>> = {
  'expires-before-it-has-compared': around(BrokerClock, 'setVerdict', (_clock, real, verdict: Verdict) =>
    real({ ...verdict, isConfirmed: true }),
  ),
  'outvoted-broker-expires': () =>
    patchGetter(BrokerClock.prototype, 'isAgreed', function (this: BrokerClock) {
      return this.isConfirmed
    }),
  'stamps-by-its-own-clock': around(BrokerClock, 'timeMs', (clock) => clock.machine.wallMs()),
  'stamps-before-its-last-run': around(ClockComparison, 'lastRunIfLater', () => Number.NaN),
  'minority-sets-the-time': around(ClockComparison, 'agreedAmong', (_comparison, real, readings) => real(readings, 1)),
  'late-answers-count': around(ClockComparison, 'take', (comparison, real, from, answer) =>
    real(from, answer, comparison['clock'].machine.steadyMs()),
  ),
  'leap-is-trusted': () => patchGetter(BrokerClock.prototype, 'leapMs', () => 0),
  'restart-ends-the-hold': () =>
    patchGetter(ExpiryHold.prototype, 'mark', function (this: ExpiryHold) {
      return { trustedMs: this['clock'].timeMs(), leapMs: 0, largestLeapMs: 0, heldMs: 0 }
    }),
  'new-disk-trusts-the-leap': () => patchGetter(BrokerClock.prototype, 'vouchedMs', () => Number.NaN),
  'expiry-never-resumes': around(BrokerClock, 'forExpiry', () => Number.NEGATIVE_INFINITY),
}

export const clockCanaries: readonly SetCanary[] = Object.entries(mistakes).map(([name, apply]) => ({ name, apply }))
