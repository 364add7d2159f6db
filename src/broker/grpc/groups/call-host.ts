/**
 * Connects a hosted member with its Consume call: the client's messages, the coordinator, and the leases' records.
 * Runs on: main. Touches: the call.
 */
import type { MessageInitShape } from '@bufbuild/protobuf'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { invalid } from '#core/frontend/validation/problem.js'
import { run } from '#core/frontend/http/run-operation.js'
import * as groups from '#core/frontend/operations/groups.js'
import { commitInTransaction } from '#core/frontend/operations/transactions.js'
import { addressText } from '#core/frontend/workers/advertised.js'
import { codecs, type GroupPartition } from '#core/wire/protocol/codecs.generated.js'
import { maxReasonLength } from '#src/client/processing/dead-letters.js'
import { stoppedError } from '#src/client/processing/stopped-error.js'
import {
  type ConsumeRequest,
  type ConsumeRequest_Enlist,
  type ConsumeRequest_Join,
  ConsumeResponseSchema,
} from '../generated/streambus.generated.js'
import type { GrpcCall } from '../grpc-call.js'
import { askGroup } from '../method.js'
import { identityOf } from '../methods/transactions.js'
import { Deliveries } from '../records/deliveries.js'
import { asAborted, asTemporary } from '../status.js'
import type { DeadLetters } from './dead-letters.js'
import { HostedMember } from './hosted-member.js'
import { LeaseFeed, type LeaseOwner } from './lease-feed.js'
import type {
  Done,
  Failure,
  Lease,
  MemberApi,
  MemberHost,
  MemberOptions,
  RequestOf,
  ResponseOf,
} from './member-host.js'
import { StartFinder } from './start-finder.js'

type Response = NonNullable<MessageInitShape<typeof ConsumeResponseSchema>['kind']>

const defaultBufferBytes = 8 << 20
const askers: { [Name in MemberApi]: (call: GrpcCall, request: RequestOf<Name>) => Promise<ResponseOf<Name>> } = {
  JoinGroup: (call, request) => askGroup(call, groups.joinGroup, codecs.JoinGroup, request),
  SyncGroup: (call, request) => askGroup(call, groups.syncGroup, codecs.SyncGroup, request),
  GroupHeartbeat: (call, request) => askGroup(call, groups.groupHeartbeat, codecs.GroupHeartbeat, request),
  AdvanceOffsets: (call, request) => askGroup(call, groups.advanceOffsets, codecs.AdvanceOffsets, request),
  CommitOffsets: (call, request) => askGroup(call, groups.commitOffsets, codecs.CommitOffsets, request),
  LeaveGroup: (call, request) => askGroup(call, groups.leaveGroup, codecs.LeaveGroup, request),
}

export class CallHost implements MemberHost, LeaseOwner {
  readonly call: GrpcCall
  readonly deliveries: Deliveries
  readonly member: HostedMember
  readonly storeLetter: MemberHost['storeLetter']
  readonly random = Math.random
  private readonly join: ConsumeRequest_Join
  private readonly letters: DeadLetters | undefined
  private readonly feeds = new Map<number, LeaseFeed>()
  private readonly starts: StartFinder
  private isEnlisting = false

  constructor(call: GrpcCall, join: ConsumeRequest_Join, options: MemberOptions, letters: DeadLetters | undefined) {
    this.call = call
    this.join = join
    this.letters = letters
    this.starts = new StartFinder(call, join.group)
    this.deliveries = new Deliveries(call)
    this.storeLetter = letters && ((failure, done) => this.settle(this.storeAndWarn(letters, failure), done))
    this.member = new HostedMember(this, options)
  }

  // ---- from the client

