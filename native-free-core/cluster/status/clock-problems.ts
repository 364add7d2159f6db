/**
 * What is wrong with the clocks, and what to do about it: for the log, the status and `doctor`.
 * Runs on: main, metadata worker. Touches: nothing.
 */
import { roundedSpanText } from '#core/base/text/quantities.js'
import type { ClusterProblem } from './cluster-document.js'
import { type BrokerClock, toleranceMs } from '#core/base/clock/broker-clock.js'

const setClock = 'Set the clock, and keep it right with a time server such as chrony or systemd-timesyncd.'

const lengthText = (durationMs: number): string => roundedSpanText(Math.abs(durationMs))

function aheadText(aheadMs: number): string {
  return `${lengthText(aheadMs)} ${aheadMs > 0 ? 'ahead of' : 'behind'}`
}

/** The clocks that differ by more than the tolerance, by broker id. */
export function disagreeing(aheadMs: ReadonlyMap<number, number>): Map<number, number> {
  return new Map([...aheadMs].filter(([, byMs]) => Math.abs(byMs) > toleranceMs).sort(([a], [b]) => a - b))
}

export function wrongClockProblem(brokerId: number, aheadMs: number): ClusterProblem {
  const what =
    `The clock of broker ${brokerId} is ${aheadText(aheadMs)} the majority's. ` +
    "That broker goes by the majority's time and expires nothing, so its disk can fill."
  return { severity: 'warning', what, remedy: setClock }
}

/** `aheadMs` is the offset of the clocks that disagree with that of `brokerId`. */
export function noAgreementProblem(brokerId: number, aheadMs: ReadonlyMap<number, number>): ClusterProblem {
  const others = Array.from(aheadMs, ([id, byMs]) => `broker ${id} is ${aheadText(byMs)} broker ${brokerId}`)
  const what = `No majority of the brokers agrees on the time, so nothing expires: ${others.slice(0, 5).join(', ')}.`
  return { severity: 'warning', what, remedy: `Find the machine whose time is wrong. ${setClock}` }
}

/** `unheard` lists the brokers whose time is unknown. */
export function unconfirmedProblem(brokerId: number, brokerCount: number, unheard: readonly number[]): ClusterProblem {
  const names = unheard.map((id) => `broker ${id}`).join(', ')
  const what =
    `Broker ${brokerId} expires nothing until more than half of the cluster's ${brokerCount} brokers agree on the ` +
    `time, so its disk can fill.${names === '' ? '' : ` No answer from: ${names}.`}`
  const remedy =
    'Start the brokers that are down, and check the links and clocks of the others. ' +
    'For a broker that is gone for good, run: streambus cluster drain ID, then streambus cluster remove ID'
  return { severity: 'warning', what, remedy }
}

/** Returns undefined if expiry is not on hold. */
export function holdProblem(brokerId: number, clock: BrokerClock): ClusterProblem | undefined {
  const { leapMs, holdLeftMs } = clock
  if (leapMs === 0 || Number.isNaN(holdLeftMs)) return undefined
  const what =
    `The clock says ${new Date(clock.timeMs()).toISOString()}, which is ${lengthText(leapMs)} ahead of the time ` +
    `at which broker ${brokerId} last ran. In case the clock is wrong, nothing expires for ${lengthText(holdLeftMs)}.`
  const remedy =
    'If the time is wrong, set the clock before then. If it is right, wait, or run: ' +
    'streambus broker config set maxExpiryHoldMs=0'
  return { severity: 'warning', what, remedy }
}

export function leapBackText(timeMs: number): string {
  return (
    `The clock says ${new Date(timeMs).toISOString()}, which is more than an hour before the time at which the ` +
    'broker last ran. If that is wrong, set the clock: what the broker stamps meanwhile will expire early.'
  )
}
