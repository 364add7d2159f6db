/**
 * A member of a group as our client is one: it reads, finishes and commits, gives up what it is asked for, and sends
 * heartbeats from another thread. It may freeze, hang or die at any time.
 * Runs on: the process that simulates. Touches: the timeline.
 */
import type { MachineReply } from '#core/coordinators/common/machine.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import type { AssignedPartition, GroupPartition } from '#core/wire/protocol/codecs.generated.js'
import { decodeReply, type GroupApi, joinOf, type RequestOf, type ResponseOf } from '../../support/group-fixture.js'
import { keyOf, type PartitionKey } from './group-judge.js'
import { type GroupWorld, sessionTimeoutMs, type SimCoordinator } from './sim-coordinator.js'

interface Reading extends GroupPartition {
  /** The next record. */
  position: number
  committed: number
  isRevoked: boolean
}

export const recordsPerPartition = 40
const leaseMs = 15_000
const rebalanceTimeoutMs = 20_000

export class SimMember {
  readonly number: number
  memberId: string
  readonly held = new Map<PartitionKey, Reading>()
  isStable = false
  private readonly world: GroupWorld
  private readonly coordinator: SimCoordinator
  private readonly instanceId: string
  private readonly topics: readonly string[]
  private state: 'alive' | 'frozen' | 'hung' | 'gone' = 'alive'
  private isStoppedForever = false
  private isJoined = false
  private isBusy = false
  private isCommitting = false
  private needsSync = false
  private epoch = 0
  private heartbeatMs = 1000
  private lastProgressMs = 0
  /** How often it lost its place: what was asked before that is over. */
  private losses = 0

  constructor(
    world: GroupWorld,
    coordinator: SimCoordinator,
    { number, instanceId, topics }: { number: number; instanceId: string; topics: readonly string[] },
  ) {
    this.world = world
    this.coordinator = coordinator
    this.number = number
    this.instanceId = instanceId
    this.topics = topics
    this.memberId = `m${number}`
    // Another one may take its place at any time.
    if (instanceId !== '') coordinator.replaceable.add(number)
    this.work()
    this.beat()
  }

  get isGone(): boolean {
    return this.state === 'gone'
  }

  /** Gone, or stopped for ever. */
  get isLost(): boolean {
    return this.isGone || this.isStoppedForever
  }

  reads(topic: string): boolean {
    return this.topics.includes(topic)
  }

  // ---- the program's thread

  private work(): void {
    const { timeline, random } = this.world
    if (this.isGone) return
    timeline.after(random.between(20, 200), () => this.work())
    if (this.state !== 'alive') return
    this.lastProgressMs = timeline.nowMs
    if (!this.isJoined) return this.join()
    for (const [key, reading] of this.held) this.read(key, reading)
    if (!this.isCommitting) this.commit()
    if (this.needsSync && !this.isBusy) this.sync()
  }

  private read(key: PartitionKey, reading: Reading): void {
    const { random, judge, mistake } = this.world
    if (reading.isRevoked) {
      if (reading.position > reading.committed) return
      this.held.delete(key)
      this.needsSync = true
      return
    }
    const end = Math.min(recordsPerPartition, reading.position + random.below(4))
    // At most once, without saying so: the offset moves before the records are finished.
    if (mistake === 'commits-unfinished') {
      reading.position = end
      return
    }
    judge.finish(key, reading.position, end)
    reading.position = end
  }

  private join(): void {
    if (this.isBusy) return
    this.isBusy = true
    const { memberId, instanceId } = this
    // The same topics, by name or by a pattern.
    const named = this.number % 3 === 0 ? { topics: [], pattern: this.topics.join('|') } : { topics: [...this.topics] }
    const { assignor } = this.world
    const join = joinOf({ memberId, instanceId, ...named, assignor, sessionTimeoutMs, rebalanceTimeoutMs, leaseMs })
    this.ask('JoinGroup', join, {
      done: ({ memberEpoch, heartbeatMs, assigned }) => {
        this.isBusy = false
        this.isJoined = true
        this.needsSync = true
        this.epoch = memberEpoch
        this.heartbeatMs = heartbeatMs
        this.take(assigned)
      },
      failed: () => {
        this.isBusy = false
      },
    })
  }

