/**
 * The coordinator of consumer groups: turns requests into records, replies and events.
 * Runs on: shard workers, tests. Touches: nothing outside. common/machine.ts has the contract with its host.
 *
 * Requests are checked before they change anything, so one that throws a StreamBusError leaves no trace. Long work (new
 * targets of large groups, deletions) is done in pieces, and continues with each `tick`.
 *
 *   member-requests, offset-requests   what clients ask
 *   transaction-requests               offsets that are committed in transactions
 *   kafka/                             the same for Kafka clients, and their classic groups
 *   group-store                        the groups, and the log that rebuilds them
 *   epoch-membership                   who owns which partition
 *   target-assignment, assignors       who should
 *   ../share/                          work queues, which share the groups' names and log
 *   long-work, sweep                   what can be done between requests
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { Grant } from '../common/grant.js'
import { firstPage, partialListApi, partialListRequest } from '../common/group-page.js'
import { type GroupProgress, groupProgressApi, writeGroupProgress } from '../common/group-progress.js'
import { needsMessage } from '../common/holds.js'
import type { Effects, Machine, MachineReply, MachineRequest, TopicView, WalkedSlice } from '../common/machine.js'
import { partialDescriptionApi, partialDescriptionRequest } from '../common/partial-description.js'
import { encode } from '../common/shapes.js'
import { SharedBudget } from '../common/shared-budget.js'
import { isShareApi } from '../share/messages.js'
import { shareApisOutsidePrimary, ShareCoordinator } from '../share/share-coordinator.js'
import { roleText } from '#core/cluster/metadata/archive-commands.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { messageWithRemedy, StreamBusError } from '#core/base/errors/streambus-error.js'
import { type RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { transactionMessages } from '../transaction/messages.js'
import { Deadlines } from './deadlines.js'
import type { Group } from './group.js'
import { describeGroup, kindOf, membersOf, stateOf, type Viewer } from './group-description.js'
import { decodeRecord } from './group-records.js'
import { GroupStore } from './group-store.js'
import type { ClassicMembership } from './kafka/classic-membership.js'
import { answerKafkaRequest, KafkaRequests } from './kafka/kafka-requests.js'
import { LongWork, type Work } from './long-work.js'
import { type Member, never } from './member.js'
import { MemberRequests } from './member-requests.js'
import { AssignmentNotifier } from './assignment-notifier.js'
import { OffsetRequests } from './offset-requests.js'
import { Pace } from './pace.js'
import { PatternCache } from './pattern-cache.js'
import { PendingRecords } from './pending-records.js'
import { needsOf } from './reader-needs.js'
import { refusals } from './refusals.js'
import { sweep, sweepIntervalMs } from './expiry-sweep.js'
import { TransactionRequests } from './transaction-requests.js'

const { commitOffsets, dropOffsets, endOffsets, restoreOffsets } = transactionMessages
const stableOffsets = transactionMessages.fetchStableOffsets
/** The messages that a standby and a fenced cluster answer. */
const outsidePrimary: ReadonlySet<number> = new Set([
  codecs.Api.FetchOffsets,
  codecs.Api.DescribeGroup,
  codecs.Api.ListGroups,
  codecs.Api.LeaveGroup,
  partialDescriptionApi,
  partialListApi,
  groupProgressApi,
  needsMessage.api,
  dropOffsets.api,
  endOffsets.api,
  restoreOffsets.api,
  stableOffsets.api,
  ...shareApisOutsidePrimary,
])
const maxListedGroups = 1000
const nothing = new Uint8Array(0)
/** An empty array. */
const noProblems = new Uint8Array(4)

export class GroupCoordinator implements Machine {
  private readonly topics: TopicView
  private readonly retentionMs: number
  private readonly patterns: PatternCache
  private readonly journal = new PendingRecords()
  private readonly deadlines = new Deadlines<Member>()
  private readonly classicDeadlines = new Deadlines<ClassicMembership>()
  private readonly notifier = new AssignmentNotifier()
  private readonly clock = { nowMs: 0, steadyMs: 0 }
  private readonly store: GroupStore
  private readonly work: LongWork
  private readonly members: MemberRequests
  private readonly offsets: OffsetRequests
  private readonly kafka: KafkaRequests
  private readonly transactions: TransactionRequests
  private readonly queues: ShareCoordinator
  private readonly writer = new ByteWriter(4096)
  private readonly reader = new RecordReader()
  private replies: MachineReply[] = []
  private nextSweepMs = never
  private isQueuesTurn = false

