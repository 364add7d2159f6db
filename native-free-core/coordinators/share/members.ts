/**
 * Kafka's members of a share group. Each is assigned all partitions of its topics, once their starts are stored.
 * Runs on: shard workers. Touches: one queue.
 */
import { queueLimits } from '#core/base/config/queue-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { refusals } from '../group/refusals.js'
import type { Answered, Asked } from './messages.js'
import type { Member, ShareGroup } from './share-group.js'
import type { ShareParts } from './share-parts.js'

type Assignment = NonNullable<Answered<'heartbeat'>['assignment']>

/** A member comes back this soon while one of its partitions has no start yet. */
const startingHeartbeatMs = 50
const textCharacters = 249

export class Members {
  private readonly parts: ShareParts

  constructor(parts: ShareParts) {
    this.parts = parts
  }

  heartbeat(asked: Asked<'heartbeat'>, principal: string): Answered<'heartbeat'> {
    const { memberId, memberEpoch } = asked
    const group = memberEpoch === 0 ? this.parts.prepare(asked.group, principal) : this.parts.named(asked.group)
    const known = group.members.get(memberId)
    if (known !== undefined && known.facts.principal !== principal) throw refusals.otherPrincipal(group.id, memberId)
    if (known === undefined && memberEpoch !== 0) throw refusals.unknownMember(group.id, memberId)
    if (memberEpoch < 0) {
      this.remove(group, memberId)
      return { memberEpoch, heartbeatMs: 0, assignment: null }
    }
    if (memberEpoch > 0 && memberEpoch !== known!.facts.epoch && memberEpoch !== known!.facts.previousEpoch) {
      throw refusals.fencedMember(group.id, memberId, memberEpoch, known!.facts.epoch)
    }
    const member = this.admit(group, known, asked, principal)
    member.seenMs = this.parts.clock.steadyMs
    group.expireBy(member.seenMs + group.config.sessionMs)
    group.keepDetached(memberId, member.seenMs + group.config.sessionMs)
    const { assignment, isComplete } = this.assignmentOf(group, member)
    const text = JSON.stringify(assignment)
    const isChanged = text !== member.sent
    if (isChanged && member.sent !== '' && member.facts.epoch === group.facts.epoch) this.raiseEpoch(group)
    member.sent = text
    if (member.facts.epoch !== group.facts.epoch) {
      member.facts = { ...member.facts, epoch: group.facts.epoch, previousEpoch: memberEpoch }
      group.storeMember(memberId)
    }
    // A member that repeats its previous epoch has missed an answer.
    const needsAll = isChanged || asked.topics !== null || memberEpoch !== member.facts.epoch
    const heartbeatMs = isComplete ? group.config.heartbeatMs : startingHeartbeatMs
    return { memberEpoch: member.facts.epoch, heartbeatMs, assignment: needsAll ? assignment : null }
  }

  private admit(group: ShareGroup, known: Member | undefined, asked: Asked<'heartbeat'>, principal: string): Member {
    const names = asked.topics === null ? (known?.facts.topics ?? []) : [...new Set(asked.topics)].sort()
    if (known !== undefined && names.join() === known.facts.topics.join()) return known
    const { members, memberTopics } = queueLimits
    if (known === undefined && group.members.size >= members)
      throw refusals.tooMany('members of a share group', members)
    if (names.length > memberTopics) throw refusals.tooMany("topics of a share group's member", memberTopics)
    const long = names.find((name) => name.length > textCharacters)
    if (long !== undefined) throw new StreamBusError('INVALID_REQUEST', `a topic's name has ${long.length} characters`)
    const topics = this.topicsNamed(names)
    if (known === undefined && this.parts.budget.isFullFor(group.facts.payer)) {
      throw refusals.budgetExceededForMember(this.parts.budget.size)
    }
    this.parts.checkSpace(group, topics)
    const [clientId, rackId] = [asked.clientId, asked.rackId ?? known?.facts.rackId ?? ''].map(cut) as [string, string]
    const epochs = { epoch: known?.facts.epoch ?? 0, previousEpoch: known?.facts.previousEpoch ?? 0 }
    const facts = { ...epochs, principal, clientId, address: asked.address, rackId, topics: names }
    const member = { facts, seenMs: 0, sent: '' }
    group.setFacts({ exists: true, hadWorker: true, epoch: group.facts.epoch + 1 })
    group.members.set(asked.memberId, member)
    for (const topic of topics) group.addTopic(topic, this.parts.clock.nowMs)
    for (const window of group.windows()) group.touched.add(window)
    return member
  }

  private assignmentOf(group: ShareGroup, { facts }: Member): { assignment: Assignment; isComplete: boolean } {
    let isComplete = true
    const assignment = this.topicsNamed(facts.topics).flatMap(({ topicId }) => {
      const windows = group.topics.get(topicId) ?? []
      const partitions = windows.flatMap(({ partition, cursors }) => (cursors.offset < 0 ? [] : partition))
      isComplete &&= windows.every(({ cursors, feed }) => cursors.offset >= 0 || feed.problem !== '')
      return partitions.length === 0 ? [] : { topicId, partitions }
    })
    return { assignment, isComplete }
  }

  /** The topics that the queue's members subscribe to, as far as they exist. */
  topicsOf(group: ShareGroup): TopicImage[] {
    return this.topicsNamed([...new Set(Array.from(group.members.values(), ({ facts }) => facts.topics).flat())])
  }

  private topicsNamed(names: readonly string[]): TopicImage[] {
    return names.flatMap((name) => this.parts.topics.topicByName(name) ?? [])
  }

  /** Removes the members whose sessions have ended. Their locks run out by themselves, unless they are detached. */
  expire(group: ShareGroup): void {
    const silent = [...group.members].filter(
      ([, { seenMs }]) => seenMs + group.config.sessionMs <= this.parts.clock.steadyMs,
    )
    for (const [id] of silent.slice(0, 50)) this.remove(group, id)
  }

  private remove(group: ShareGroup, memberId: string): void {
    group.members.delete(memberId)
    if (group.workers.get(memberId)?.runs.size === 0) group.workers.delete(memberId)
    group.keepDetached(memberId, this.parts.clock.steadyMs)
    group.storeMember(memberId)
    this.raiseEpoch(group)
  }

  private raiseEpoch(group: ShareGroup): void {
    group.setFacts({ epoch: group.facts.epoch + 1 })
  }
}

function cut(text: string): string {
  return text.length <= textCharacters ? text : Array.from(text).slice(0, textCharacters).join('')
}
