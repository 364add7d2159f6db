/**
 * Which brokers vote on metadata: three or five, spread over the racks. All others are learners.
 * Runs on: the metadata worker of the leader. Touches: nothing.
 */
import { ConfChangeType } from '../metadata/raft/raft-types.js'
import { cheapest } from '../placement/count-map.js'
import { type InRack, inSameRack } from '../placement/new-sets.js'

export interface QuorumMember extends InRack {
  readonly id: number
  readonly isVoter: boolean
  /** An `active` member responds and has caught up. A `gone` member has been silent for a long time. */
  readonly health: 'active' | 'behind' | 'gone'
}

/**
 * Five brokers or more have five voters. The exception is one large rack beside two single brokers: it would have three
 * of five voters, but has only one of three.
 */
function voterCountFor(brokers: readonly InRack[]): number {
  if (brokers.length < 5) return Math.min(3, brokers.length)
  const countWithAtMost = (perRack: number): number =>
    brokers.filter((broker, index) => inSameRack(broker, brokers.slice(0, index)) < perRack).length
  return countWithAtMost(2) < 5 && countWithAtMost(1) >= 3 ? 3 : 5
}

/** The first of the founders always votes. */
export function firstVoters<Founder extends InRack>(founders: readonly Founder[]): Founder[] {
  const voters: Founder[] = []
  for (let left = voterCountFor(founders); left > 0; left--) {
    const others = founders.filter((founder) => !voters.includes(founder))
    voters.push(cheapest(others, (founder) => [inSameRack(founder, voters)])!)
  }
  return voters
}

/** Returns one change at a time. A new voter is added before the one that it replaces loses its vote. */
export function nextVoterChange(
  members: readonly QuorumMember[],
  brokers: readonly (InRack & { readonly raftId?: number })[],
  leader: number,
): { readonly type: number; readonly id: number } | undefined {
  const present = brokers.filter(({ raftId = 0 }) => raftId !== 0)
  const registered = present.map(({ raftId }) => raftId!)
  const joiner = registered.find((id) => !members.some((member) => member.id === id))
  if (joiner !== undefined) return { type: ConfChangeType.addLearner, id: joiner }
  const voters = members.filter(({ isVoter }) => isVoter)
  const canGo = ({ id }: QuorumMember): boolean => id !== leader && hasMajority(voters.filter((one) => one.id !== id))
  const staying = voters.filter(({ id }) => registered.includes(id))
  const living = staying.filter(({ health }) => health !== 'gone')
  const wanted = voterCountFor(present)
  const spares = members.filter(({ id, isVoter, health }) => !isVoter && health === 'active' && registered.includes(id))
  const spare = cheapest(spares, (member) => [inSameRack(member, living)])
  if (spare !== undefined && living.length < wanted) return { type: ConfChangeType.addNode, id: spare.id }
  const retired = members.find((member) => !registered.includes(member.id) && canGo(member))
  if (retired !== undefined) return { type: ConfChangeType.removeNode, id: retired.id }
  if (staying.length <= wanted) {
    return spare !== undefined && spreadsBetter(spare, voters)
      ? { type: ConfChangeType.addNode, id: spare.id }
      : undefined
  }
  const surplus = cheapest(staying.filter(canGo), (member, index) => [
    member.health !== 'gone',
    -neighboursOf(member, living),
    -index,
  ])
  return surplus === undefined ? undefined : { type: ConfChangeType.addLearner, id: surplus.id }
}

/** One more voter raises the majority, so a change for the racks' sake waits until all voters are active. */
function spreadsBetter(spare: QuorumMember, voters: readonly QuorumMember[]): boolean {
  if (voters.some(({ health }) => health !== 'active')) return false
  return voters.some((voter) => neighboursOf(voter, voters) > inSameRack(spare, voters))
}

function neighboursOf(member: QuorumMember, voters: readonly QuorumMember[]): number {
  const others = voters.filter((one) => one !== member)
  return inSameRack(member, others)
}

function hasMajority(voters: readonly QuorumMember[]): boolean {
  return 2 * voters.filter(({ health }) => health === 'active').length > voters.length
}
