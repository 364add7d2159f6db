/**
 * A program on an SDK, by the rules of docs/reference/writing-an-sdk.md. It often moves to another broker while its old
 * call is still open there.
 * Runs on: the process that simulates. Touches: the timeline.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { GroupPartition } from '#core/wire/protocol/codecs.generated.js'
import type { Lease, MemberOptions } from '#src/broker/grpc/groups/member-host.js'
import { joinOf } from '../../support/group-fixture.js'
import { keyOf, type PartitionKey } from './group-judge.js'
import { type GroupWorld, sessionTimeoutMs, type SimCoordinator } from './sim-coordinator.js'
import { type CallClient, SimGrpcCall } from './sim-grpc-call.js'
import { recordsPerPartition } from './sim-member.js'

interface Held extends Lease {
  position: number
  hasRecords: boolean
  isRevoked: boolean
}

const poisonOffset = 17

export class SimGrpcMember implements CallClient {
  readonly number: number
  memberId = ''
  readonly held = new Map<PartitionKey, Held>()
  isLost = false
  private readonly world: GroupWorld
  private readonly coordinator: SimCoordinator
  private readonly settings: { instanceId: string; topics: readonly string[] }
  private readonly running = new Map<PartitionKey, { lease: Held; memberId: string; untilMs: number }>()
  private readonly finished = new Map<PartitionKey, MemberOptions['finished'][number]>()
  private assignment = new Set<PartitionKey>()
  private calls: SimGrpcCall[] = []
  private call!: SimGrpcCall
  private callCount = 0
  private state: 'alive' | 'frozen' | 'hung' | 'gone' = 'alive'
  private stoppedMs = 0
  private readonly whenAwake: (() => void)[] = []

  constructor(world: GroupWorld, coordinator: SimCoordinator, { number, instanceId, topics }) {
    this.world = world
    this.coordinator = coordinator
    this.number = number
    this.settings = { instanceId, topics }
    if (instanceId !== '') coordinator.replaceable.add(number)
    world.judge.holders.push(this)
    this.connect()
    this.work()
  }

  get isStable(): boolean {
    return this.call.member.isStable && this.call.member.partitions.isSettled
  }

  reads(topic: string): boolean {
    return this.settings.topics.includes(topic)
  }

  /** Nobody else may get a partition that the program may work on, for as long as it is a member. */
  rightlyHolds(key: PartitionKey): boolean {
    const isInUse = this.held.get(key)?.hasRecords === true || this.running.get(key)?.memberId === this.memberId
    return isInUse && this.state !== 'gone' && this.coordinator.hasMember(this.memberId)
  }

  hint(): void {
    for (const call of this.calls)
      if (!call.isOver && (!this.world.hasFaults || this.world.random.chance(0.7))) call.member.groupChanged()
  }

  // ---- from the call

  hear(call: SimGrpcCall, act: () => void): void {
    if (this.state === 'frozen') this.whenAwake.push(() => this.hear(call, act))
    else if (call === this.call && this.state !== 'gone') act()
  }

  joined(memberId: string, heartbeatMs: number): void {
    const { call } = this
    const { timeline } = this.world
    if (memberId !== this.memberId) this.finished.clear()
    this.memberId = memberId
    const beat = () => {
      const busyMs = this.state === 'hung' ? timeline.nowMs - this.stoppedMs : 0
      if (this.state === 'hung') this.coordinator.slowMembers.add(memberId)
      call.send((member) => member.heartbeat(busyMs))
      timeline.after(heartbeatMs, () => this.hear(call, beat))
    }
    beat()
  }

  assigned(partitions: readonly GroupPartition[]): void {
    this.assignment = new Set(partitions.map(({ topicId, partition }) => keyOf(topicId, partition)))
  }

  grant(lease: Lease): void {
    if (!this.assignment.has(keyOf(lease.topicId, lease.partition)))
      throw new Error(`${this.memberId}: lease ${lease.id} is for a partition outside the assignment`)
    this.held.set(keyOf(lease.topicId, lease.partition), {
      ...lease,
      position: lease.offset,
      hasRecords: false,
      isRevoked: false,
    })
  }

  read({ id }: Lease): void {
    for (const lease of this.held.values()) lease.hasRecords ||= lease.id === id
  }

  revoke(id: number): void {
    for (const lease of this.held.values()) lease.isRevoked ||= lease.id === id
  }

  ended(error: StreamBusError | undefined): void {
    this.world.tell(`${this.memberId}: the call ends with ${error?.name}`)
    if (error?.name === 'FENCED_INSTANCE_ID') this.kill()
    else if (error?.retriable) this.connect()
    else throw new Error(`${this.memberId}: the call has ended: ${error?.message}`)
  }

  // ---- the program

  private connect(): void {
    const { world, memberId } = this
    const timeouts = { sessionTimeoutMs, leaseMs: 15_000, rebalanceTimeoutMs: 20_000 }
    this.held.clear()
    this.assignment.clear()
    this.call = new SimGrpcCall(world, this.coordinator, this, {
      join: joinOf({ memberId, ...this.settings, assignor: world.assignor, ...timeouts }),
      newMemberId: `g${this.number}.${++this.callCount}`,
      program: `g${this.number}`,
      finished: [...this.finished.values()],
      attempts: 3,
      backoff: { firstMs: 100, maxMs: 400 },
    })
    this.calls = [...this.calls.filter(({ isOver }) => !isOver), this.call]
    world.tell(`${memberId} of program ${this.number} has ${this.calls.length} calls`)
  }

  private work(): void {
    const { timeline, random, hasFaults } = this.world
    if (this.state === 'gone') return
    timeline.after(random.between(20, 100), () => this.work())
    if (this.state !== 'alive') return
    const isReleasing = [...this.held.values()].some(({ isRevoked }) => isRevoked)
    const moves = hasFaults && random.chance(isReleasing ? 0.2 : 0.02)
    if (moves) this.call.stall(random.below(4000))
    for (const [key, { lease, untilMs }] of this.running) if (timeline.nowMs >= untilMs) this.finish(key, lease)
    for (const [key, lease] of this.held) if (!this.running.has(key)) this.proceed(key, lease)
    if (moves && random.chance(0.5)) this.call.break()
    if (moves) this.connect()
  }

  private proceed(key: PartitionKey, lease: Held): void {
    const { timeline, random, hasFaults } = this.world
    if (lease.isRevoked) {
      this.held.delete(key)
      this.finished.delete(key)
      this.call.send(({ partitions }) => partitions.release(lease.id, lease.hasRecords ? lease.position : -1))
    } else if (lease.hasRecords && lease.position < recordsPerPartition) {
      this.running.set(key, {
        lease,
        memberId: this.memberId,
        untilMs: timeline.nowMs + (hasFaults ? random.below(1500) : 0),
      })
    }
  }

  private finish(key: PartitionKey, lease: Held): void {
    const { id, topicId, partition, position } = lease
    const isCurrent = this.held.get(key) === lease
    this.running.delete(key)
    if (position === poisonOffset) {
      if (!isCurrent) return
      this.held.delete(key)
      return this.call.send(({ partitions }) => partitions.nack(id, position, 'poison', false))
    }
    this.world.judge.finish(key, position, ++lease.position)
    if (!isCurrent) return
    this.finished.set(key, { topicId, partition, nextOffset: position + 1 })
    this.call.send(({ partitions }) => partitions.ack(id, position + 1))
  }

  // ---- what goes wrong

  stop(state: 'frozen' | 'hung', durationMs: number): void {
    if (this.state !== 'alive') return
    this.world.tell(`${this.memberId} is ${state} for ${durationMs} ms`)
    this.state = state
    this.stoppedMs = this.world.timeline.nowMs
    this.coordinator.slowMembers.add(this.memberId)
    this.isLost = durationMs === Number.POSITIVE_INFINITY
    this.world.timeline.after(durationMs, () => {
      if (this.state !== 'gone') this.state = 'alive'
      for (const act of this.whenAwake.splice(0)) act()
    })
  }

  kill(): void {
    if (this.world.random.chance(0.7)) this.call.break()
    this.vanish()
  }

  private vanish(): void {
    this.world.tell(`${this.memberId} is gone`)
    this.state = 'gone'
    this.isLost = true
  }

  leave(): void {
    if (this.state !== 'alive') return
    this.call.send((member) => member.close())
    this.vanish()
  }
}
