/**
 * What people see of a group: its state in a word, and the document of DescribeGroup.
 * Runs on: shard workers. Touches: nothing. docs/reference/protocol.md describes the document.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { TopicView } from '../common/machine.js'
import type { Grant } from '../common/grant.js'
import type { Group } from './group.js'
import { asEpochMember } from './kafka/classic-consumers.js'
import type { Pace } from './pace.js'
import { type Member, textBytesOf } from './member.js'
import { PartitionMap, type PartitionSet } from './partition-map.js'
import { assignorNameOf } from './target-assignment.js'

export type GroupState = 'Empty' | 'Assigning' | 'Reconciling' | 'Stable'

const classicStates = { joining: 'Assigning', syncing: 'Reconciling', stable: 'Stable' } as const

export function stateOf({ membership, classic, memberCount }: Group): GroupState {
  if (memberCount === 0) return 'Empty'
  if (classic !== undefined) return classicStates[classic.state.phase]
  if (!membership.isStable) return 'Assigning'
  for (const member of membership.members.values()) {
    if (!member.isAway && !membership.isSettled(member)) return 'Reconciling'
  }
  return 'Stable'
}

/** A group of kind `name` serves one consumer at a time and never expires. */
export function kindOf({ membership, classic }: Group): 'consumer' | 'name' | 'offsets' | `classic ${string}` {
  if (classic !== undefined) return `classic ${classic.state.protocolType}`
  if (membership.neverExpires) return 'name'
  return membership.epoch === 0 ? 'offsets' : 'consumer'
}

/** The members in one form, whatever the group's kind. */
export function* membersOf({ membership, classic }: Group, topics: TopicView): Generator<Member> {
  if (classic === undefined) yield* membership.members.values()
  else for (const member of classic.members.values()) yield asEpochMember(classic, member, topics)
}

/** A principal that may see only some topics. */
export interface Viewer {
  readonly principal: string
  readonly visible: Grant
}

/** The pattern of another principal may spell out the name of any topic. */
function seesPattern({ principal, visible }: Viewer, { facts }: Member): boolean {
  return facts.principal === principal || visible.allowsAll
}

/**
 * Works in pieces, so members that join or leave meanwhile may or may not appear. Without a viewer, it shows
 * everything.
 */
export function* describeGroup(
  group: Group,
  topics: TopicView,
  steadyMs: number,
  pace: Pace,
  viewer?: Viewer,
): Generator<undefined, Uint8Array> {
  const { id, membership } = group
  const isVisible = (topic: string): boolean => viewer === undefined || viewer.visible.allowsStrictly(topic)
  const rowsOf = (set: PartitionSet): object[] =>
    set
      .rows()
      .map(({ topicId, partitions }) => ({ topic: topics.topicById(topicId)?.name ?? topicId, partitions }))
      .filter(({ topic }) => isVisible(topic))
  let textBytes = 0
  const described = (member: Member): object => {
    const { target, assigned } = member
    const isShortened = textBytes >= fixedLimits.describedTextBytes
    textBytes += textBytesOf(member.facts)
    const facts = isShortened ? { ...member.facts, clientName: '', labels: [], topics: [], pattern: '' } : member.facts
    const waitingFor: PartitionSet = new PartitionMap()
    target.forEach((topicId, partition) => {
      if (!assigned.has(topicId, partition)) waitingFor.set(topicId, partition, 0)
    })
    return {
      memberId: member.id,
      protocol: facts.kind,
      instanceId: facts.instanceId,
      clientName: facts.clientName,
      address: facts.address,
      principal: facts.principal,
      labels: Object.fromEntries(facts.labels.map(({ name, value }) => [name, value])),
      topics: facts.topics.filter(isVisible),
      pattern: viewer === undefined || seesPattern(viewer, member) ? facts.pattern : '',
      epoch: member.epoch,
      isAway: member.isAway,
      assigned: rowsOf(assigned),
      givingUp: rowsOf(member.revoking),
      waitingFor: rowsOf(waitingFor),
      heartbeatAgoMs: Math.max(0, Math.round(steadyMs - member.lastSeenMs)),
      idleMs: member.idleMs,
      ...(isShortened ? { isShortened } : {}),
    }
  }
  const members: string[] = []
  for (const member of membersOf(group, topics)) {
    members.push(JSON.stringify(described(member)))
    // A member with little text takes about 4 µs.
    if (pace.isDue(20 + textBytesOf(member.facts) / 100 + Math.max(member.target.size, member.assigned.size))) yield
  }
  const facts = {
    group: id,
    kind: kindOf(group),
    state: stateOf(group),
    assignor: group.classic?.state.protocol ?? assignorNameOf(membership),
    epoch: group.classic?.state.generation ?? membership.epoch,
    targetEpoch: group.classic?.state.generation ?? membership.targetEpoch,
    emptySinceMs: group.emptySinceMs,
    committedOffsets: group.offsets.sizeOf(isVisible),
  }
  return encodeUtf8(`${JSON.stringify(facts).slice(0, -1)},"members":[${members.join()}]}`)
}
