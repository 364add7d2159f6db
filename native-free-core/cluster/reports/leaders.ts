/**
 * Who leads each replica set now, as far as this broker knows. It is a hint: only raft decides.
 * Runs on: front-end threads. Touches: types only.
 */

export interface SetLeader {
  /** -1: none. */
  readonly brokerId: number
  readonly term: number
  /** Brokers whose copies are in sync. */
  readonly inSync: readonly number[]
}

/** A broker without a majority, and those that it still reaches. */
export interface Minority {
  readonly brokers: readonly number[]
  /** False: so many of the others are known to be stopped that no broker can have a majority. */
  readonly mayOthersWork: boolean
}

export interface Leaders {
  /** Only while this broker is cut off. What it knows of the brokers outside is out of date then. */
  readonly minority?: Minority | undefined
  of(setId: number): SetLeader
  /** Whether this broker hears from that one. */
  isUp(brokerId: number): boolean
  /** Called as soon as any set has another leader or `minority` changes, and soon after any other change. */
  onChange(listener: () => void): void
}
