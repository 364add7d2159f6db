/**
 * The interface between a load thread and each kind of load.
 * Runs on: load threads. Touches: nothing.
 */
import type { ThreadMemory } from '../thread-memory.js'
import type { Finished, LoadThreadData, Phase } from './thread-data.js'

export interface Driver {
  /** The first error that failed a record. Later ones are only counted. */
  readonly firstError: string | undefined
  /** Connects. Resolves once all look-ups are done and the first records have arrived. */
  prepare(): Promise<void>
  /** Resolves when nothing of the phase is still in flight. */
  run(phase: Phase): Promise<void>
  /** Ends `run` early. */
  stop(): void
  finish(): Promise<Finished>
}

/** The constructor argument of every driver. */
export interface DriverContext {
  readonly data: LoadThreadData
  readonly memory: ThreadMemory
}

export const nothingFinished: Finished = { sent: [], duplicated: 0, outOfOrder: 0 }

/** Returns the numbers below `count` that belong to this thread. */
export function sharesOf(count: number, { index, plan }: LoadThreadData): number[] {
  return Array.from({ length: count }, (_, number) => number).filter((number) => number % plan.threads === index)
}
