/**
 * One copy of a replica set: a group of partitions whose changes one raft group puts in order.
 * Runs on: shard worker. Touches: its raft node, its log, its partitions.
 *
 *   beforeWrite: propose -> step messages -> tick -> send entries -> apply what is agreed -> fill the open commit
 *   the shard writes its journal, once for all sets
 *   afterWrite:  send the answers that vouch for the disk -> apply what is agreed
 */
import { brokerOfCopy, type SetImage } from '../placement/cluster-image.js'
import type { CopyReport } from '../reports/shard-report.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { MessageType } from '../metadata/raft/raft-types.js'
import { FollowerCatchUp } from './follower-catch-up.js'
import { InSyncLease } from './in-sync-lease.js'
import { LeaderDuties } from './leader-duties.js'
import { Leadership } from './leadership.js'
import type {
  PartitionBounds,
  PeerContent,
  PeerMessage,
  PullAnswer,
  PullRequest,
  RaftEnvelope,
  FollowerStatus,
} from './peer-message.js'
import type { RaftRound } from './raft-round.js'
import type { PlacedEntry, SetLog } from './set-log.js'
import { heartbeatTicks, SetNode, type SetNodeOptions, tickMs } from './set-node.js'
import { type QuietCopy, SetQuiescence } from './set-quiescence.js'
import { SetTicker } from './set-ticker.js'

/** What a set needs of its partitions. */
export interface ReplicatedPartitions {
  /** The sum of their high watermarks. */
  readonly records: number
  /** False while the body is newer than this broker's metadata. */
  canApply(body: Uint8Array): boolean
  apply(entry: PlacedEntry): void
  /** Makes the partitions accept writes and add them to the leadership's next entry. */
  lead(leadership: Leadership): void
  /** Makes the partitions refuse writes and roll back to what is agreed. */
  takeBack(): void
  pullRequest(): PullRequest
  /** A request that any copy answers with log starts only. */
  logStartsRequest(): PullRequest
  /** Returns false unless the answer is to such a request. */
  takeLogStarts(answer: PullAnswer): boolean
  isAt(bounds: PartitionBounds): boolean
  /** Returns undefined if a segment is damaged. */
  answerPull(request: PullRequest, appliedIndex: number): PullAnswer | undefined
}

/** What a set needs to know of its shard. */
export interface ReplicaSetHost {
  readonly placementVersion: number
  /** False if the broker is about to stop, or its disk is nearly full. */
  readonly mayLead: boolean
  /** False if the disk is too full even for records that other brokers have accepted. */
  readonly mayStore: boolean
  readonly budget: { mayPull(nowMs: number): boolean; pulled(sizeBytes: number, nowMs: number): void }
}

export interface ReplicaSetOptions extends SetNodeOptions {
  readonly partitions: ReplicatedPartitions
  readonly host: ReplicaSetHost
}

/** The preferred leader claims the lead once it has been in sync for this long. */
const claimAfterMs = 5000
/** A copy that is waiting for its journal or its metadata keeps sending heartbeats for this long. */
const keepAliveMs = 1000
/** An entry of this size has no room for a batch, whose header alone takes 61 bytes. */
const recordlessBytes = 60
/** A copy that can't store entries asks for its leader's log starts about once a second. */
const logStartTicks = 25

export class ReplicaSet {
  readonly log: SetLog
  plan: SetImage
  /** Incremented when the copy's leader changes, or when the copy gets in sync. */
  changeCount = 0
  private caughtUpBytes = 0
  private readonly options: ReplicaSetOptions
  private readonly partitions: ReplicatedPartitions
  private readonly node: SetNode
  private readonly inbox: PeerMessage[] = []
  private inboxBytes = 0
  private round: RaftRound | undefined
  /** Set once this copy has applied an entry of its own term, and so knows everything that was agreed before. */
  private leadership: Leadership | undefined
  private duties: LeaderDuties | undefined
  private catchUp: FollowerCatchUp | undefined
  /** The pulled changes that are in the open commit. */
  private pulled: PlacedEntry | undefined
  private readonly ticker = new SetTicker()
  private readonly inSync = new InSyncLease()
  private readonly quiet: SetQuiescence
  private tickCount = 0
  private nextKeepAliveMs = 0
  private downBroker = -1
  private elections = 0

  constructor(options: ReplicaSetOptions) {
    this.options = options
    this.log = options.log
    this.partitions = options.partitions
    this.plan = options.plan
    this.node = new SetNode(options)
    const copy: QuietCopy = {
      node: this.node,
      ticker: this.ticker,
      inSync: this.inSync,
      duties: () => this.duties,
      isCatchingUp: () => this.catchUp !== undefined,
      wish: (nowMs) => this.wish(nowMs),
      standing: (nowMs) => this.standing(nowMs),
    }
    this.quiet = new SetQuiescence(copy, options)
  }

