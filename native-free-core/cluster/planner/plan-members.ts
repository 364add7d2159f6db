/**
 * The next change of one set's members. A new copy joins and catches up first; only then does an old one leave.
 * Runs on: main. Touches: nothing.
 */
import { PlacementIndex } from '../placement/placement-index.js'
import { brokerOfCopy, type SetImage, type SetMember } from '../placement/cluster-image.js'
import type { ClusterState } from '../placement/cluster-state.js'
import { memberOf } from '../placement/replica-role.js'
import { inSameRack } from '../placement/new-sets.js'
import { brokersAt } from '../placement/placement-change.js'
import type { SetStep } from '../placement/placement-commands.js'
import type { LeadReport } from '../reports/shard-report.js'
import { cheapest } from '../placement/count-map.js'
import { copiesByBroker, costsOfLeaving, holdersOf, leadsByBroker } from './balance.js'

export class MemberPlan {
  private readonly state: ClusterState
  private readonly set: SetImage
  private readonly replaceAfterMs: number
  private readonly lead: LeadReport | undefined
  private readonly voters: readonly SetMember[]

  constructor(state: ClusterState, set: SetImage, replaceAfterMs: number) {
    this.state = state
    this.set = set
    this.replaceAfterMs = replaceAfterMs
    // A leader takes up to two election timeouts to notice that it has lost its majority.
    const lead = state.leadOf(set)
    const voterIds = lead?.members.filter(({ isVoter }) => isVoter).map(({ raftId }) => raftId) ?? []
    const present = set.members.filter((one) => voterIds.includes(one.raftId) && state.copyOf(one) !== undefined)
    this.lead = 2 * present.length > voterIds.length ? lead : undefined
    this.voters = set.members.filter((member) => member.state === 'voting')
  }

  /** Returns the steps that should come next. The caller decides whether they may run yet. */
  steps(): SetStep[] {
    if (this.lead === undefined) return this.state.lacksMajority(this.set) ? this.retirement() : []
    const noted = this.bookkeeping(this.lead)
    if (noted.length > 0) return noted
    const surplus = this.voters.length > this.set.replicationFactor ? this.minNeeded() : undefined
    if (surplus !== undefined && this.canSpare(surplus)) return this.leave(surplus)
    if (this.missingCopies() <= 0) return []
    const brokerId = this.freeBroker()
    if (brokerId !== undefined) return [{ do: 'join', setId: this.set.setId, brokerId }]
    return this.voters.some((member) => this.isDraining(member)) ? this.retirement() : []
  }

  /** A draining broker stops leading at once, even if its copy has nowhere to go. */
  leaderSteps(): SetStep[] {
    const isDraining = this.state.image.brokerById(this.set.preferredLeader)?.isDraining === true
    return isDraining ? this.preferOneOf(this.ableToLead()) : []
  }

  ableToLead(): number[] {
    return this.voters
      .filter((one) => this.isInSync(one) && !this.mustGo(one))
      .map(({ raftId }) => brokerOfCopy(raftId))
  }

  missingCopies(): number {
    return this.set.replicationFactor - this.keepers().length
  }

  /** The best broker for one more copy. A pinned set returns to a broker that has a new disk. */
  freeBroker(): number | undefined {
    const { image } = this.state
    const keepers = holdersOf(image, { ...this.set, members: this.keepers() })
    const copies = copiesByBroker(image, this.set)
    const free = image.brokers.filter(
      ({ brokerId, storageId = '', isDraining }) =>
        isDraining !== true &&
        this.state.isWorking(brokerId) &&
        memberOf(this.set, { brokerId, storageId }) === undefined,
    )
    const chosen = this.set.isPinned === true ? brokersAt(this.state.cluster, this.set) : []
    return cheapest(free, (broker) => [
      !chosen.includes(broker.brokerId),
      inSameRack(broker, keepers),
      copies.of(broker.brokerId),
    ])?.brokerId
  }

  /** The voter that leaves when there is one too many. */
  minNeeded(): SetMember | undefined {
    const { image } = this.state
    const holders = holdersOf(image, this.set)
    const copies = copiesByBroker(image, this.set)
    const costsOf = (member: SetMember) => [
      !this.isGone(member),
      !this.isDraining(member),
      this.state.isWorking(brokerOfCopy(member.raftId)),
      ...costsOfLeaving(this.set, image.brokerById(brokerOfCopy(member.raftId))!, holders, copies),
    ]
    return this.voters.find((member) => this.state.isLost(member)) ?? cheapest(this.voters, costsOf)
  }

  private bookkeeping({ members, removed }: LeadReport): SetStep[] {
    const { setId } = this.set
    return this.set.members.flatMap((member): SetStep[] => {
      const { raftId, state } = member
      if (state === 'leaving' && removed.includes(raftId)) return [{ do: 'forget', setId, raftId }]
      if (state !== 'joining') return []
      if (members.some((one) => one.raftId === raftId && one.isVoter)) return [{ do: 'promote', setId, raftId }]
      return this.mustGo(member) ? this.leave(member) : []
    })
  }

  private canSpare(member: SetMember): boolean {
    const rest = this.voters.filter((one) => one !== member)
    return 2 * rest.filter((one) => this.isInSync(one)).length > rest.length
  }

  private leave(member: SetMember): SetStep[] {
    const rest = this.voters.filter((one) => one !== member).map(({ raftId }) => brokerOfCopy(raftId))
    const handOver = rest.includes(this.set.preferredLeader) ? [] : this.preferOneOf(rest)
    return [...handOver, { do: 'leave', setId: this.set.setId, raftId: member.raftId }]
  }

  private preferOneOf(brokerIds: readonly number[]): SetStep[] {
    const leads = leadsByBroker(this.state.cluster, this.set)
    const able = this.ableToLead()
    const brokerId = cheapest(brokerIds, (id) => [!able.includes(id), leads.of(id)])
    return brokerId === undefined ? [] : [{ do: 'prefer', setId: this.set.setId, brokerId }]
  }

  /** An empty set that can't be repaired must not keep a broker in the cluster, or get new partitions. */
  private retirement(): SetStep[] {
    const { setId } = this.set
    const placementIndex = PlacementIndex.of(this.state.image)
    const isEmpty = placementIndex.at({ setId }).length === 0 && placementIndex.movingThrough(setId).length === 0
    return isEmpty && this.set.members.some((member) => this.mustGo(member)) ? [{ do: 'retire', setId }] : []
  }

  private keepers(): SetMember[] {
    return this.set.members.filter((member) => member.state !== 'leaving' && !this.mustGo(member))
  }

  private mustGo(member: SetMember): boolean {
    return this.isGone(member) || this.isDraining(member)
  }

  private isGone(member: SetMember): boolean {
    return this.state.isLost(member) || this.state.downForMs(brokerOfCopy(member.raftId)) >= this.replaceAfterMs
  }

  private isDraining({ raftId }: SetMember): boolean {
    return this.state.image.brokerById(brokerOfCopy(raftId))?.isDraining === true
  }

  private isInSync(member: SetMember): boolean {
    const progress = this.lead?.members.find(({ raftId }) => raftId === member.raftId)
    return progress?.isInSync === true && this.state.copyOf(member) !== undefined
  }
}
