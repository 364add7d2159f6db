/**
 * Which brokers vote on metadata: three, or five in a cluster of five or more. All others are learners.
 * Runs on: the metadata worker of the leader. Touches: nothing.
 */
import { ConfChangeType } from '../metadata/raft/raft-types.js'

export interface QuorumMember {
  readonly id: number
  readonly isVoter: boolean
  /** An `active` member responds and has caught up. A `gone` member has been silent for a long time. */
  readonly health: 'active' | 'behind' | 'gone'
}

export function voterCountFor(brokerCount: number): number {
  return brokerCount >= 5 ? 5 : Math.min(3, brokerCount)
}

/** Returns one change at a time. `registered` holds the raft ids that the image lists. */
export function nextVoterChange(
  members: readonly QuorumMember[],
  registered: readonly number[],
  leader: number,
): { readonly type: number; readonly id: number } | undefined {
  const joiner = registered.find((id) => !members.some((member) => member.id === id))
  if (joiner !== undefined) return { type: ConfChangeType.addLearner, id: joiner }
  const voters = members.filter(({ isVoter }) => isVoter)
  const canGo = ({ id }: QuorumMember): boolean => id !== leader && hasMajority(voters.filter((one) => one.id !== id))
  const staying = voters.filter(({ id }) => registered.includes(id))
  const wanted = voterCountFor(registered.length)
  const spare = members.find(({ id, isVoter, health }) => !isVoter && health === 'active' && registered.includes(id))
  const isShort = staying.filter(({ health }) => health !== 'gone').length < wanted
  if (spare !== undefined && isShort) return { type: ConfChangeType.addNode, id: spare.id }
  const retired = members.find((member) => !registered.includes(member.id) && canGo(member))
  if (retired !== undefined) return { type: ConfChangeType.removeNode, id: retired.id }
  if (staying.length <= wanted) return undefined
  const candidates = staying.filter(canGo)
  const surplus = candidates.find(({ health }) => health === 'gone') ?? candidates.at(-1)
  return surplus === undefined ? undefined : { type: ConfChangeType.addLearner, id: surplus.id }
}

function hasMajority(voters: readonly QuorumMember[]): boolean {
  return 2 * voters.filter(({ health }) => health === 'active').length > voters.length
}
