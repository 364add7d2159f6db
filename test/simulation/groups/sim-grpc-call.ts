/**
 * One Consume call: the real hosted member on a broker, between a slow link to its client and the coordinator. A broker
 * may not notice that its client has left, and then goes on speaking for the member.
 * Runs on: the process that simulates. Touches: the timeline.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { GroupPartition } from '#core/wire/protocol/codecs.generated.js'
import { HostedMember } from '#src/broker/grpc/groups/hosted-member.js'
import type { Lease, MemberHost, MemberOptions } from '#src/broker/grpc/groups/member-host.js'
import { decodeReply } from '../../support/group-fixture.js'
import { keyOf } from './group-judge.js'
import type { GroupWorld, SimCoordinator } from './sim-coordinator.js'
import { recordsPerPartition } from './sim-member.js'

export interface CallClient {
  readonly number: number
  /** Runs `act` if the client still listens to this call. */
  hear(call: SimGrpcCall, act: () => void): void
  joined(memberId: string, heartbeatMs: number): void
  assigned(partitions: readonly GroupPartition[]): void
  grant(lease: Lease): void
  read(lease: Lease): void
  revoke(leaseId: number): void
  ended(error: StreamBusError | undefined): void
}

export class SimGrpcCall {
  readonly member: HostedMember
  isOver = false
  private readonly world: GroupWorld
  private readonly host: MemberHost
  /** When the last message in each direction arrives. */
  private readonly arrivalMs = { up: 0, down: 0 }

  constructor(world: GroupWorld, coordinator: SimCoordinator, client: CallClient, options: MemberOptions) {
    const { timeline, random, topics, judge } = world
    const down = (act: () => void) => this.carry('down', () => client.hear(this, act))
    const later = (delayMs: number, act: () => void) => timeline.after(delayMs, () => this.isOver || act())
    const isUnlucky = (chance: number) => world.hasFaults && random.chance(chance)
    const unavailable = new StreamBusError('NOT_COORDINATOR', 'no answer')
    const host: MemberHost = {
      nowMs: () => timeline.nowMs,
      random: () => random.below(100) / 100,
      knows: ({ topicId }) => topics.topicById(topicId) !== undefined,
      findStart: (_partition, done) => later(random.below(50), () => done(isUnlucky(0.2) ? unavailable : 0)),
      storeLetter: ({ topicId, partition, offset }, done) =>
        later(random.below(300), () => {
          if (isUnlucky(0.3)) return done(unavailable)
          judge.finish(keyOf(topicId, partition), offset, offset + 1)
          done()
        }),
      ask(name, request: any, done) {
        let isAnswered = false
        const answer = (delayMs: number, outcome: any) =>
          later(delayMs, () => {
            if (isAnswered) return
            isAnswered = true
            done(outcome)
          })
        const onReply = (reply) => {
          if (isUnlucky(0.02)) return
          answer(
            random.below(10),
            reply.code === 0 ? decodeReply(name, reply) : StreamBusError.fromCode(reply.code, reply.message),
          )
        }
        const delayMs = isUnlucky(0.03) ? random.between(300, 3000) : random.below(10)
        timeline.after(delayMs, () => coordinator.receive({ name, request, owner: client.number, onReply }))
        answer(random.between(1100, 1500), unavailable)
      },
      joined: (memberId, heartbeatMs) => down(() => client.joined(memberId, heartbeatMs)),
      assigned: (partitions) => down(() => client.assigned(partitions)),
      grant: (lease) => down(() => client.grant(lease)),
      read: (lease) => {
        const nextOffset = lease.offset < lease.singlyUntil ? lease.offset + 1 : recordsPerPartition
        this.member.partitions.delivered(lease.id, nextOffset)
        down(() => client.read(lease))
      },
      interrupt: (leaseId) => down(() => client.revoke(leaseId)),
      revoke: (leaseId) => down(() => client.revoke(leaseId)),
      stopped: ({ reason }) => {
        throw new Error(`a partition has stopped: ${reason}`)
      },
      warn: () => undefined,
      end: (error) => {
        this.isOver = true
        down(() => client.ended(error))
      },
    }
    this.world = world
    this.host = host
    this.member = new HostedMember(host, options)
    const tick = () => {
      this.member.tick()
      later(100, tick)
    }
    later(random.below(10), tick)
  }

  send(act: (member: HostedMember) => void): void {
    this.carry('up', () => this.isOver || act(this.member))
  }

  /** The broker notices that the call has broken, after all that the client has sent. */
  break(): void {
    this.send((member) => {
      for (const request of member.lastCommits()) this.host.ask('AdvanceOffsets', request, () => undefined)
      this.isOver = true
    })
  }

  /** Delays everything that the client sends from now on. */
  stall(durationMs: number): void {
    this.arrivalMs.up = this.world.timeline.nowMs + durationMs
  }

  private carry(direction: 'up' | 'down', act: () => void): void {
    const { timeline, random } = this.world
    this.arrivalMs[direction] = Math.max(this.arrivalMs[direction], timeline.nowMs + random.below(10))
    timeline.after(this.arrivalMs[direction] - timeline.nowMs, act)
  }
}