  receive({ kind }: ConsumeRequest): void {
    const { partitions } = this.member
    if (kind.case === undefined) return
    if (kind.case === 'join') throw invalid('`join` came twice; use a call of its own for each member')
    if (kind.case === 'heartbeat') {
      this.send({ case: undefined })
      return this.member.heartbeat(Math.min(kind.value.busyMs, 2 ** 31 - 1))
    }
    const lease = Number(kind.value.lease)
    const nextOffset = this.delivered(lease, kind.case === 'nack' ? kind.value.offset + 1n : kind.value.nextOffset)
    if (kind.case === 'enlist') return this.enlist(kind.value, nextOffset)
    if (kind.case === 'ack') {
      partitions.ack(lease, nextOffset)
      return this.feeds.get(lease)?.acknowledge(nextOffset)
    }
    this.feeds.get(lease)?.stop()
    this.feeds.delete(lease)
    if (kind.case === 'release') partitions.release(lease, nextOffset)
    else partitions.nack(lease, nextOffset - 1, kind.value.reason.slice(0, maxReasonLength), kind.value.permanent)
  }

  close(): void {
    for (const feed of this.feeds.values()) feed.stop()
    this.member.close()
  }

  /** Call it when the call has closed. If the client broke it, the program may have crashed. */
  closed(): void {
    const { call } = this
    if (!call.exchange.isBroken) return
    for (const request of this.member.lastCommits()) {
      // `run` would refuse a closed call. If a commit fails, the crash merely goes uncounted.
      const commit = async () =>
        groups.advanceOffsets.run(call.services, call, groups.received(codecs.AdvanceOffsets.request, request))
      commit().catch(() => undefined)
    }
    call.services.context.router.flushShardsSoon()
  }

  /** Returns -1 for a lease that has ended or has no records. An offset that wasn't delivered would skip records. */
  private delivered(lease: number, nextOffset: bigint): number {
    const feed = this.feeds.get(lease)
    if (feed === undefined) return -1
    if (nextOffset <= feed.nextOffset) return Number(nextOffset)
    throw invalid(
      `the request covers the offsets below ${nextOffset}, but lease ${lease} has reached ${feed.nextOffset}`,
    )
  }

  private enlist({ producer, lease }: ConsumeRequest_Enlist, offset: number): void {
    if (this.isEnlisting) throw invalid('`enlist` came before the last one was answered')
    this.isEnlisting = true
    this.settle(this.commitInTransaction(producer, Number(lease), offset), (error) => {
      this.isEnlisting = false
      // Such a failure is not the record's fault, so it must not count as an attempt.
      if (error?.retriable) this.end(error)
      else this.send({ case: 'enlisted', value: error ? { problem: problemOf(error) } : {} })
    })
  }

  private async commitInTransaction(producer: string, lease: number, offset: number): Promise<undefined> {
    const { call, member } = this
    const held = member.partitions.leased(lease)
    if (held === undefined) throw new StreamBusError('STALE_MEMBER_EPOCH', `lease ${lease} has ended`)
    const { producerId, producerEpoch } = identityOf(call, producer)
    const identity = { group: this.join.group, memberId: member.memberId, memberEpoch: held.sinceEpoch }
    const offsets = [{ topicId: held.topicId, partition: held.partition, offset, leaderEpoch: -1, metadata: '' }]
    try {
      const [problem] = (await run(call, commitInTransaction, { producerId, producerEpoch, ...identity, offsets }))
        .problems
      if (problem !== undefined) throw StreamBusError.fromCode(problem.code, problem.message)
    } catch (error) {
      const { name, message } = StreamBusError.from(error)
      const hasLostIt = ['STALE_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID', 'FENCED_MEMBER_EPOCH'].includes(name)
      throw hasLostIt ? new StreamBusError(name, message, { retriable: true }) : asAborted(error)
    }
  }

  // ---- for the member

  nowMs(): number {
    return this.call.services.context.loop.nowMs()
  }

  ask<Name extends MemberApi>(name: Name, request: RequestOf<Name>, done: Done<ResponseOf<Name>>): void {
    this.settle(askers[name](this.call, request), done)
  }

  knows(place: GroupPartition): boolean {
    return this.topicOf(place)?.partitions[place.partition] !== undefined
  }

  findStart(place: GroupPartition, done: Done<number>): void {
    const topic = this.topicOf(place)!
    const from = (topic.name !== this.letters?.topic && this.join.from) || 'earliest'
    this.settle(this.starts.find(topic, place.partition, from), done)
  }