  follow(plan: SetImage): void {
    this.plan = plan
    this.quiet.planChanged()
  }

  /** 0 if this copy isn't the leader. */
  get leadingTerm(): number {
    return this.node.leadingTerm
  }

  /** An unfinished round doesn't count as work: it waits for the settler or for metadata, and both wake the shard. */
  get hasWork(): boolean {
    if (this.round !== undefined) return false
    if (this.node.mayHaveReady || this.inbox.length > 0 || this.quiet.hasNewPlan) return true
    return this.proposalDueMs === 0
  }

  private get proposalDueMs(): number {
    const isWaiting = this.leadership?.hasProposal === true && !this.duties!.isHandingOver && this.round === undefined
    return isWaiting ? this.leadership!.collectsUntilMs : Number.POSITIVE_INFINITY
  }

  /** A quiet copy needs no ticks. */
  get isQuiet(): boolean {
    return this.ticker.quiescence.isQuiet && this.round === undefined
  }

  /** The next deadline other than a tick. */
  get nextDeadlineMs(): number {
    return this.isQuiet ? this.ticker.dueMs : Math.min(this.node.outbox.dueMs, this.proposalDueMs)
  }

  /** Whether the copy still needs the bytes of messages that it has received. */
  get keepsMessages(): boolean {
    return this.round !== undefined || this.inbox.length > 0 || this.catchUp?.pulling.hasAnswer === true
  }

  /** Queues the message for the next turn. Drops it if too much is queued already, since the sender will retry. */
  receive(message: PeerMessage): void {
    if (message.to !== this.log.raftId || !this.plan.members.some(({ raftId }) => raftId === message.from)) return
    if (this.inboxBytes > 2 * this.options.limits.entryBytes) return
    this.inbox.push(message)
    this.inboxBytes += weightOf(message.content)
  }

  brokerDown(brokerId: number): void {
    this.duties?.followers.brokerDown(brokerId)
    this.brokerSilent(brokerId, tickMs)
    if (brokerId !== this.leadingBroker) return
    this.downBroker = brokerId
    this.ticker.dueMs = 0
  }

  /** Call this when the broker, or one of its shards, has shown no sign of life. */
  brokerSilent(brokerId: number, silentMs: number): void {
    this.quiet.brokerSilent(brokerId, silentMs)
  }

  beforeWrite(nowMs: number): void {
    if (this.round !== undefined) this.keepAlive(nowMs)
    this.round ??= this.beginRound(nowMs)
    const { round, log, node } = this
    // Entries leave before the leader's own write, so that it overlaps with those of its followers.
    node.outbox.sendDue(node.members.voters, this.leadership?.overdueMs ?? 0, nowMs)
    if (round === undefined) return
    this.apply(round, nowMs)
    if (this.nextAgreed(round) !== undefined) log.carry()
    round.place()
  }

  afterWrite(nowMs: number): void {
    if (this.pulled !== undefined) this.applyPulled(this.pulled, nowMs)
    const { round, node } = this
    if (round === undefined) return
    if (round.isPlaced) {
      for (const message of round.takeAnswers()) node.send(message)
      this.leadership?.written()
    }
    this.apply(round, nowMs)
    if (!round.isPlaced || this.log.appliedIndex < round.agreedIndex) return
    this.round = undefined
    node.endRound()
  }

  /** Fails waiting requests with this code from the error table. Only the log is used afterwards. */
  close(code: number): void {
    // A heartbeat without an offer restarts the followers' timers.
    if (this.leadership !== undefined && this.ticker.quiescence.isOffered) this.node.repeatHeartbeats()
    this.resign(code)
    this.node.close()
    this.changeCount++
  }

  private get leadingBroker(): number {
    return this.node.leader === 0 ? -1 : brokerOfCopy(this.node.leader)
  }

  report(nowMs: number): CopyReport {
    const { node, elections, leadingBroker: leader } = this
    const { raftId, lastIndex, lastTerm } = this.log
    const { records } = this.partitions
    const lead = this.duties?.report(records, nowMs)
    const isInSync =
      lead !== undefined || (leader >= 0 && this.inSync.holds(nowMs) && node.members.voters.includes(raftId))
    return {
      setId: this.plan.setId,
      raftId,
      term: node.term,
      leader,
      lastIndex,
      lastTerm,
      records,
      isInSync,
      elections,
      lead,
    }
  }

  /** Returns the bytes that raft has delivered since the last call while this copy wasn't in sync. */
  takeCaughtUpBytes(): number {
    const { caughtUpBytes } = this
    this.caughtUpBytes = 0
    return caughtUpBytes
  }

  // ---- raft