  /** The budgets count approximate heap bytes, and are shared by all group coordinators on a shard. */
  constructor(
    topics: TopicView,
    budget: SharedBudget,
    config: Pick<BrokerConfig, 'offsetsRetentionMs' | 'kafkaInitialRebalanceDelayMs'>,
    largestBatchBytes = () => Number.POSITIVE_INFINITY,
    queueBudget = new SharedBudget(budget.size / 2),
  ) {
    const { journal, clock, notifier, deadlines } = this
    this.topics = topics
    this.retentionMs = config.offsetsRetentionMs
    this.patterns = new PatternCache(topics, clock)
    this.store = new GroupStore(topics, journal, budget, (id) => ({
      journal,
      patterns: this.patterns,
      clock,
      initialDelayMs: config.kafkaInitialRebalanceDelayMs,
      notify: (member) => notifier.markChanged(id, member),
      watch: (member) => deadlines.watch(member, id),
      watchClassic: (classic, atMs) => this.classicDeadlines.watch(classic, id, atMs),
    }))
    this.queues = new ShareCoordinator({
      topics,
      clock,
      budget: queueBudget,
      isConsumerGroup: (id) => this.store.get(id) !== undefined || this.store.pending.partitionsOf(id).length > 0,
      reply: (reply) => this.replies.push(reply),
    })
    this.store.isQueue = (id) => this.queues.has(id)
    this.work = new LongWork(this.store, journal, { topics, patterns: this.patterns }, clock)
    // Other steps share the batch.
    const maxClassicBytes = (): number => Math.min(fixedLimits.classicGroupBytes, Math.floor(largestBatchBytes() / 2))
    const maxStepBytes = (): number => Math.floor(Math.max(largestBatchBytes() * 0.75, largestBatchBytes() - 64 * 1024))
    const { patterns, store, work } = this
    const parts = { topics, patterns, store, work, notifier, clock, maxClassicBytes, maxStepBytes }
    this.members = new MemberRequests(parts)
    this.offsets = new OffsetRequests(parts, this.members)
    this.kafka = new KafkaRequests(parts, this.members, this.offsets)
    this.transactions = new TransactionRequests(parts, this.offsets, this.kafka)
  }

  // ---- the contract with the host

  step(request: MachineRequest, nowMs: number, steadyMs: number): void {
    this.setClock(nowMs, steadyMs)
    const { callId } = request
    try {
      const readable = request.readable.requireIn(this.topics)
      const body = this.answer(readable === request.readable ? request : { ...request, readable })
      if (body !== undefined) this.replies.push({ callId, code: 0, message: '', body })
    } catch (error) {
      // Any other error is a bug that may have left a change half done, so the host must not continue.
      if (!StreamBusError.is(error)) throw error
      // Front ends have already parsed the frame, so a malformed body can only come from some other program.
      const { code } = error.name === 'MALFORMED_FRAME' ? errorTable.INVALID_REQUEST : error
      const mayBeQueue = isShareApi(request.api) || request.api === codecs.Api.DeleteGroup
      this.replies.push({ callId, code, message: mayBeQueue ? messageWithRemedy(error) : error.message, body: nothing })
    }
  }

  tick(nowMs: number, steadyMs: number, trustedMs: number): void {
    this.setClock(nowMs, steadyMs)
    // Queues and groups take turns, because each may fill a batch.
    this.isQueuesTurn = this.queues.nextDeadlineMs <= steadyMs && (!this.isQueuesTurn || this.ownDeadlineMs > steadyMs)
    if (this.isQueuesTurn) return this.queues.tick()
    this.expireClassic(steadyMs)
    while (!this.work.hasWrittenMuch) {
      const due = this.deadlines.takeDue(steadyMs)
      if (due === undefined) break
      const { subject: member, groupId } = due
      // If the member is still alive, this notifies it that it was removed.
      this.notifier.markChanged(groupId, member)
      this.members.remove(this.store.get(groupId)!, member)
    }
    if (steadyMs >= this.nextSweepMs) {
      this.nextSweepMs = never
      this.work.doLater(this.sweep(trustedMs))
    }
    this.work.goOn()
  }

  /** Expires one group per call, because its record can be large. */
  private expireClassic(steadyMs: number): void {
    const classic = this.classicDeadlines.takeDue(steadyMs)?.subject
    if (classic === undefined) return
    classic.expire()
    this.kafka.classic.settle(classic)
    this.classicDeadlines.watch(classic, classic.groupId)
  }

  private *sweep(trustedMs: number): Work {
    yield* sweep(this.store, this.topics, { trustedMs, retentionMs: this.retentionMs })
    this.patterns.clear()
    this.planSweep()
  }

  private planSweep(): void {
    this.nextSweepMs = this.clock.steadyMs + Math.min(sweepIntervalMs, this.retentionMs / 2)
  }

  get nextDeadlineMs(): number {
    return Math.min(this.ownDeadlineMs, this.queues.nextDeadlineMs)
  }

