/**
 * Finds the member that a Kafka client's request names, in either kind of group.
 * Runs on: shard workers. Touches: nothing.
 */
import type { MemberFacts } from '../member.js'
import { refusals } from '../refusals.js'

export interface MemberName {
  readonly group: string
  readonly memberId: string
  readonly instanceId: string
}

interface AnyMember {
  readonly id: string
  readonly facts: Pick<MemberFacts, 'principal' | 'instanceId'>
}

export interface Roster<Member extends AnyMember = AnyMember> {
  readonly members: ReadonlyMap<string, Member>
  withInstance(instanceId: string): Member | undefined
}

/** Throws FENCED_INSTANCE_ID, UNKNOWN_MEMBER_ID, or GROUP_AUTHORIZATION_FAILED if it isn't the principal's. */
export function namedMember<Member extends AnyMember>(
  roster: Roster<Member> | undefined,
  { group, memberId, instanceId }: MemberName,
  principal: string | undefined,
): Member {
  const member = instanceId === '' ? roster?.members.get(memberId) : roster?.withInstance(instanceId)
  if (member === undefined) throw refusals.unknownMember(group, memberId)
  if (member.id !== memberId) throw refusals.fencedInstance(group, instanceId)
  if (principal !== undefined && member.facts.principal !== principal) throw refusals.otherPrincipal(group, memberId)
  return member
}
