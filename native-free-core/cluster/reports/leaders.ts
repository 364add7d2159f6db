/**
 * The current leader of each replica set, as far as this broker knows. It is only a hint: raft decides.
 * Runs on: front-end threads. Touches: types only.
 */

export interface SetLeader {
  /** -1 if the set has no leader. */
  readonly brokerId: number
  readonly term: number
  /** Brokers whose copies are in sync. */
  readonly inSync: readonly number[]
}

/** A broker without a majority, and those that it still reaches. */
export interface Minority {
  readonly brokers: readonly number[]
  /** False if so many other brokers are known to be stopped that no broker can have a majority. */
  readonly mayOthersWork: boolean
}

export interface Leaders {
  /** Set only while this broker is cut off, in which case what it knows about the other side is out of date. */
  readonly minority?: Minority | undefined
  /** True after `maxAccessAgeMs` without contact with the metadata. Its users and ACLs must then not be trusted. */
  readonly isAccessStale?: boolean | undefined
  of(setId: number): SetLeader
  /** Whether this broker is receiving reports from that one. */
  isUp(brokerId: number): boolean
  /** Called as soon as any set has another leader or `minority` changes, and soon after any other change. */
  onChange(listener: () => void): void
}
