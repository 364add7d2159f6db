/**
 * A member of a consumer group: what it said when it joined, what it has, and what it should have.
 * Runs on: shard workers. Touches: itself. EpochMembership writes it.
 */
import type { Grant } from '../common/grant.js'
import { excessBytes } from '../common/names.js'
import { PartitionMap, type PartitionSet } from './partition-map.js'

/** A way to share the work that a classic member offers, usually an assignor with the member's subscription. */
export interface ClassicProtocol {
  readonly name: string
  readonly metadata: Uint8Array
}

/** The member's record in the log, without its id. */
export interface MemberFacts {
  /** Our own client, or a Kafka client with this `group.protocol`. */
  readonly kind: 'streambus' | 'consumer' | 'classic'
  /** A classic member's protocols, with its preferred one first. Other members have none. */
  readonly protocols: readonly ClassicProtocol[]
  /** Empty if the member has no instance id. */
  readonly instanceId: string
  readonly clientName: string
  readonly address: string
  /** Only the same principal may send the member's requests. */
  readonly principal: string
  /** The topics that the principal may read. */
  readonly readable: Grant
  readonly topics: readonly string[]
  readonly pattern: string
  readonly assignor: string
  readonly sessionTimeoutMs: number
  readonly rebalanceTimeoutMs: number
  readonly leaseMs: number
  readonly labels: readonly { readonly name: string; readonly value: string }[]
  /** The members whose instance id and place this one took over, most recent first. */
  readonly replaced: readonly string[]
}

/** Kafka's epoch of a member that left, but whose instance id keeps its place. */
export const awayEpoch = -2
/** No deadline. */
export const never = Number.POSITIVE_INFINITY

export class Member {
  readonly id: string
  private currentFacts: MemberFacts
  private subscriptionText: string | undefined
  /** Rises with each change of its assignment, at least to the target's epoch. */
  epoch = 0
  previousEpoch = 0
  /** The partitions that it owns, each with the epoch in which it got them. */
  assigned: PartitionSet = new PartitionMap()
  /** What it still owns, and was asked to give up. */
  revoking: PartitionSet = new PartitionMap()
  target: PartitionSet = new PartitionMap()

  // The remaining fields are not in the log, so they start afresh when a coordinator loads.

  /** The connection that gets its events, or 0 if there is none. */
  owner = 0
  lastSeenMs = 0
  /** The time since its program last made progress, as of the last heartbeat. */
  idleMs = 0
  /** The deadline for giving up the partitions that others wait for. */
  giveUpByMs = never
  /** Its next entry among the coordinator's deadlines. */
  wakeAtMs = never
  /** True if its assignment has changed since it last received it. */
  hasAssignmentChange = false
  /** Its number in the assignment that is being made. */
  index = 0

  constructor(id: string, facts: MemberFacts) {
    this.id = id
    this.currentFacts = facts
  }

  get facts(): MemberFacts {
    return this.currentFacts
  }

  set facts(facts: MemberFacts) {
    this.currentFacts = facts
    this.subscriptionText = undefined
  }

  get isAway(): boolean {
    return this.epoch === awayEpoch
  }

  get deadlineMs(): number {
    return Math.min(this.lastSeenMs + this.facts.sessionTimeoutMs, this.giveUpByMs)
  }

  /** A key that is equal for members that read the same topics. */
  get subscription(): string {
    const { topics, pattern, readable } = this.facts
    this.subscriptionText ??= JSON.stringify(pattern === '' ? topics : [topics, pattern, readable])
    return this.subscriptionText
  }

  get heapBytes(): number {
    return 2000 + textBytesOf(this.facts) + longIdBytesOf(this.id, this.facts)
  }
}

/** Roughly what the texts of a member take on the heap. */
export function textBytesOf({ topics, labels, clientName, pattern, protocols }: MemberFacts): number {
  const texts = topics.reduce((sum, topic) => sum + topic.length + 20, clientName.length + pattern.length)
  return (
    labels.reduce((sum, { name, value }) => sum + name.length + value.length + 60, texts) + protocolBytesOf(protocols)
  )
}

/** What unusually long ids add to a member's three records. */
export function longIdBytesOf(id: string, { instanceId, replaced }: MemberFacts): number {
  return replaced.reduce((sum, one) => sum + excessBytes(one), 3 * excessBytes(id) + excessBytes(instanceId))
}

export function protocolBytesOf(protocols: readonly ClassicProtocol[]): number {
  return protocols.reduce((sum, { name, metadata }) => sum + 3 * name.length + metadata.length + 50, 0)
}
