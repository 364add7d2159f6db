/**
 * The `cluster` field of the ClusterStatus response: the whole cluster as one broker sees it. A standalone broker omits
 * it.
 * Runs on: main, the command line, the console. Touches: types only.
 */
import type { LinkFault } from '../reports/peers.js'

export interface ClusterDocument {
  /** -1 if the metadata has no leader. */
  readonly metadataLeader: number
  /** The brokers that vote on the metadata. */
  readonly metadataVoters?: readonly number[]
  readonly brokers: readonly BrokerStatus[]
  readonly sets: readonly SetStatus[]
  readonly moves: readonly MoveStatus[]
  /** How many more partitions have to move, because of a drain or a change in the number of copies. */
  readonly waitingMoves?: number
  readonly isRebalancing?: boolean
  /** The responding broker can't reach a majority, so everything else here may be out of date. */
  readonly isCutOff?: boolean
  /** Broken links between brokers that are both running. */
  readonly brokenLinks?: readonly BrokenLink[]
  /** Sorted worst first. Empty if all is well. */
  readonly problems: readonly ClusterProblem[]
  /** Recent events, oldest first, such as brokers going down or coming back, and new leaders. */
  readonly events: readonly { readonly timeMs: number; readonly text: string }[]
}

export interface BrokenLink {
  readonly from: number
  readonly to: number
  readonly fault: LinkFault
  /** The broker that relays their traffic, if any. */
  readonly via?: number
}

export interface BrokerStatus {
  readonly brokerId: number
  readonly host: string
  readonly port: number
  readonly rack: string
  readonly release: string
  readonly state: 'up' | 'catching up' | 'draining' | 'drained' | 'down'
  /** Why it is down, if that is known. */
  readonly fault?: LinkFault
  /**
   * How far its clock is ahead of the majority's; negative if behind. Absent if they agree or the difference is
   * unknown.
   */
  readonly clockAheadMs?: number
  /** How long it has been up, or down. */
  readonly forMs: number
  /** Measured from the responding broker. */
  readonly roundTripMs: number | null
  readonly catchUpBytesPerSecond: number
  /** Numbers of partitions. */
  readonly leads: number
  readonly holds: number
}

export interface SetStatus {
  readonly setId: number
  /** -1 if the set has no leader. */
  readonly leader: number
  readonly term: number
  readonly partitions: number
  /** An operator chose the brokers of its partitions. */
  readonly isAssigned?: true
  readonly copies: readonly CopyStatus[]
}

export interface CopyStatus {
  readonly brokerId: number
  /** `lost` means that the copy was on a disk that its broker no longer has. */
  readonly state: 'in sync' | 'behind' | 'joining' | 'leaving' | 'down' | 'lost'
  readonly behindRecords: number
  readonly behindMs: number
}

export interface MoveStatus {
  /** Such as "set 2" or "orders-3". */
  readonly what: string
  readonly from: readonly number[]
  readonly to: readonly number[]
  /** From 0 to 1. */
  readonly progress: number
}

export interface ClusterProblem {
  readonly severity: 'critical' | 'warning' | 'note'
  readonly what: string
  readonly remedy: string
}