  private beginRound(nowMs: number): RaftRound | undefined {
    const { node, log, leadership } = this
    this.quiet.review(this.downBroker >= 0, nowMs)
    const isTickDue = nowMs >= this.ticker.dueMs
    if (isTickDue) node.compact(log.forgetOverwritten())
    const { leader, heartbeatCount } = node
    this.propose(isTickDue, nowMs)
    for (const message of this.inbox.splice(0)) this.take(message, nowMs)
    this.inboxBytes = 0
    if (nowMs >= this.ticker.dueMs) for (let left = this.ticker.take(nowMs); left > 0; left--) this.tick(nowMs)
    const round = node.beginRound(nowMs)
    if (node.leader !== leader) this.changeCount++
    if (node.leader !== leader || round?.changesLog === true) this.quiet.wake(0, nowMs)
    if (node.leadingTerm !== leadership?.term) this.resign(errorTable.NOT_LEADER_OR_FOLLOWER.code)
    if (node.heartbeatCount !== heartbeatCount || (isTickDue && this.plan.members.length === 1)) this.quiet.offer(nowMs)
    // Pulled changes fit the partitions as they are now, so no entry may be applied in the same turn.
    if (round?.changesLog !== true) this.pull(nowMs)
    return round
  }

  private propose(isTickDue: boolean, nowMs: number): void {
    const { node, leadership, duties } = this
    if (leadership === undefined || duties === undefined) return
    if (isTickDue) duties.considerHandover(this.wish(nowMs), nowMs)
    duties.continueHandover(nowMs)
    if (duties.isHandingOver) return
    const index = this.log.lastIndex + 1
    const { placementVersion } = this.options.host
    // The open entry comes first, because a copy that applies a placement version must have all that was accepted
    // before it.
    const isDue = isTickDue || this.inbox.length > 0 || nowMs >= leadership.collectsUntilMs
    const count = isDue && leadership.hasProposal ? 1 : 0
    if (count > 0) {
      node.propose(index, leadership.propose(index, nowMs))
      node.outbox.proposed(nowMs)
    }
    const change = isTickDue ? duties.takeMemberChange(index + count, this.plan, placementVersion, nowMs) : undefined
    if (change !== undefined) node.proposeMembers(index + count, change)
  }

  private tick(nowMs: number): void {
    const { node } = this
    if (this.downBroker >= 0 && this.downBroker === this.leadingBroker) node.replaceLeader()
    this.downBroker = -1
    node.tick()
    const isFollowing = node.leader !== 0 && node.leader !== this.log.raftId
    if (++this.tickCount % heartbeatTicks === 0 && isFollowing) this.options.send(node.leader, this.standing(nowMs))
    // The entries that delete records are behind those that it has no room for.
    const isStuck = isFollowing && !this.options.host.mayStore && !this.inSync.holds(nowMs)
    if (isStuck && this.tickCount % logStartTicks === 0)
      this.options.send(node.leader, this.partitions.logStartsRequest())
  }

  private keepAlive(nowMs: number): void {
    const { dueMs } = this.ticker
    if (nowMs < dueMs || nowMs < this.nextKeepAliveMs || nowMs > dueMs + keepAliveMs) return
    this.nextKeepAliveMs = nowMs + heartbeatTicks * tickMs
    this.node.repeatHeartbeats()
  }

  private standing(nowMs: number): FollowerStatus {
    const { appliedIndex } = this.log
    return { kind: 'standing', appliedIndex, records: this.partitions.records, wish: this.wish(nowMs) }
  }

  private wish(nowMs: number): FollowerStatus['wish'] {
    const { plan, log } = this
    const isLeaving = plan.members.some(({ raftId, state }) => raftId === log.raftId && state === 'leaving')
    if (isLeaving || !this.options.host.mayLead) return 'declines'
    const isSteady = this.inSync.hasHeldFor(claimAfterMs, nowMs)
    const isPreferred = plan.preferredLeader === brokerOfCopy(log.raftId)
    return isPreferred && (isSteady || this.leadership !== undefined) ? 'claims' : 'accepts'
  }

  private take({ from, content }: PeerMessage, nowMs: number): void {
    const { send } = this.options
    switch (content.kind) {
      case 'raft':
        return this.step(from, content, nowMs)
      case 'pulled':
        if (!this.partitions.takeLogStarts(content)) this.catchUp?.pulling.receive(content)
        return
      case 'pull': {
        const answer = this.partitions.answerPull(content, this.log.appliedIndex)
        if (answer !== undefined) send(from, answer)
        return
      }
      case 'quiesce':
        return this.quiet.receive(from, content, nowMs)
      case 'standing':
        if (this.duties !== undefined && this.ticker.quiescence.isQuiet) this.quiet.wake(heartbeatTicks, nowMs)
        this.duties?.followers.note(from, content, this.standing(nowMs), nowMs)
        if (this.duties?.followers.isInSync(from, nowMs) === true) send(from, { kind: 'inSync' })
        return
      case 'expired':
        // The shard handles these itself.
        return
      case 'inSync':
        if (!this.inSync.holds(nowMs)) this.changeCount++
        this.inSync.renew(nowMs)
    }
  }

