/**
 * The requests of Kafka clients: decodes each, and passes it to the code for its group's kind of membership.
 * Runs on: shard workers. Touches: the groups.
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { type Answered, type Asked, type KafkaMessageName, kafkaMessageRows } from '../../common/kafka-messages.js'
import type { MachineRequest } from '../../common/machine.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Group } from '../group.js'
import { checkGroupName, classicFactsOf } from '../join-facts.js'
import type { CoordinatorParts, MemberRequests } from '../member-requests.js'
import type { Fence, OffsetRequests } from '../offset-requests.js'
import { refusals } from '../refusals.js'
import { ClassicRequests } from './classic-requests.js'
import { ConsumerHeartbeats } from './consumer-heartbeats.js'
import { downgradeIfDue } from './protocol-upgrade.js'
import { MixedRequests } from './mixed-requests.js'
import { type MemberName, namedMember } from './named-member.js'

type Handlers = { [Name in KafkaMessageName]: (asked: Asked<Name>, request: MachineRequest) => Answered<Name> }

// Object.entries loses the type of the keys.
const names = new Map(Object.entries(kafkaMessageRows).map(([name, { api }]) => [api, name as KafkaMessageName]))

export function answerKafkaRequest(handlers: Handlers, request: MachineRequest, writer: ByteWriter): void {
  const run = <Name extends KafkaMessageName>(name: Name): void => {
    const row = kafkaMessageRows[name]
    row.response.write(writer, handlers[name](row.request.read(new ByteReader(request.body)), request))
  }
  const name = names.get(request.api)
  if (name === undefined) throw new StreamBusError('INVALID_REQUEST', `message ${request.api} is not about groups`)
  run(name)
}

export class KafkaRequests implements Handlers {
  readonly classic: ClassicRequests
  private readonly parts: CoordinatorParts
  private readonly members: MemberRequests
  private readonly offsets: OffsetRequests
  private readonly mixed: MixedRequests
  private readonly heartbeats: ConsumerHeartbeats

  constructor(parts: CoordinatorParts, members: MemberRequests, offsets: OffsetRequests) {
    this.parts = parts
    this.members = members
    this.offsets = offsets
    this.classic = new ClassicRequests(parts)
    this.mixed = new MixedRequests(parts, members)
    this.heartbeats = new ConsumerHeartbeats(parts, members)
  }

  private groupOrNone(id: string): Group | undefined {
    checkGroupName(id)
    const group = this.parts.store.get(id)
    if (group?.isDeleting === true) throw refusals.beingDeleted(id)
    return group
  }

  private groupOf({ group: id, memberId }: MemberName): Group {
    const group = this.groupOrNone(id)
    if (group === undefined) throw refusals.unknownMember(id, memberId)
    return group
  }

  classicJoin(join: Asked<'classicJoin'>, request: MachineRequest): Answered<'classicJoin'> {
    const group = this.groupOrNone(join.group)
    const facts = classicFactsOf(join, request)
    const isMixed = group !== undefined && (group.membership.members.size > 0 || group.membership.neverExpires)
    return isMixed ? this.mixed.join(group, join, facts) : this.classic.join(group, join, facts, request)
  }

  classicSync(sync: Asked<'classicSync'>, request: MachineRequest): Answered<'classicSync'> {
    const group = this.groupOf(sync)
    const { classic } = group
    return classic === undefined ? this.mixed.sync(group, sync, request) : this.classic.sync(classic, sync, request)
  }

  classicHeartbeat(heartbeat: Asked<'classicHeartbeat'>, request: MachineRequest): Answered<'classicHeartbeat'> {
    const group = this.groupOf(heartbeat)
    const { classic, membership } = group
    if (classic !== undefined) {
      this.classic.find(classic, heartbeat, heartbeat.generation, request)
      return { mustRejoin: classic.state.phase === 'joining' }
    }
    const member = this.mixed.find(group, heartbeat, heartbeat.generation, request)
    // Convert here, because this step writes nothing else and a conversion can fill a batch.
    downgradeIfDue(group, this.parts)
    return { mustRejoin: group.classic !== undefined || membership.canMove(member) }
  }

  removeMember(asked: Asked<'removeMember'>, request: MachineRequest): Answered<'removeMember'> {
    const group = this.groupOf(asked)
    const { classic, membership } = group
    const memberId = asked.memberId || ((classic ?? membership).withInstance(asked.instanceId)?.id ?? '')
    const name = { ...asked, memberId }
    const principal = asked.mayRemoveOthers ? undefined : request.principal
    if (classic === undefined) this.members.remove(group, namedMember(membership, name, principal), true)
    else {
      classic.remove(namedMember(classic, name, principal))
      this.classic.settle(classic)
    }
    return {}
  }

  classicMembers({ group }: Asked<'classicMembers'>): Answered<'classicMembers'> {
    const classic = group === '' ? undefined : this.groupOrNone(group)?.classic
    if (classic === undefined) return []
    return Array.from(classic.members.values(), (member) => {
      const { metadata } = member.protocolOr(classic.state.protocol)
      return { memberId: member.id, metadata, assignment: member.assignment }
    })
  }

  consumerHeartbeat(heartbeat: Asked<'consumerHeartbeat'>, request: MachineRequest): Answered<'consumerHeartbeat'> {
    if (heartbeat.group === '') throw new StreamBusError('INVALID_REQUEST', 'the group name is empty')
    checkGroupName(heartbeat.group)
    return this.heartbeats.answer(heartbeat, request)
  }

  commit(asked: Asked<'commit'>, request: MachineRequest): Answered<'commit'> {
    return this.commitAndKeep({ ...asked, retentionMs: 0 }, request)
  }

  commitAndKeep(asked: Asked<'commitAndKeep'>, request: MachineRequest): Answered<'commitAndKeep'> {
    const { store, clock } = this.parts
    const { instanceId, commit, retentionMs } = asked
    const { group, memberId, memberEpoch } = commit
    // As in Kafka, a commit without a generation to a group without members may carry any member id.
    const isMember = memberId !== '' && (memberEpoch >= 0 || (store.get(group)?.memberCount ?? 0) > 0)
    if (isMember && store.get(group) === undefined) throw refusals.unknownGroup(group)
    if (!isMember) this.offsets.checkReset(group, request.principal)
    const fence = isMember ? this.fenceOf({ group, memberId, instanceId }, memberEpoch, request) : undefined
    const isSyncing = isMember && store.get(group)?.classic?.state.phase === 'syncing'
    if (isSyncing) throw refusals.rebalancing(group)
    const keptUntilMs = retentionMs > 0 ? Math.floor(clock.nowMs) + retentionMs : undefined
    return { problems: this.offsets.store(request, { ...commit, keptUntilMs }, fence) }
  }

  deleteOffsets(asked: Asked<'deleteOffsets'>): Answered<'deleteOffsets'> {
    checkGroupName(asked.group)
    return { problems: this.offsets.delete(asked) }
  }

  /** Before Kafka 2.5 a producer could not name the member, and some clients still don't. */
  fenceInTransaction(
    sender: MemberName & { readonly memberEpoch: number },
    request: MachineRequest,
  ): Fence | undefined {
    if (sender.memberId !== '') return this.fenceOf(sender, sender.memberEpoch, request)
    const group = this.groupOrNone(sender.group)
    return ({ topicId, partition }) =>
      group?.membership.ownerOf(topicId, partition)?.facts.kind === 'streambus' ? refusals.notOwner(-1) : undefined
  }

  /**
   * As in Kafka, an up-to-date member may commit any partition. Only the partitions of StreamBus clients are protected.
   */
  private fenceOf(name: MemberName, memberEpoch: number, request: MachineRequest): Fence | undefined {
    const group = this.groupOf(name)
    const { classic, membership } = group
    if (classic !== undefined) {
      this.classic.find(classic, name, memberEpoch, request)
      return undefined
    }
    const isClassic = namedMember(membership, name, request.principal).facts.kind === 'classic'
    const member = isClassic
      ? this.mixed.find(group, name, memberEpoch, request)
      : this.members.find({ ...name, memberEpoch }, request).member
    return ({ topicId, partition }) => {
      const isOpen = memberEpoch === member.epoch && membership.ownerOf(topicId, partition)?.facts.kind !== 'streambus'
      if (isOpen || membership.mayCommit(member, memberEpoch, topicId, partition)) return undefined
      return isClassic ? refusals.notClassicOwner() : refusals.notOwner(memberEpoch)
    }
  }

  fetchOffsets(fetch: Asked<'fetchOffsets'>): Answered<'fetchOffsets'> {
    return { offsets: this.offsets.fetchStored(fetch) }
  }
}
