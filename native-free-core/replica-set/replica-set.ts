/**
 * One copy of a replica set: a group of partitions whose changes one raft group puts in order.
 * Runs on: shard worker. Touches: its raft node, its log, its partitions.
 *
 *   beforeWrite: propose -> step messages -> tick -> send entries -> apply what is agreed -> fill the open commit
 *   the shard writes its journal, once for all sets
 *   afterWrite:  send the answers that vouch for the disk -> apply what is agreed
 */
import { errorTable } from '../errors/error-table.js'
import { MessageType } from '../metadata/raft/raft-types.js'
import { CatchUp } from './catch-up.js'
import { Leadership, type SetLimits } from './leadership.js'
import type { PartitionBounds, PeerContent, PeerMessage, PullAnswer, PullRequest, RaftParcel } from './peer-message.js'
import type { RaftRound } from './raft-round.js'
import type { PlacedEntry, SetLog } from './set-log.js'
import { SetNode, type SetNodeOptions, tickMs } from './set-node.js'

/** What a set needs of its partitions. */
export interface ReplicatedPartitions {
  /** False while the body names a partition that is newer than this broker's metadata. */
  canApply(body: Uint8Array): boolean
  apply(entry: PlacedEntry): void
  /** From now on they accept writes, and put them into the leadership's next entry. */
  lead(leadership: Leadership): void
  /** They refuse writes, and return to what is agreed. */
  takeBack(): void
  pullRequest(): PullRequest
  isAt(bounds: PartitionBounds): boolean
  answerPull(request: PullRequest, appliedIndex: number): PullAnswer
}

export interface ReplicaSetOptions extends SetNodeOptions {
  readonly log: SetLog
  readonly partitions: ReplicatedPartitions
  readonly limits: SetLimits
}

export class ReplicaSet {
  readonly log: SetLog
  private readonly options: ReplicaSetOptions
  private readonly partitions: ReplicatedPartitions
  private readonly node: SetNode
  private readonly inbox: PeerMessage[] = []
  private inboxBytes = 0
  private round: RaftRound | undefined
  /** From the moment that this copy has applied an entry of its own term: it knows all that was agreed before. */
  private leadership: Leadership | undefined
  private catchUp: CatchUp | undefined
  /** In the open commit. */
  private pulled: PlacedEntry | undefined
  private nextTickMs = 0

  constructor(options: ReplicaSetOptions) {
    this.options = options
    this.log = options.log
    this.partitions = options.partitions
    this.node = new SetNode(options, options.log)
  }

  /** 0: this copy doesn't lead. */
  get leadingTerm(): number {
    return this.node.leadingTerm
  }

  /** A round that is left over waits for the settler or for metadata, and both wake the shard. */
  get hasWork(): boolean {
    if (this.round !== undefined) return false
    return this.node.hasNews || this.inbox.length > 0 || this.leadership?.hasProposal === true
  }

  /** Keeps the message for the next turn. Drops it when too much waits already: the sender will try again. */
  receive(message: PeerMessage): void {
    const { point, members, limits } = this.options
    if (message.to !== point.raftId || !members.includes(message.from)) return
    if (this.inboxBytes > 2 * limits.unagreedBytes) return
    this.inbox.push(message)
    this.inboxBytes += weightOf(message.content)
  }

  beforeWrite(nowMs: number): void {
    this.round ??= this.beginRound(nowMs)
    const { round, log } = this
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

  /** Those who wait get this code of the error table. Only the log is used afterwards. */
  close(code: number): void {
    this.resign(code)
    this.node.close()
  }

  // ---- raft

  private beginRound(nowMs: number): RaftRound | undefined {
    const { node, log, leadership } = this
    const isTickDue = nowMs >= this.nextTickMs
    if (isTickDue) node.compact(log.forgetOverwritten())
    if (leadership?.hasProposal === true) node.propose(log.lastIndex + 1, leadership.propose(log.lastIndex + 1, nowMs))
    for (const message of this.inbox.splice(0)) this.take(message, nowMs)
    this.inboxBytes = 0
    if (isTickDue) {
      node.tick()
      this.nextTickMs = nextTickAfter(nowMs)
    }
    const round = node.beginRound()
    if (node.leadingTerm !== leadership?.term) this.resign(errorTable.NOT_LEADER_OR_FOLLOWER.code)
    // Pulled changes fit the partitions as they are now, so no entry may be applied in the same turn.
    if (round?.changesLog !== true) this.pull(nowMs)
    return round
  }

  private take({ from, content }: PeerMessage, nowMs: number): void {
    if (content.kind === 'raft') this.step(from, content, nowMs)
    else if (content.kind === 'pulled') this.catchUp?.receive(content)
    else this.options.send(from, this.partitions.answerPull(content, this.log.appliedIndex))
  }

  private step(from: number, parcel: RaftParcel, nowMs: number): void {
    const facts = this.node.unpack(parcel)
    if (facts === undefined) return
    const isBehind = facts.type === MessageType.snapshot && facts.snapshotIndex > this.log.appliedIndex
    if (!isBehind) return this.node.step(parcel.bytes)
    const snapshot = { from, index: facts.snapshotIndex, message: parcel.bytes }
    if (this.catchUp === undefined) this.catchUp = new CatchUp(snapshot, nowMs)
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
      if (this.leadership !== undefined) this.leadership.applied(entry.index, nowMs)
      else if (entry.term === this.leadingTerm) this.lead()
    }
  }

  private lead(): void {
    this.leadership = new Leadership(this.leadingTerm, this.options.limits)
    this.partitions.lead(this.leadership)
  }

  private resign(code: number): void {
    const { leadership } = this
    if (leadership === undefined) return
    this.leadership = undefined
    this.partitions.takeBack()
    leadership.end(code)
  }

  // ---- catching up

  private pull(nowMs: number): void {
    if (this.leadingTerm !== 0 || this.catchUp?.isAbandoned(nowMs) === true) this.catchUp = undefined
    if (this.catchUp === undefined) return
    const body = this.catchUp.bodyIf((bounds) => this.partitions.isAt(bounds))
    if (body === undefined) this.askForMore(this.catchUp, nowMs)
    else this.pulled = this.log.writePulled(body)
  }

  private applyPulled(pulled: PlacedEntry, nowMs: number): void {
    const catchUp = this.catchUp!
    this.pulled = undefined
    this.partitions.apply(pulled)
    catchUp.applied()
    if (!catchUp.isComplete) return this.askForMore(catchUp, nowMs)
    this.catchUp = undefined
    this.node.step(catchUp.snapshot.message)
  }

  private askForMore(catchUp: CatchUp, nowMs: number): void {
    if (catchUp.takeRequest(nowMs)) this.options.send(catchUp.snapshot.from, this.partitions.pullRequest())
  }
}

/** All sets tick on one grid, so that their heartbeats can share a frame. */
export function nextTickAfter(nowMs: number): number {
  return (Math.floor(nowMs / tickMs) + 1) * tickMs
}

/** Roughly the memory that a message takes. */
function weightOf(content: PeerContent): number {
  const overheadBytes = 128
  if (content.kind === 'raft') return content.bodies.reduce((sum, { length }) => sum + length, overheadBytes)
  return overheadBytes + 32 * content.bounds.length + (content.kind === 'pulled' ? content.body.length : 0)
}
