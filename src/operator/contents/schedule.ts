/**
 * Decides which topics and users a round compares. A pass over thousands takes minutes, so it is cut into short rounds.
 * Each of those lists the resources again, and so notices a user that was disabled or deleted meanwhile.
 * Runs on: the operator. Touches: nothing.
 */
import { conditionIn } from '../reporter.js'
import type { Resource } from '../resources.js'

/** How often all topics and users are compared, to undo changes by hand. */
export const sweepMs = 30_000
export const unreadyMs = 5000
const roundMs = 5000

export const versionOf = ({ metadata }: Resource): string => `${metadata.uid} ${metadata.generation}`

/** Call it right before the work on a resource, and skip that resource if it returns false. */
export type TakeTurn = (resource: Resource) => boolean

function isSettled(resource: Resource): boolean {
  const ready = conditionIn(resource, 'Ready')
  return ready?.status === 'True' && ready.observedGeneration === resource.metadata.generation
}

interface Pass {
  readonly startMs: number
  readonly authority: string
  /** The versions that it began with. It ends when these have had their turn. */
  readonly members: Set<string>
  readonly done: Set<string>
}

export class Schedule {
  private readonly nowMs: () => number
  private swept = { startMs: -Infinity, authority: '' }
  private pass: Pass | undefined

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  /** Returns the time until the next round. A new authority must reach every user's Secret, so it starts a sweep. */
  async round(authority: string, work: (takeTurn: TakeTurn) => Promise<void>): Promise<number> {
    const fresh = { startMs: this.nowMs(), authority, members: new Set<string>(), done: new Set<string>() }
    const pass = this.pass?.authority === authority ? this.pass : fresh
    const isSweep = pass.startMs - this.swept.startMs >= sweepMs || authority !== this.swept.authority
    const seen = { isCut: false, isBehind: false, hasUnsettled: false }
    let endMs: number | undefined
    // If the work fails, the pass starts again.
    this.pass = undefined
    await work((resource) => {
      seen.hasUnsettled ||= !isSettled(resource)
      if (pass === fresh) pass.members.add(versionOf(resource))
      if (pass.done.has(versionOf(resource)) || (!isSweep && isSettled(resource))) return false
      endMs ??= this.nowMs() + roundMs
      // Later changes get half of each round, so that they can't keep the pass from ending.
      const isPostponed = !pass.members.has(versionOf(resource)) && this.nowMs() >= endMs - roundMs / 2
      seen.isBehind ||= isPostponed
      if (isPostponed) return false
      seen.isCut ||= this.nowMs() >= endMs
      if (!seen.isCut) pass.done.add(versionOf(resource))
      return !seen.isCut
    })
    if (seen.isCut) {
      this.pass = pass
      return 0
    }
    if (isSweep) this.swept = { startMs: pass.startMs, authority }
    if (seen.isBehind) return 0
    return seen.hasUnsettled ? unreadyMs : this.swept.startMs + sweepMs - pass.startMs
  }
}
