/**
 * A consumer of Kafka's classic protocol, together with the listener that repeats its requests. Every third one is
 * eager. The others are cooperative, and keep their partitions during a rebalance.
 * Runs on: the process that simulates. Touches: the timeline.
 */
import { type Answered, type Asked, repeatMs } from '#core/coordinators/common/kafka-messages.js'
import type { ErrorName } from '#core/base/errors/error-table.js'
import {
  encodeAssignment,
  encodeSubscription,
  type NamedPartitions,
  readAssignment,
  readSubscription,
} from '#core/wire/kafka/consumer-protocol.js'
import type { GroupPartition } from '#core/wire/protocol/codecs.generated.js'
import { classicJoinOf } from '../../support/group-fixture.js'
import { sessionTimeoutMs } from './sim-coordinator.js'
import { SimKafkaMember } from './sim-kafka-member.js'

export class SimClassicMember extends SimKafkaMember {
  private phase: 'join' | 'sync' | 'stable' = 'join'
  private waitingJoin: Asked<'classicJoin'> | undefined
  private isSyncWaiting = false
  private assignments: Asked<'classicSync'>['assignments'] = []
  private idCount = 0
  /** As of its last join. */
  private knownTopics = ''

  get isStable(): boolean {
    return this.phase === 'stable'
  }

  protected override get mayCommit(): boolean {
    return this.waitingJoin === undefined && this.phase !== 'sync'
  }

  private get topicsNow(): string {
    return this.world.topics.topics.map(({ topicId, partitions }) => topicId + partitions.length).join()
  }

  protected step(): void {
    this.dueMs = this.world.timeline.nowMs + repeatMs
    if (this.phase === 'sync') return this.sync()
    if (this.phase === 'join' || this.knownTopics !== this.topicsNow) return this.join()
    const done = ({ mustRejoin }: Answered<'classicHeartbeat'>): void => {
      if (mustRejoin) this.enter('join')
    }
    this.ask('classicHeartbeat', { ...this.name, generation: this.epoch }, { done })
  }

  private enter(phase: typeof this.phase): void {
    this.phase = phase
    this.waitingJoin = undefined
    this.isSyncWaiting = false
    this.dueMs = this.world.timeline.nowMs + this.world.random.below(400)
  }

  private join(): void {
    this.phase = 'join'
    const join = this.waitingJoin ?? this.firstJoin()
    this.waitingJoin = { ...join, isNew: false, isRepeat: true }
    const done = (answer: Answered<'classicJoin'>): void => {
      if (answer === null) return
      this.world.tell(`${this.memberId} is in generation ${answer.generation}, led by "${answer.leader}"`)
      this.epoch = answer.generation
      this.assignments = this.assign(answer.members)
      // A leader that has restarted doesn't know which topics the assignment was made for.
      if (answer.isAssigned && answer.leader === this.memberId) this.knownTopics = 'unknown'
      this.enter('sync')
    }
    this.ask('classicJoin', join, { done })
  }

  private firstJoin(): Asked<'classicJoin'> {
    const isNew = this.epoch === 0
    if (isNew) this.memberId = `c${this.number}.${++this.idCount}`
    if (this.number % 3 === 0) this.held.clear()
    this.knownTopics = this.topicsNow
    const owned = [...this.held.values()].flatMap(({ topicId, partition }) => {
      const topic = this.world.topics.topicById(topicId)?.name
      return topic === undefined ? [] : { topic, partitions: [partition] }
    })
    const protocols = [{ name: 'cooperative-sticky', metadata: encodeSubscription(this.settings.topics, owned) }]
    return classicJoinOf({ ...this.name, isNew, sessionTimeoutMs, rebalanceTimeoutMs: 20_000, protocols })
  }

  /** Round robin. A partition that another member still holds goes to nobody in this round. */
  private assign(members: NonNullable<Answered<'classicJoin'>>['members']): Asked<'classicSync'>['assignments'] {
    const all = members.map(({ memberId, metadata }) => ({
      memberId,
      ...readSubscription(metadata)!,
      rows: new Array<NamedPartitions>(),
    }))
    for (const { name: topic, partitions } of this.world.topics.topics) {
      const readers = all.filter(({ topics }) => topics.includes(topic))
      for (const partition of partitions.keys()) {
        const holder = all.find(({ owned }) =>
          owned.some((one) => one.topic === topic && one.partitions[0] === partition),
        )
        const reader = readers[partition % readers.length]
        if ((holder ?? reader) === reader) reader?.rows.push({ topic, partitions: [partition] })
      }
    }
    return all.map(({ memberId, rows }) => ({ memberId, assignment: encodeAssignment(rows) }))
  }

  private sync(): void {
    const { name, epoch: generation, assignments, isSyncWaiting: isRepeat, knownTopics } = this
    this.isSyncWaiting = true
    let assigned: GroupPartition[] | undefined
    const sent = (answer: Answered<'classicSync'>): void => {
      // The names may stand for other topics by now. Real clients can't tell, but the judge would.
      if (answer === null || knownTopics !== this.topicsNow) return
      assigned = readAssignment(answer.assignment)!.assigned.flatMap(({ topic, partitions }) => {
        const image = this.world.topics.topicByName(topic)
        const existing = partitions.filter((partition) => image?.partitions[partition] !== undefined)
        return existing.map((partition) => ({ topicId: image!.topicId, partition }))
      })
      this.announce(assigned, name.memberId)
    }
    const done = (answer: Answered<'classicSync'>): void => {
      if (answer !== null) this.enter(assigned === undefined || this.holdOnly(assigned) ? 'join' : 'stable')
    }
    this.ask(
      'classicSync',
      { ...name, generation, isRepeat, protocolType: null, protocol: null, assignments },
      { sent, done },
    )
  }

  protected failed(error: ErrorName): void {
    if (error === 'UNKNOWN_MEMBER_ID') this.epoch = 0
    if (error === 'UNKNOWN_MEMBER_ID' || error === 'ILLEGAL_GENERATION') this.held.clear()
    if (error !== 'REQUEST_TIMED_OUT' || this.phase !== 'stable') this.enter('join')
  }

  protected sendLeave(): void {
    this.ask('removeMember', { ...this.name, mayRemoveOthers: false })
  }
}