  private step(from: number, parcel: RaftEnvelope, nowMs: number): void {
    // Accept entries without records, such as a new leader's first ones. Otherwise a cluster with full disks would have
    // no leaders.
    if (!this.options.host.mayStore && parcel.bodies.some(({ length }) => length > recordlessBytes)) return
    const facts = this.node.unpack(parcel)
    if (facts === undefined) return
    if (facts.type === MessageType.appendReply && !facts.isRejection && facts.term === this.leadingTerm) {
      this.node.outbox.written(from, facts.index)
    }
    // A follower that woke up for another's vote request would lose track of how long its leader has been silent.
    if (from === this.node.leader) this.quiet.wake(0, nowMs)
    else if (this.isQuiet && this.duties !== undefined && facts.type !== MessageType.heartbeatReply) {
      this.quiet.wake(heartbeatTicks, nowMs)
    }
    if (!this.inSync.holds(nowMs)) for (const body of parcel.bodies) this.caughtUpBytes += body.length
    const isBehind = facts.type === MessageType.snapshot && facts.snapshotIndex > this.log.appliedIndex
    if (!isBehind) return this.node.step(parcel.bytes)
    const snapshot = { from, index: facts.snapshotIndex, message: parcel.bytes.slice() }
    if (this.catchUp === undefined) this.catchUp = new FollowerCatchUp(snapshot, nowMs)
    else this.catchUp.offer(snapshot, nowMs)
  }

  // ---- applying

  private nextAgreed(round: RaftRound): PlacedEntry | undefined {
    const entry = this.log.firstUnapplied
    if (entry === undefined || entry.index > round.agreedIndex) return undefined
    return this.partitions.canApply(entry.body) ? entry : undefined
  }

  private apply(round: RaftRound, nowMs: number): void {
    const { log } = this
    for (
      let entry = this.nextAgreed(round);
      entry !== undefined && log.isInPlace(entry);
      entry = this.nextAgreed(round)
    ) {
      this.partitions.apply(entry)
      log.advance()
      this.ticker.worked(nowMs)
      this.node.applied(entry)
      if (this.leadership !== undefined) this.leadership.applied(entry.index, nowMs)
      else if (entry.term === this.leadingTerm) this.lead()
    }
  }

  private lead(): void {
    this.leadership = new Leadership(this.leadingTerm, this.options.limits)
    this.duties = new LeaderDuties(this.node, this.log, this.partitions.records)
    this.partitions.lead(this.leadership)
    this.elections++
    this.changeCount++
  }

  private resign(code: number): void {
    const { leadership } = this
    if (leadership === undefined) return
    this.leadership = this.duties = undefined
    this.partitions.takeBack()
    leadership.end(code)
  }

  // ---- catching up

  private pull(nowMs: number): void {
    if (this.leadingTerm !== 0 || this.catchUp?.isAbandoned(nowMs) === true) this.catchUp = undefined
    if (this.catchUp === undefined) return
    const body = this.catchUp.pulling.answerIf((bounds) => this.partitions.isAt(bounds))?.body
    if (body === undefined) this.askForMore(this.catchUp, nowMs)
    else this.pulled = this.log.writePulled(body)
  }

  private applyPulled(pulled: PlacedEntry, nowMs: number): void {
    const catchUp = this.catchUp!
    this.pulled = undefined
    this.partitions.apply(pulled)
    this.options.host.budget.pulled(pulled.body.length, nowMs)
    catchUp.applied(nowMs)
    if (!catchUp.isComplete) return this.askForMore(catchUp, nowMs)
    this.catchUp = undefined
    this.node.step(catchUp.snapshot.message)
  }

  private askForMore({ pulling, snapshot }: FollowerCatchUp, nowMs: number): void {
    const { host, send } = this.options
    if (!host.budget.mayPull(nowMs)) return
    // Alternate between the leader and each of the others, which may be down.
    const others = this.plan.members.map(({ raftId }) => raftId).filter((id) => id !== this.log.raftId)
    const source = pulling.takeRequest(
      others.flatMap((id) => [snapshot.from, id]),
      nowMs,
    )
    if (source !== undefined) send(source, this.partitions.pullRequest())
  }
}

/** Roughly the memory that a message takes. */
function weightOf(content: PeerContent): number {
  const overheadBytes = 128
  if (content.kind === 'raft') return content.bodies.reduce((sum, { length }) => sum + length, overheadBytes)
  if (!('bounds' in content)) return overheadBytes
  return overheadBytes + 32 * content.bounds.length + (content.kind === 'pulled' ? content.body.length : 0)
}