  joined(memberId: string, heartbeatMs: number): void {
    this.send({ case: 'joined', value: { memberId, heartbeatMs } })
  }

  assigned(partitions: readonly GroupPartition[]): void {
    this.send({ case: 'assignment', value: { partitions: [...partitions] } })
  }

  grant(lease: Lease): void {
    const topic = this.topicOf(lease)?.name ?? ''
    this.send({ case: 'lease', value: { ...lease, topic, id: BigInt(lease.id), offset: BigInt(lease.offset) } })
  }

  read(lease: Lease): void {
    const { letters } = this
    const topic = this.topicOf(lease)!
    const choice =
      topic.name === letters?.topic
        ? { filter: '', select: letters.sentBack.bind(letters) }
        : { filter: this.join.filter }
    const feed = new LeaseFeed(this, lease, { topic, ...choice })
    this.feeds.set(lease.id, feed)
    this.deliveries.requireSpace(this.feeds.size, 'Read fewer topics with each consumer')
    feed.resume()
  }

  revoke(leaseId: number): void {
    this.feeds.get(leaseId)?.stop()
    this.send({ case: 'revoke', value: { lease: BigInt(leaseId) } })
  }

  interrupt(leaseId: number): void {
    this.feeds.get(leaseId)?.stop()
    this.send({ case: 'revoke', value: { lease: BigInt(leaseId), keepsPartition: true } })
  }

  stopped(failure: Failure): void {
    const { cluster, config } = this.call.services.context
    const broker = cluster.image().brokers.find(({ brokerId }) => brokerId === config.brokerId) ?? config
    const server = `${config.tlsKeyFile === '' ? '' : 'wss://'}${addressText(broker)}`
    const at = { ...failure, topic: this.topicOf(failure)?.name ?? '', lastOffset: failure.offset }
    this.warn(stoppedError(at, failure.reason, failure.attempts, this.join.group, server))
  }

  warn(warning: StreamBusError): void {
    this.send({ case: 'warning', value: problemOf(warning) })
  }

  end(error?: StreamBusError): void {
    if (error === undefined) this.call.end()
    else this.call.fail(asTemporary(error))
  }

  // ---- for the feeds

  get shareBytes(): number {
    const bufferBytes = Math.min(
      this.join.bufferBytes || defaultBufferBytes,
      this.call.services.context.config.maxCreditBytes,
    )
    return Math.ceil(bufferBytes / Math.max(1, this.feeds.size))
  }

  rewind(leaseId: number, offset: number): void {
    this.member.partitions.rewind(leaseId, offset)
  }

  sent(leaseId: number, nextOffset: number, isSingle: boolean): void {
    // The records that were left out before a single one need no ack, and its failure must be noted at its own offset.
    if (isSingle) this.member.partitions.ack(leaseId, nextOffset - 1)
    this.member.partitions.delivered(leaseId, nextOffset)
  }

  private async storeAndWarn(letters: DeadLetters, failure: Failure): Promise<void> {
    const topic = this.topicOf(failure)!
    const isStored = await letters.store(topic, failure)
    const fate = isStored ? `went to ${letters.topic}` : 'was deleted before it could become a dead letter'
    const remedy = isStored ? `See \`streambus dead-letters list ${letters.topic}\`.` : "Raise the topic's retention."
    const what = `record ${failure.offset} of ${topic.name}-${failure.partition} ${fate}: ${failure.reason}`
    this.warn(new StreamBusError('PROCESSING_FAILED', what, { remedy }))
  }

  private topicOf({ topicId }: GroupPartition): TopicImage | undefined {
    return this.call.services.context.cluster.image().topicById(topicId)
  }

  private send(kind: Response): void {
    this.call.send(ConsumeResponseSchema, { kind })
  }

  private settle<Result>(work: Promise<Result>, done: Done<Result>): void {
    this.call.attempt(async () => {
      const outcome = await work.catch((error: unknown) => StreamBusError.from(error))
      if (!this.call.isClosed) done(outcome)
    })
  }
}

function problemOf({ name, message, remedy }: StreamBusError): { name: string; message: string; remedy: string } {
  return { name, message, remedy }
}
