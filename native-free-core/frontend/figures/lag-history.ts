/**
 * The lag of groups over the last hour, in memory.
 * Runs on: main. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { samplesPerHour } from './history.js'

export interface LagSample {
  /** The group's alias, so that a long name takes no extra memory. */
  readonly group: string
  readonly lagRecords: number
  readonly lagMs: number
  /** The topics that the lag covers. Absent if there are too many to name. */
  readonly topics?: readonly string[] | undefined
}

/** Oldest first. Ages mean the same on every broker, whatever its clock says. */
export interface PastLag {
  readonly agesMs: readonly number[]
  readonly lagRecords: readonly number[]
  readonly lagMs: readonly number[]
}

interface Past {
  readonly takenMs: number[]
  readonly lagRecords: number[]
  readonly lagMs: number[]
  topics: readonly string[] | undefined
}

export const maxNamedTopics = 20
export const noPastLag: PastLag = { agesMs: [], lagRecords: [], lagMs: [] }
const hourMs = 3_600_000

export class LagHistory {
  /** The group that was sampled longest ago comes first. */
  private readonly pasts = new Map<string, Past>()

  /** `nowMs` comes from a monotonic clock. */
  add({ group, lagRecords, lagMs, topics }: LagSample, nowMs: number): void {
    const past = this.pasts.get(group) ?? { takenMs: [], lagRecords: [], lagMs: [], topics: [] }
    past.takenMs.push(nowMs)
    past.lagRecords.push(lagRecords)
    past.lagMs.push(lagMs)
    past.topics = unionOf(past.topics, topics)
    if (past.takenMs.length > samplesPerHour)
      for (const list of [past.takenMs, past.lagRecords, past.lagMs]) list.shift()
    this.pasts.delete(group)
    this.pasts.set(group, past)
    for (const [name, { takenMs }] of this.pasts) {
      if (this.pasts.size <= fixedLimits.historyGroups && nowMs - takenMs.at(-1)! <= hourMs) break
      this.pasts.delete(name)
    }
  }

  /**
   * `maySee` must accept all of the group's topics, because the sums would reveal their traffic. Undefined stands for
   * any topic.
   */
  of(group: string, nowMs: number, maySee: (topics: readonly string[] | undefined) => boolean): PastLag {
    const past = this.pasts.get(group)
    const first = past?.takenMs.findIndex((takenMs) => nowMs - takenMs <= hourMs) ?? -1
    if (past === undefined || first < 0 || !maySee(past.topics)) return noPastLag
    return {
      agesMs: past.takenMs.slice(first).map((takenMs) => Math.round(nowMs - takenMs)),
      lagRecords: past.lagRecords.slice(first),
      lagMs: past.lagMs.slice(first),
    }
  }
}

function unionOf(one: Past['topics'], other: Past['topics']): Past['topics'] {
  const union = one && other && [...new Set([...one, ...other])]
  return union !== undefined && union.length <= maxNamedTopics ? union : undefined
}
