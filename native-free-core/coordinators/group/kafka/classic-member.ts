/**
 * A member of a classic group: what it said when it joined, and what the leader gave it.
 * Runs on: shard workers. Touches: itself. ClassicMembership writes it.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { noBytes } from '#core/wire/kafka/kafka-wire.js'
import { type ClassicProtocol, type MemberFacts, protocolBytesOf } from '../member.js'

export type ClassicFacts = Pick<
  MemberFacts,
  | 'instanceId'
  | 'clientName'
  | 'address'
  | 'principal'
  | 'readable'
  | 'sessionTimeoutMs'
  | 'rebalanceTimeoutMs'
  | 'protocols'
>

export class ClassicMember {
  readonly id: string
  facts: ClassicFacts
  /**
   * 0 while the member waits for its first generation. Members' generations differ only right after the group has
   * returned to the classic protocol.
   */
  generation = 0
  /** Stays until the leader sends the next one, because a cooperative member keeps reading during a rebalance. */
  assignment: Uint8Array = noBytes

  // The remaining fields are not in the log. See Member.
  owner = 0
  lastSeenMs = 0
  hasAssignmentChange = false

  constructor(id: string, facts: ClassicFacts) {
    this.id = id
    this.facts = facts
  }

  get sessionEndMs(): number {
    return this.lastSeenMs + this.facts.sessionTimeoutMs
  }

  /** An upper bound for its part of the group's record. */
  get sizeBytes(): number {
    return factBytesOf(this.id, this.facts) + this.assignment.length
  }

  /** The protocol of this name, or else the member's favourite. */
  protocolOr(name: string): ClassicProtocol {
    const { protocols } = this.facts
    return protocols.find((protocol) => protocol.name === name) ?? protocols[0]!
  }
}

export function factBytesOf(id: string, facts: ClassicFacts): number {
  const { instanceId, clientName, address, principal, readable } = facts
  const texts = [id, instanceId, clientName, address, principal, ...readable.toStrings()]
  return 50 + encodeUtf8(texts.join('  ')).length + protocolBytesOf(facts.protocols)
}
