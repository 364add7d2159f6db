/**
 * A scenario: a load, an objective, and faults that follow one another.
 * Runs on: the command line. Touches: nothing.
 */
import { preciseSpanText } from '#core/base/text/quantities.js'
import { type Fault, faultTable } from '#core/base/chaos/fault-table.js'

/** `leader` and `follower` refer to partition 0 of the run's topic, when the step begins. */
export const roles = ['leader', 'follower', 'metadata-leader', 'majority', 'all'] as const
export type Target = (typeof roles)[number] | number

export interface Step extends Fault {
  readonly on: Target
  /** For network faults: the other end of the link. Defaults to all other brokers. */
  readonly peer?: Target | undefined
}

export interface Load {
  readonly partitions: number
  readonly recordsPerSecond: number
  readonly recordBytes: number
}

export interface Objective {
  /** The P99 limit before the first fault and after the last. */
  readonly p99Ms: number
  /** The limit for any single acknowledgement. The run stops as soon as a record has waited longer. */
  readonly longestWaitMs: number
  /** The time allowed from the end of a fault until all copies are in sync. */
  readonly recoveryMs: number
  /** How long the steady state is measured. */
  readonly steadyMs: number
}

export interface Scenario extends Load, Objective {
  readonly name: string
  readonly description: string
  readonly steps: readonly Step[]
}

export const scenarioDefaults: Load & Objective = {
  partitions: 3,
  recordsPerSecond: 1000,
  recordBytes: 100,
  p99Ms: 250,
  longestWaitMs: 3000,
  recoveryMs: 60_000,
  steadyMs: 3000,
}

export function brokersText(ids: readonly number[]): string {
  return ids.length === 1 ? `broker ${ids[0]}` : `brokers ${ids.slice(0, -1).join(', ')} and ${ids.at(-1)}`
}

/** Such as "broker 2 (leader) is frozen for 4 s". */
export function stepText(step: Step, brokers: readonly number[], peers: readonly number[]): string {
  const role = typeof step.on === 'number' ? '' : ` (${step.on})`
  const who = brokers.length === 1 ? brokersText(brokers) + role : `each of ${brokersText(brokers)}`
  const amount = step.amountMs === 0 ? '' : ` by ${preciseSpanText(step.amountMs)}`
  const duration = step.durationMs === 0 ? '' : ` for ${preciseSpanText(step.durationMs)}`
  const link = peers.length === 0 ? '' : `, on its link to ${brokersText(peers)} only`
  return `${who} ${faultTable[step.kind].text}${amount}${duration}${link}`
}