  private get ownDeadlineMs(): number {
    if (this.work.isWaiting) return this.clock.steadyMs
    return Math.min(this.deadlines.nextMs, this.classicDeadlines.nextMs, this.nextSweepMs)
  }

  apply(batch: RecordBatchView): void {
    if (batch.isControl) return
    const reader = this.reader.over(batch)
    while (reader.next()) {
      const { key, value } = reader
      if (key === null || this.queues.load(key, value) || this.store.pending.load(key, value)) continue
      this.store.load(decodeRecord(key, value))
    }
  }

  finishLoading(nowMs: number, steadyMs: number): void {
    this.setClock(nowMs, steadyMs)
    this.store.finishLoading()
    this.queues.finishLoading()
    for (const group of this.store.all()) this.work.assign(group, false)
    this.planSweep()
  }

  topicsChanged(nowMs: number, steadyMs: number): void {
    this.setClock(nowMs, steadyMs)
    this.queues.topicsChanged()
    for (const group of this.store.all()) {
      group.membership.markStale()
      this.work.assign(group, false)
    }
  }

  takeEffects(): Effects {
    const ofQueues = this.queues.finishCall()
    const { replies } = this
    this.replies = []
    const effects = { records: this.journal.take(), replies, events: this.notifier.take() }
    if (ofQueues === undefined) return effects
    return { ...effects, records: [...effects.records, ...ofQueues.records], notes: ofQueues.notes }
  }

  close(): void {
    this.store.close()
    this.queues.close()
  }

  walk(cursor: unknown, budgetBytes: number): WalkedSlice {
    const unstored = this.queues.takeRecords()
    const slice = this.store.walk(cursor, budgetBytes, () => this.queues.liveRecords())
    return { records: [...unstored, ...slice.records], cursor: slice.cursor }
  }

  dump(): string {
    return [this.store.dump(), ...this.queues.dump().sort()].join('\n')
  }

  private setClock(nowMs: number, steadyMs: number): void {
    this.clock.nowMs = nowMs
    this.clock.steadyMs = steadyMs
  }

  // ---- requests

  /** Returns the encoded response, or undefined if it is sent later. */
  private answer(request: MachineRequest): Uint8Array | undefined {
    const { members, offsets, transactions } = this
    const body = new ByteReader(request.body)
    const region = regionOf(this.topics)
    if (region.role !== 'primary' && !outsidePrimary.has(request.api)) {
      throw new StreamBusError('NOT_PRIMARY', `this cluster is ${roleText(region)}; groups run in the primary region`)
    }
    if (request.api === needsMessage.api) return void this.work.doSerially(this.replyWithNeeds(request.callId))
    if (isShareApi(request.api)) return this.queues.answer(request)
    switch (request.api) {
      case restoreOffsets.api:
        return encode(restoreOffsets.response, {
          problems: offsets.restore(request, restoreOffsets.request.read(body)),
        })
      case dropOffsets.api:
        return this.drop(request.callId, dropOffsets.request.read(body))
      case codecs.Api.AdvanceOffsets:
      case codecs.Api.CommitOffsets: {
        const problems = offsets.commit(request, codecs.readCommitOffsetsRequest(body))
        return problems.length === 0 ? noProblems : this.encoded(codecs.writeCommitOffsetsResponse, { problems })
      }
      case codecs.Api.RewindOffsets: {
        const rewind = codecs.readRewindOffsetsRequest(body)
        return this.encoded(codecs.writeRewindOffsetsResponse, offsets.rewind(request, rewind))
      }
      case codecs.Api.GroupHeartbeat: {
        const heartbeat = codecs.readGroupHeartbeatRequest(body)
        return this.encoded(codecs.writeGroupHeartbeatResponse, members.heartbeat(request, heartbeat))
      }
      case codecs.Api.SyncGroup:
        return this.encoded(codecs.writeSyncGroupResponse, members.sync(request, codecs.readSyncGroupRequest(body)))
      case codecs.Api.JoinGroup:
        return this.encoded(codecs.writeJoinGroupResponse, members.join(request, codecs.readJoinGroupRequest(body)))
      case codecs.Api.LeaveGroup:
        members.leave(request, codecs.readLeaveGroupRequest(body))
        return nothing
      case codecs.Api.FetchOffsets: {
        const found = offsets.fetch(codecs.readFetchOffsetsRequest(body))
        return this.encoded(codecs.writeFetchOffsetsResponse, { offsets: found })
      }
      case codecs.Api.DeleteOffsets: {
        const asked = codecs.readDeleteOffsetsRequest(body)
        const problems = offsets.delete(asked)
        this.store.deleteIfVoid(this.store.named(asked.group))
        return this.encoded(codecs.writeDeleteOffsetsResponse, { problems })
      }
      case codecs.Api.DescribeGroup: {
        const group = this.store.named(codecs.readDescribeGroupRequest(body).group)
        this.work.doSerially(this.describeAndReply(group, request.callId))
        return undefined
      }
      case partialDescriptionApi: {
        const { group, visible } = partialDescriptionRequest.read(body)
        const viewer = { principal: request.principal, visible: visible.requireIn(this.topics) }
        this.work.doSerially(this.describeAndReply(this.store.named(group), request.callId, viewer))
        return undefined
      }
      case groupProgressApi:
        return this.encoded(writeGroupProgress, this.progress(codecs.readDescribeGroupRequest(body).group))
      case codecs.Api.ListGroups:
        return this.encoded(codecs.writeListGroupsResponse, this.list(codecs.readListGroupsRequest(body)))
      case partialListApi: {
        const asked = partialListRequest.read(body)
        return this.encoded(codecs.writeListGroupsResponse, this.list(asked, asked.visible.requireIn(this.topics)))
      }
      case codecs.Api.DeleteGroup:
        return this.delete(request.callId, codecs.readDeleteGroupRequest(body).group)
      case commitOffsets.api:
        return encode(commitOffsets.response, transactions.commitOffsets(commitOffsets.request.read(body), request))
      case endOffsets.api:
        return encode(endOffsets.response, transactions.endOffsets(endOffsets.request.read(body)))
      case stableOffsets.api:
        return encode(stableOffsets.response, transactions.fetchStableOffsets(stableOffsets.request.read(body)))
      default:
        answerKafkaRequest(this.kafka, request, this.writer.reset())
        return this.writer.copy()
    }
  }