  private sync(): void {
    this.isBusy = true
    this.needsSync = false
    const owned = Array.from(this.held.values(), ({ topicId, partition }) => ({ topicId, partition }))
    this.ask(
      'SyncGroup',
      { group: 'shop', memberId: this.memberId, memberEpoch: this.epoch, owned },
      {
        done: ({ memberEpoch, assigned, revoked, isStable }) => {
          this.isBusy = false
          this.epoch = memberEpoch
          this.isStable = isStable
          // Nobody says so when others have settled, and there is nothing for this member.
          if (!isStable) this.world.timeline.after(1000, () => (this.needsSync = true))
          const mine = new Set([...assigned, ...revoked].map(({ topicId, partition }) => keyOf(topicId, partition)))
          for (const key of this.held.keys()) if (!mine.has(key)) this.held.delete(key)
          this.take(assigned)
          for (const { topicId, partition } of revoked) {
            const reading = this.held.get(keyOf(topicId, partition))
            if (reading === undefined) this.needsSync = true
            else reading.isRevoked = true
          }
        },
        failed: () => {
          this.isBusy = false
          this.needsSync = true
        },
      },
    )
  }

  private take(assigned: readonly AssignedPartition[]): void {
    for (const { topicId, partition, offset } of assigned) {
      const key = keyOf(topicId, partition)
      if (this.held.has(key)) continue
      const position = Math.max(0, offset)
      this.held.set(key, { topicId, partition, position, committed: position, isRevoked: false })
    }
  }

  private commit(): void {
    const finished = Array.from(this.held.values()).filter(({ position, committed }) => position > committed)
    if (finished.length === 0) return
    this.isCommitting = true
    const offsets = finished.map(({ topicId, partition, position }) => ({
      topicId,
      partition,
      offset: position,
      leaderEpoch: 0,
      metadata: '',
    }))
    const { memberId, epoch } = this
    this.ask(
      'CommitOffsets',
      { group: 'shop', memberId, memberEpoch: epoch, offsets },
      {
        done: ({ problems }) => {
          this.isCommitting = false
          const problemOf = new Map(problems.map((one) => [keyOf(one.topicId, one.partition), one.message]))
          for (const { topicId, partition, offset } of offsets) {
            const key = keyOf(topicId, partition)
            const reading = this.held.get(key)
            if (reading === undefined) continue
            const problem = problemOf.get(key)
            if (problem === undefined) reading.committed = Math.max(reading.committed, offset)
            else this.refused(key, problem)
          }
        },
        failed: () => {
          this.isCommitting = false
        },
      },
    )
  }

  /** Only the topic's deletion takes a partition away from a member that has not given it up. */
  private refused(key: PartitionKey, problem: string): void {
    const topicId = key.split('/')[0]!
    if (this.world.topics.topicById(topicId) !== undefined) {
      throw new Error(`${this.memberId} holds ${key}, and may not commit: ${problem}`)
    }
    this.held.delete(key)
    this.needsSync = true
  }

  hint(memberId: string): void {
    if (memberId === this.memberId) this.needsSync = true
  }

  // ---- the heartbeat's thread

  private beat(): void {
    const { timeline, mistake } = this.world
    if (this.isGone) return
    timeline.after(this.heartbeatMs, () => this.beat())
    if (this.state === 'frozen' || !this.isJoined) return
    const isHung = this.state === 'hung' && mistake !== 'hung-but-busy'
    const idleMs = isHung ? timeline.nowMs - this.lastProgressMs : 0
    const { memberId, epoch } = this
    this.ask(
      'GroupHeartbeat',
      { group: 'shop', memberId, memberEpoch: epoch, idleMs },
      {
        done: ({ mustSync }) => {
          this.needsSync ||= mustSync
        },
        failed: () => undefined,
      },
    )
  }

