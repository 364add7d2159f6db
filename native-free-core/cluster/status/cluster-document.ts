/**
 * The field `cluster` in the answer to ClusterStatus: the whole cluster as one broker sees it. A broker on its own
 * leaves it out.
 * Runs on: main, the command line, the console. Touches: types only.
 */
import type { LinkFault } from '../reports/peers.js'

export interface ClusterDocument {
  /** -1: none. */
  readonly metadataLeader: number
  readonly brokers: readonly BrokerStatus[]
  readonly sets: readonly SetStatus[]
  readonly moves: readonly MoveStatus[]
  /** How many more partitions have to move, for a drain or for another number of copies. */
  readonly waitingMoves?: number
  readonly isRebalancing?: boolean
  /** The broker that answers reaches no majority, so all else here may be out of date. */
  readonly isCutOff?: boolean
  /** Between brokers that both run. */
  readonly brokenLinks?: readonly BrokenLink[]
  /** The worst first. Empty: all is well. */
  readonly problems: readonly ClusterProblem[]
  /** What happened lately, oldest first: brokers that went and came, new leaders. */
  readonly events: readonly { readonly timeMs: number; readonly text: string }[]
}

export interface BrokenLink {
  readonly from: number
  readonly to: number
  readonly fault: LinkFault
  /** The broker that passes their traffic on. Absent: none does. */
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
  /** How far its clock is ahead of the majority's; negative if behind. Absent: they agree, or it is not known. */
  readonly clockAheadMs?: number
  /** How long it has been up, or down. */
  readonly forMs: number
  /** From the broker that answers. */
  readonly roundTripMs: number | null
  readonly catchUpBytesPerSecond: number
  /** Numbers of partitions. */
  readonly leads: number
  readonly holds: number
}

export interface SetStatus {
  readonly setId: number
  /** -1: none. */
  readonly leader: number
  readonly term: number
  readonly partitions: number
  readonly copies: readonly CopyStatus[]
}

export interface CopyStatus {
  readonly brokerId: number
  /** `lost`: it was on a disk that its broker no longer has. */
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
