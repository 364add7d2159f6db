/**
 * What Kafka's consumers of both protocols have in common: one request at a time, offsets fetched after the assignment,
 * and periodic commits of everything that they hold. The coordinator accepts those from any up-to-date member, so two
 * members that both believe in their right to a partition show up at the judge.
 * Runs on: the process that simulates. Touches: the timeline.
 */
import type { Answered, Asked, KafkaMessageName } from '#core/coordinators/common/kafka-messages.js'
import type { MachineReply } from '#core/coordinators/common/machine.js'
import { type ErrorName, errorNameOf } from '#core/base/errors/error-table.js'
import type { GroupPartition } from '#core/wire/protocol/codecs.generated.js'
import { decodeKafkaReply, encodeKafkaRequest } from '../../support/group-fixture.js'
import { keyOf, type PartitionKey } from './group-judge.js'
import { type GroupWorld, sessionTimeoutMs, type SimCoordinator } from './sim-coordinator.js'
import { recordsPerPartition } from './sim-member.js'

interface Settings {
  readonly number: number
  readonly instanceId: string
  readonly topics: readonly string[]
}

interface Handling<Answer> {
  /** When the answer leaves the broker, whether it arrives or not. */
  readonly sent?: (answer: Answer, step: number) => void
  readonly done?: (answer: Answer) => void
}

const unknownPosition = -1

export abstract class SimKafkaMember {
  readonly number: number
  memberId = ''
  isLost = false
  readonly held = new Map<PartitionKey, GroupPartition & { position: number }>()
  protected readonly world: GroupWorld
  protected readonly settings: Settings
  /** The generation, for a classic member. 0: it has not joined. */
  protected epoch = 0
  protected dueMs = 0
  private readonly coordinator: SimCoordinator
  private isBusy = false
  private frozenUntilMs = 0
  private heardMs = Number.NEGATIVE_INFINITY

  constructor(world: GroupWorld, coordinator: SimCoordinator, settings: Settings) {
    this.world = world
    this.coordinator = coordinator
    this.settings = settings
    this.number = settings.number
    world.judge.holders.push(this)
    world.timeline.after(0, () => this.work())
  }

  abstract get isStable(): boolean
  /** Sends the protocol's next request. */
  protected abstract step(): void
  /** A request got an error, or no answer. */
  protected abstract failed(error: ErrorName): void
  protected abstract sendLeave(): void

  protected get name(): { group: string; memberId: string; instanceId: string } {
    return { group: 'shop', memberId: this.memberId, instanceId: this.settings.instanceId }
  }

  /** False while its connection waits for a join or sync. */
  protected get mayCommit(): boolean {
    return true
  }

  /** It has kept its session, has never been slow, and nobody can take over its instance id. */
  private get isBlameless(): boolean {
    const silentMs = this.world.timeline.nowMs - this.heardMs
    return !this.isLost && silentMs < sessionTimeoutMs && this.frozenUntilMs === 0 && this.settings.instanceId === ''
  }

  rightlyHolds(key: PartitionKey): boolean {
    return this.held.has(key) && this.isBlameless
  }

  reads(topic: string): boolean {
    return this.settings.topics.includes(topic)
  }

  hint(): void {
    this.dueMs = 0
  }

  private work(): void {
    const { timeline, random, judge } = this.world
    if (this.isLost) return
    timeline.after(random.between(20, 200), () => this.work())
    if (timeline.nowMs < this.frozenUntilMs || this.isBusy) return
    let lacksPosition = false
    for (const [key, reading] of this.held) {
      const { position } = reading
      lacksPosition ||= position === unknownPosition
      if (position === unknownPosition) continue
      reading.position = Math.min(recordsPerPartition, position + random.below(4))
      judge.finish(key, position, reading.position)
    }
    if (timeline.nowMs >= this.dueMs) return this.step()
    if (!this.mayCommit || this.held.size === 0) return
    if (lacksPosition) this.fetchPositions()
    else if (random.chance(this.world.hasFaults ? 0.4 : 0.03)) this.commit()
  }

  /** Tells the judge what an answer hands out. */
  protected announce(partitions: readonly GroupPartition[], memberId: string): void {
    for (const { topicId, partition } of partitions) this.world.judge.assign(keyOf(topicId, partition), memberId)
  }