  // ---- the network

  private ask<Name extends GroupApi>(
    name: Name,
    request: RequestOf<Name>,
    { done, failed }: { readonly done: (response: ResponseOf<Name>) => void; readonly failed: () => void },
  ): void {
    const { timeline, random } = this.world
    const { losses } = this
    let isOver = false
    const end = (act: () => void): void => {
      if (isOver || this.isGone) return
      isOver = true
      // What arrives in a program that stands still is read when it goes on.
      if (this.state === 'frozen' || (this.state === 'hung' && name !== 'GroupHeartbeat')) this.whenAwake.push(act)
      else act()
    }
    const isLost = (): boolean => this.world.hasFaults && random.chance(0.02)
    const onReply = (reply: MachineReply): void => {
      if (isLost()) return
      timeline.after(random.below(10), () =>
        end(() => {
          if (losses !== this.losses) return
          if (reply.code === 0) done(decodeReply(name, reply))
          else this.fail(name, reply, failed)
        }),
      )
    }
    // Commits are in order: one that is late is dropped with its connection.
    const isLate = this.world.hasFaults && name !== 'CommitOffsets' && random.chance(0.01)
    const delayMs = isLate ? random.between(500, 3000) : random.below(10)
    if (!isLost()) {
      timeline.after(delayMs, () => this.coordinator.receive({ name, request, owner: this.number, onReply }))
    }
    timeline.after(random.between(400, 1000), () =>
      end(() => {
        if (losses === this.losses) failed()
      }),
    )
  }

  private readonly whenAwake: (() => void)[] = []

  private fail(name: GroupApi, reply: MachineReply, failed: () => void): void {
    const error = errorNameOf(reply.code)
    failed()
    this.world.tell(`${this.memberId}: ${name} failed: ${error}`)
    // The group is being deleted: it tries again.
    if (error === 'COORDINATOR_NOT_AVAILABLE') return
    if (error === 'FENCED_INSTANCE_ID') return this.kill()
    if (error !== 'UNKNOWN_MEMBER_ID' && error !== 'FENCED_MEMBER_EPOCH') throw new Error(`${name}: ${reply.message}`)
    // Some programs keep their id for as long as they live.
    if (this.world.random.chance(0.5)) this.memberId = `m${this.number}.${this.losses + 1}`
    this.losses++
    this.isJoined = false
    this.isBusy = false
    this.isCommitting = false
    this.isStable = false
    this.held.clear()
  }

  // ---- what goes wrong

  /** The process is stopped; hung: only its heartbeats go on. */
  stop(state: 'frozen' | 'hung', ms: number): void {
    if (this.state !== 'alive') return
    this.world.tell(`${this.memberId} is ${state} for ${ms} ms`)
    this.state = state
    this.coordinator.slowMembers.add(this.memberId)
    this.isStoppedForever = ms === Number.POSITIVE_INFINITY
    if (this.isStoppedForever) return
    this.world.timeline.after(ms, () => {
      if (this.isGone) return
      this.state = 'alive'
      for (const act of this.whenAwake.splice(0)) act()
    })
  }

  kill(): void {
    this.world.tell(`${this.memberId} is gone`)
    this.state = 'gone'
    this.held.clear()
  }

  leave(): void {
    if (this.state !== 'alive' || !this.isJoined || this.isBusy) return
    const { memberId, epoch } = this
    this.world.tell(`${memberId} leaves`)
    this.ask(
      'LeaveGroup',
      { group: 'shop', memberId, memberEpoch: epoch },
      { done: () => undefined, failed: () => undefined },
    )
    this.kill()
  }
}
