/**
 * The outcome of a chaos run: its faults, its timeline, and each objective with what was measured.
 * Runs on: the command line. Touches: nothing.
 */
import type { FaultKind } from '#core/base/chaos/fault-table.js'
import { maxOf } from '../plot/scale.js'
import { countText, preciseSpanText } from '#core/base/text/quantities.js'
import type { Damage } from './history.js'
import { type Scenario } from './scenario.js'
import type { Workload } from './workload.js'

/** Times count from the start of the load. */
export interface FaultSpan {
  readonly kind: FaultKind
  readonly text: string
  readonly startMs: number
  endMs: number
  /** Absent if the run stopped before the cluster was healthy again. */
  healthyMs?: number
  longestWaitMs?: number
}

export interface Moment {
  readonly timeMs: number
  /** The latency of the records that were due in this interval, or NaN if none was acknowledged. */
  readonly medianMs: number
  readonly slowestMs: number
  readonly acknowledgedPerSecond: number
}

export interface Check {
  readonly what: string
  readonly measured: string
  readonly limit: string
  readonly verdict: 'held' | 'missed' | 'not measured'
}

/** NaN and undefined mean that the figure was not measured. */
export interface Measurements {
  beforeP99Ms: number
  afterP99Ms: number
  damage: Damage | undefined
  readonly faults: FaultSpan[]
}

export interface ChaosReport {
  readonly scenario: Scenario
  readonly startedAt: string
  readonly release: string
  readonly servers: readonly string[]
  readonly isHeld: boolean
  /** The reason why the run ended early, if it did. */
  readonly stopped: string | undefined
  readonly acknowledged: number
  readonly checks: readonly Check[]
  readonly faults: readonly FaultSpan[]
  readonly timeline: readonly Moment[]
}

export type Latencies = Pick<Workload, 'latenciesMs' | 'dueMs'>

/** Returns a latency percentile of the acknowledged records that were due in the interval, or NaN if there are none. */
export function percentileMs(load: Latencies, share: number, fromMs = 0, toMs = Number.POSITIVE_INFINITY): number {
  const [first, end] = [fromMs, toMs].map((ms) => Math.ceil(ms / load.dueMs(1)))
  const sorted = Float64Array.from(load.latenciesMs.slice(first, end).filter(Number.isFinite) as number[]).sort()
  return sorted[Math.ceil(share * sorted.length) - 1] ?? Number.NaN
}

const maxMoments = 600

export function timelineOf(load: Latencies): Moment[] {
  const durationMs = load.dueMs(load.latenciesMs.length)
  const stepMs = 100 * Math.max(1, Math.ceil(durationMs / 100 / maxMoments))
  const counts = new Uint32Array(Math.floor(durationMs / stepMs))
  for (const [id, latencyMs = Number.NaN] of load.latenciesMs.entries()) {
    const index = Math.floor((load.dueMs(id) + latencyMs) / stepMs)
    if (index < counts.length) counts[index]!++
  }
  return Array.from(counts, (count, index) => ({
    timeMs: (index + 0.5) * stepMs,
    medianMs: percentileMs(load, 0.5, index * stepMs, (index + 1) * stepMs),
    slowestMs: percentileMs(load, 1, index * stepMs, (index + 1) * stepMs),
    acknowledgedPerSecond: (count * 1000) / stepMs,
  }))
}

export function checksOf(scenario: Scenario, load: Latencies, measured: Measurements): Check[] {
  const { damage, faults } = measured
  const recoveryMs = maxOf(faults.map(({ endMs, healthyMs = Number.NaN }) => healthyMs - endMs))
  const unanswered = load.latenciesMs.filter((ms) => !Number.isFinite(ms)).length
  const longestWaitMs = unanswered > 0 ? Number.NaN : percentileMs(load, 1)
  const never = (what: string, count = Number.NaN) => check(what, count, 0, countText)
  return [
    never('Acknowledged records lost', damage?.lost),
    never('Records stored twice', damage?.duplicated),
    never('Records out of order', damage?.reordered),
    never('Records that differ between reads', damage?.differing),
    never('Records never acknowledged', unanswered),
    check('P99 before the faults', measured.beforeP99Ms, scenario.p99Ms, preciseSpanText),
    check('Longest wait for an acknowledgement', longestWaitMs, scenario.longestWaitMs, preciseSpanText),
    check('Longest time to get back in sync', recoveryMs, scenario.recoveryMs, preciseSpanText),
    check('P99 after the faults', measured.afterP99Ms, scenario.p99Ms, preciseSpanText),
  ]
}

function check(what: string, value: number, limit: number, textOf: (value: number) => string): Check {
  if (!Number.isFinite(value)) return { what, measured: '-', limit: textOf(limit), verdict: 'not measured' }
  return { what, measured: textOf(value), limit: textOf(limit), verdict: value <= limit ? 'held' : 'missed' }
}

export function outcomeText({ isHeld, stopped, acknowledged, checks }: ChaosReport): string {
  if (isHeld) return `The cluster held: ${countText(acknowledged)} records acknowledged, none lost.`
  const missed = checks.filter(({ verdict }) => verdict === 'missed')
  const opening = stopped === undefined ? 'The cluster missed its objective.' : `Stopped: ${stopped}.`
  return [opening, ...missed.map(({ what, measured }) => `${what}: ${measured}.`)].join(' ')
}
