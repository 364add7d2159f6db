/**
 * Decides when a shard rehearses: once, in its idle time, while it follows a busy set that it is about to lead.
 * Runs on: shard worker. Touches: its sets (reads).
 */
import type { ReplicaSet } from '#core/cluster/replica-set/replica-set.js'
import type { Rehearsal } from './rehearsal.js'

export interface RehearserOptions {
  readonly brokerId: number
  readonly sets: ReadonlyMap<number, Pick<ReplicaSet, 'plan' | 'leadingTerm' | 'log'>>
  begin(): Pick<Rehearsal, 'step' | 'close' | 'acknowledgedCount'>
  log(level: 'debug' | 'warn', message: string): void
}

const lookIntervalMs = 250
/** Entries between two looks. Below that, code that isn't optimised is fast enough. */
const busyEntries = 25
export const rehearsalSteps = 8000
/** After the first, a slice delays a real message by about this long. Other threads get the core for as long again. */
const sliceMs = 1

export class Rehearser {
  private readonly options: RehearserOptions
  private rehearsal: ReturnType<RehearserOptions['begin']> | undefined
  private stepsLeft = rehearsalSteps
  private nextLookMs = 0
  private nextSliceMs = 0
  private followedEntries = Number.POSITIVE_INFINITY
  private busyLooks = 0

  constructor(options: RehearserOptions) {
    this.options = options
  }

  /** Call it before the shard sleeps. Returns the time at which it wants the next call. */
  step(): number {
    if (this.stepsLeft === 0) return Number.POSITIVE_INFINITY
    try {
      if (performance.now() >= this.nextLookMs) this.look()
      if (this.rehearsal !== undefined && performance.now() >= this.nextSliceMs) this.runSlice()
    } catch (error) {
      this.options.log(
        'warn',
        `a shard's warm-up failed, which harms no data; please report this bug: ${String(error)}`,
      )
      this.end()
    }
    return this.rehearsal === undefined ? Number.POSITIVE_INFINITY : this.nextSliceMs
  }

  private look(): void {
    const { brokerId, sets } = this.options
    let entries = 0
    for (const { plan, leadingTerm, log } of sets.values()) {
      if (plan.preferredLeader === brokerId && leadingTerm === 0) entries += log.appliedIndex
    }
    // One jump may only be a set that has changed its leader.
    this.busyLooks = entries - this.followedEntries >= busyEntries ? this.busyLooks + 1 : 0
    // Once it has taken the lead, real writes do the rest.
    if (this.rehearsal !== undefined && entries < this.followedEntries) this.end()
    else if (this.busyLooks >= 2) this.rehearsal ??= this.options.begin()
    this.followedEntries = entries
    this.nextLookMs = performance.now() + lookIntervalMs
  }

  private runSlice(): void {
    const endMs = performance.now() + sliceMs
    do this.rehearsal!.step()
    while (--this.stepsLeft > 0 && performance.now() < endMs)
    this.nextSliceMs = performance.now() + sliceMs
    if (this.stepsLeft === 0) this.end()
  }

  private end(): void {
    const { rehearsal } = this
    this.rehearsal = undefined
    this.stepsLeft = 0
    this.options.log('debug', `a shard has warmed up with ${rehearsal?.acknowledgedCount ?? 0} scratch writes`)
    rehearsal?.close()
  }
}