  private encoded<Response>(write: (writer: ByteWriter, response: Response) => void, response: Response): Uint8Array {
    write(this.writer.reset(), response)
    return this.writer.copy()
  }

  private list({ prefix, after, limit }: codecs.ListGroupsRequest, visible = Grant.all): codecs.ListGroupsResponse {
    const most = limit === 0 ? maxListedGroups : Math.min(limit, maxListedGroups)
    const groups = this.store.namesAfter(after, prefix, most + 2, visible).map((name) => {
      const group = this.store.get(name)!
      return { group: name, state: stateOf(group), members: group.memberCount, kind: kindOf(group) }
    })
    const all = [...groups, ...this.queues.infos(prefix, after, most + 2, visible)]
    return firstPage(
      all.sort((one, other) => (one.group < other.group ? -1 : 1)),
      most,
    )
  }

  private progress(id: string): GroupProgress {
    const readers = Array.from(membersOf(this.store.named(id), this.topics)).filter(({ assigned }) => assigned.size > 0)
    const members = readers.map(({ id: memberId, assigned: set }) => {
      const assigned: GroupProgress['members'][number]['assigned'][number][] = []
      set.forEach((topicId, partition) => assigned.push({ topicId, partition }))
      return { memberId, assigned }
    })
    return { offsets: this.offsets.fetch({ group: id, topicIds: [] }), members }
  }

  private *describeAndReply(group: Group, callId: number, viewer?: Viewer): Work {
    const json = yield* describeGroup(group, this.topics, this.clock.steadyMs, new Pace(), viewer)
    const body = this.encoded(codecs.writeDescribeGroupResponse, { json })
    this.replies.push({ callId, code: 0, message: '', body })
  }

  private *replyWithNeeds(callId: number): Work {
    const needs = yield* needsOf(this.topics, this.store.all(), this.queues.all())
    this.replies.push({ callId, code: 0, message: '', body: encode(needsMessage.response, needs) })
  }

  private delete(callId: number, id: string): Uint8Array | undefined {
    if (this.queues.has(id)) {
      this.queues.delete(id)
      return nothing
    }
    const group = this.store.named(id)
    const count = group.presentCount
    if (count > 0) throw refusals.groupInUse(id, count)
    group.isDeleting = true
    this.work.doSoon(this.deleteAndReply(group, callId))
    return undefined
  }

  /** In a primary, the request is a late one of a replaced archivist, and clients may have committed since. */
  private drop(callId: number, asked: codecs.DeleteOffsetsRequest): Uint8Array | undefined {
    const group = this.store.get(asked.group)
    if (group === undefined || regionOf(this.topics).role === 'primary') return nothing
    if (group.isDeleting) throw refusals.beingDeleted(group.id)
    this.offsets.drop(group, asked.partitions)
    if (this.offsets.fetch({ group: group.id, topicIds: [] }).length > 0) return nothing
    group.isDeleting = true
    this.work.doSoon(this.deleteAndReply(group, callId))
    return undefined
  }

  private *deleteAndReply(group: Group, callId: number): Work {
    yield* this.store.delete(group)
    this.replies.push({ callId, code: 0, message: '', body: nothing })
  }
}
