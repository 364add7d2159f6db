/**
 * Classic members in an epoch group. The broker assigns, and each member rebalances on its own: its heartbeat asks it
 * to join, its join reports what it still holds, and its sync returns what it may have. Its generation is its epoch.
 * Runs on: shard workers. Touches: the groups.
 */
import type { Answered, Asked } from '../../common/kafka-messages.js'
import type { MachineRequest } from '../../common/machine.js'
import { consumerProtocolType, readSubscription } from '#core/wire/kafka/consumer-protocol.js'
import type { Group } from '../group.js'
import { checkKafkaFacts } from '../join-facts.js'
import { type Member, protocolBytesOf } from '../member.js'
import type { CoordinatorParts, MemberRequests } from '../member-requests.js'
import { refusals } from '../refusals.js'
import { assignmentOf, epochFactsOf, setOf } from './classic-consumers.js'
import type { ClassicFacts } from './classic-member.js'
import { isReplaceable } from './protocol-upgrade.js'
import { type MemberName, namedMember } from './named-member.js'

export class MixedRequests {
  private readonly parts: CoordinatorParts
  private readonly members: MemberRequests

  constructor(parts: CoordinatorParts, members: MemberRequests) {
    this.parts = parts
    this.members = members
  }

  find({ membership }: Group, name: MemberName, generation: number, request: MachineRequest): Member {
    const { facts, epoch } = namedMember(membership, name, request.principal)
    if (facts.kind !== 'classic') throw refusals.unknownMember(name.group, name.memberId)
    if (generation !== epoch) throw refusals.generation(name.group, generation, epoch)
    return this.members.find({ ...name, memberEpoch: epoch }, request).member
  }

  join(group: Group, join: Asked<'classicJoin'>, said: ClassicFacts): Answered<'classicJoin'> {
    const { topics, store } = this.parts
    const { membership } = group
    const { name, metadata } = said.protocols[0]!
    const subscription = join.protocolType === consumerProtocolType ? readSubscription(metadata) : undefined
    if (!isReplaceable(name, subscription)) throw refusals.protocol(group.id, 'the broker assigns its partitions')
    const earlier = join.isNew
      ? membership.withInstance(join.instanceId)
      : namedMember(membership, join, said.principal)
    if (!membership.votes.accepts(said.protocols, earlier?.facts.protocols)) throw refusals.noCommonProtocol(group.id)
    const maxBytes = this.parts.maxClassicBytes() >> 2
    if (protocolBytesOf(said.protocols) > maxBytes) throw refusals.tooMany('bytes of a subscription', maxBytes)
    const facts = epochFactsOf(said, subscription.topics)
    checkKafkaFacts(join.memberId, facts)
    const { member } = this.members.admit(join, facts)
    membership.reconcile(member, setOf(subscription.owned, topics), (topicId) => this.members.mayRead(member, topicId))
    store.count(group, said.principal)
    return { generation: member.epoch, protocol: name, leader: '', isAssigned: true, members: [] }
  }

  sync(group: Group, sync: Asked<'classicSync'>, request: MachineRequest): Answered<'classicSync'> {
    const { facts, assigned } = this.find(group, sync, sync.generation, request)
    // The member may have joined while the group was still classic and had chosen another protocol.
    const protocol = sync.protocol ?? facts.protocols[0]!.name
    return { protocolType: consumerProtocolType, protocol, assignment: assignmentOf(assigned, this.parts.topics) }
  }
}
