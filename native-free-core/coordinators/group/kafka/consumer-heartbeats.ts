/**
 * KIP-848's one request, with which a member joins, changes its topics, reports its partitions and leaves.
 * Runs on: shard workers. Touches: the groups.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Answered, Asked } from '../../common/kafka-messages.js'
import type { MachineRequest } from '../../common/machine.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { checkKafkaFacts, clientFactsOf, rebalanceTimeoutOf } from '../join-facts.js'
import { awayEpoch, type MemberFacts } from '../member.js'
import type { CoordinatorParts, Found, MemberRequests } from '../member-requests.js'
import { PartitionMap } from '../partition-map.js'
import { refusals } from '../refusals.js'
import { namedMember } from './named-member.js'

type Heartbeat = Asked<'consumerHeartbeat'>

/** These members learn of changes only from heartbeats, so one that waits for partitions sends them more often. */
const settledHeartbeatMs = 2000
const waitingHeartbeatMs = 250

export class ConsumerHeartbeats {
  private readonly parts: CoordinatorParts
  private readonly members: MemberRequests

  constructor(parts: CoordinatorParts, members: MemberRequests) {
    this.parts = parts
    this.members = members
  }

  answer(heartbeat: Heartbeat, request: MachineRequest): Answered<'consumerHeartbeat'> {
    const { memberEpoch } = heartbeat
    if (memberEpoch < 0) return this.leave(heartbeat, request)
    const { group, member } = memberEpoch === 0 ? this.join(heartbeat, request) : this.renew(heartbeat, request)
    this.reconcile({ group, member }, heartbeat)
    this.parts.store.count(group, request.principal)
    const isSettled = group.membership.isStable && group.membership.isSettled(member)
    // After an error, clients resend all fields and expect all fields in the response.
    const isKnown = memberEpoch === member.epoch && heartbeat.rebalanceTimeoutMs === null
    return {
      memberEpoch: member.epoch,
      heartbeatMs: isSettled ? settledHeartbeatMs : waitingHeartbeatMs,
      assigned: isKnown ? null : member.assigned.rows(),
    }
  }

  private join(heartbeat: Heartbeat, request: MachineRequest): Found {
    const { group, memberId, instanceId } = heartbeat
    if (heartbeat.rebalanceTimeoutMs === null || (heartbeat.topics ?? heartbeat.pattern) === null) {
      throw new StreamBusError('INVALID_REQUEST', 'the first heartbeat needs a rebalance timeout and a subscription')
    }
    const holder = this.parts.store.get(group)?.membership.withInstance(instanceId)
    if (holder?.facts.kind === 'consumer' && !holder.isAway && holder.id !== memberId) {
      throw refusals.instanceInUse(group, instanceId)
    }
    return this.admit(heartbeat, {
      ...clientFactsOf(heartbeat, request),
      kind: 'consumer',
      topics: [],
      pattern: '',
      assignor: 'uniform',
      sessionTimeoutMs: fixedLimits.consumerSessionMs,
      rebalanceTimeoutMs: 0,
      leaseMs: 0,
      labels: [],
      replaced: [],
      protocols: [],
    })
  }

  private renew(heartbeat: Heartbeat, request: MachineRequest): Found {
    const found = this.find(heartbeat, request)
    const isSame =
      (heartbeat.topics ?? heartbeat.pattern ?? heartbeat.assignor ?? heartbeat.rebalanceTimeoutMs) === null
    return isSame ? found : this.admit(heartbeat, found.member.facts)
  }

  private find(heartbeat: Heartbeat, request: MachineRequest): Found {
    const { facts } = namedMember(this.parts.store.get(heartbeat.group)?.membership, heartbeat, request.principal)
    if (facts.kind !== 'consumer') throw refusals.unknownMember(heartbeat.group, heartbeat.memberId)
    return this.members.find(heartbeat, request)
  }

  private admit(heartbeat: Heartbeat, before: MemberFacts): Found {
    const facts = {
      ...before,
      topics: [...new Set(heartbeat.topics ?? before.topics)].sort(),
      pattern: heartbeat.pattern ?? before.pattern,
      assignor: heartbeat.assignor ?? before.assignor,
      rebalanceTimeoutMs: rebalanceTimeoutOf(heartbeat.rebalanceTimeoutMs ?? before.rebalanceTimeoutMs),
    }
    checkKafkaFacts(heartbeat.memberId, facts)
    return this.members.admit({ ...heartbeat, instanceId: facts.instanceId }, facts)
  }

  private reconcile({ group, member }: Found, { memberEpoch, owned }: Heartbeat): void {
    const held = owned === null && memberEpoch > 0 ? undefined : new PartitionMap<true>()
    for (const { topicId, partitions } of owned ?? []) for (const number of partitions) held?.set(topicId, number, true)
    if (memberEpoch === 0 || memberEpoch === member.epoch) {
      // As in Kafka, a member gives partitions up before it gets new ones.
      const mayTake = (topicId: string): boolean => member.revoking.size === 0 && this.members.mayRead(member, topicId)
      return group.membership.reconcile(member, held, mayTake)
    }
    // The member has missed a response. Clients only report changes, so its assignment is frozen until it has caught
    // up.
    member.revoking.forEach((topicId, partition, since) => {
      if (since > memberEpoch) held?.set(topicId, partition, true)
    })
    group.membership.reconcile(member, held, () => false, member.assigned)
  }

  private leave(heartbeat: Heartbeat, request: MachineRequest): Answered<'consumerHeartbeat'> {
    const { memberEpoch } = heartbeat
    const { group, member } = this.find(heartbeat, request)
    if (memberEpoch === awayEpoch && member.facts.instanceId !== '') group.membership.leave(member)
    else this.members.remove(group, member, true)
    return { memberEpoch, heartbeatMs: 0, assigned: null }
  }
}