  /** Returns whether it gave anything up. */
  protected holdOnly(partitions: readonly GroupPartition[]): boolean {
    const wanted = new Map(partitions.map((one) => [keyOf(one.topicId, one.partition), one]))
    const revoked = [...this.held.keys()].filter((key) => !wanted.has(key))
    for (const key of revoked) this.held.delete(key)
    for (const [key, one] of wanted) if (!this.held.has(key)) this.held.set(key, { ...one, position: unknownPosition })
    return revoked.length > 0
  }

  private fetchPositions(): void {
    const done = ({ offsets }: Answered<'fetchOffsets'>): void => {
      for (const [key, reading] of this.held) {
        if (reading.position !== unknownPosition) continue
        reading.position = offsets.find((one) => keyOf(one.topicId, one.partition) === key)?.offset ?? 0
      }
    }
    this.ask('fetchOffsets', { group: 'shop', topicIds: [] }, { done })
  }

  private commit(): void {
    const { name } = this
    const offsets = Array.from(this.held.values(), (one) => ({
      ...one,
      offset: one.position,
      leaderEpoch: 0,
      metadata: '',
    }))
    const sent = ({ problems }: Answered<'commit'>, step: number): void => {
      for (const { topicId, partition, offset } of offsets) {
        const problem = problems.find((one) => one.topicId === topicId && one.partition === partition)
        if (problem === undefined) this.world.judge.commit(step, keyOf(topicId, partition), name.memberId, offset)
        else if (errorNameOf(problem.code) !== 'UNKNOWN_TOPIC_ID')
          throw new Error(`${name.memberId}: ${problem.message}`)
      }
    }
    this.ask('commit', { ...name, commit: { ...name, memberEpoch: this.epoch, offsets } }, { sent })
  }

  protected ask<Name extends KafkaMessageName>(
    name: Name,
    asked: Asked<Name>,
    { sent, done }: Handling<Answered<Name>> = {},
  ): void {
    const { timeline, random } = this.world
    const askedMs = timeline.nowMs
    const isDropped = (): boolean => this.world.hasFaults && random.chance(0.02)
    let isOver = false
    const end = (error: ErrorName, answer?: Answered<Name>): void => {
      if (isOver || this.isLost) return
      isOver = true
      this.isBusy = false
      if (answer === undefined) return this.fail(name, error)
      if (name.endsWith('Heartbeat')) this.heardMs = askedMs
      done?.(answer)
    }
    const onReply = (reply: MachineReply, step: number): void => {
      const answer = reply.code === 0 ? decodeKafkaReply(name, reply) : undefined
      if (answer !== undefined) sent?.(answer, step)
      if (!isDropped()) timeline.after(random.below(10), () => end(errorNameOf(reply.code), answer))
    }
    this.isBusy = true
    const request = { ...encodeKafkaRequest(name, asked), owner: this.number, onReply }
    if (!isDropped()) timeline.after(random.below(10), () => this.coordinator.receiveEncoded(request))
    timeline.after(1500, () => end('REQUEST_TIMED_OUT'))
  }

  private fail(name: string, error: ErrorName): void {
    this.world.tell(`${this.memberId}: ${name} failed: ${error}`)
    if (error === 'FENCED_INSTANCE_ID' || error === 'UNRELEASED_INSTANCE_ID') return this.kill()
    if (
      (error === 'UNKNOWN_MEMBER_ID' || error === 'ILLEGAL_GENERATION') &&
      name.endsWith('Heartbeat') &&
      this.isBlameless
    )
      throw new Error(`${this.memberId} lost its place: ${error}`)
    if (!expectedErrors.has(error)) throw new Error(`${this.memberId}: ${name} failed with ${error}`)
    this.failed(error)
  }

  /** A Kafka consumer that hangs stops its own heartbeats, so both faults look the same. */
  stop(_how: 'frozen' | 'hung', ms: number): void {
    this.world.tell(`${this.memberId} is frozen for ${ms} ms`)
    this.frozenUntilMs = this.world.timeline.nowMs + ms
    this.isLost ||= ms === Number.POSITIVE_INFINITY
  }

  kill(): void {
    this.world.tell(`${this.memberId} is gone`)
    this.isLost = true
  }

  leave(): void {
    if (this.epoch > 0 && !this.isBusy) this.sendLeave()
    this.kill()
  }
}

const expectedErrors: ReadonlySet<ErrorName> = new Set([
  'REQUEST_TIMED_OUT',
  'COORDINATOR_NOT_AVAILABLE',
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'REBALANCE_IN_PROGRESS',
])
