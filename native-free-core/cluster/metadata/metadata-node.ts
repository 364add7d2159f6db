/**
 * One broker's part in the metadata quorum: a raft node, the state machine behind it, and the pending proposals.
 * Runs on: the metadata worker, the simulator. Touches: its raft instance. Never: a clock, a disk, a socket.
 *
 * The host's loop, after every tick, message or proposal:
 *
 *   for (let work = node.takeWork(); work; work = node.takeWork()) {
 *     persist(work.snapshot, work.entries, work.hardState)      synced if work.mustSync
 *     send(work.messages)                                        may also be sent before persisting
 *     send(node.finish())                                        they answer for the disk; what is committed is applied
 *   }
 *   node.takeChanges(), node.takeResults()
 *
 * Proposals made between two rounds become one append, and so one synced write. In a cluster they wait for a leader,
 * and those that an election loses are proposed again.
 */
import { assert } from '#core/base/errors/assert.js'
import { type ErrorName, errorTable } from '#core/base/errors/error-table.js'
import type { MetadataChange } from './metadata-change.js'
import { encodeCommand, type MetadataCommand } from './metadata-command.js'
import { isVoid, readEnvelope, writeEnvelope } from './metadata-envelope.js'
import { MetadataImage } from './metadata-image.js'
import { type CommandResult, MetadataState } from './metadata-state.js'
import { RaftError, RaftErrorCode, type RaftInstance } from './raft/raft-instance.js'
import type { RaftNode } from './raft/raft-node.js'
import {
  type ConfState,
  EntryType,
  type HardState,
  type RaftEntry,
  type RaftMessage,
  RaftRole,
  type RaftSnapshot,
  type RaftStatus,
  type Ready,
  type SoftState,
  waitsForDisk,
} from './raft/raft-types.js'

/** What a node starts from. A new cluster's snapshot has index 0, the voters, and an empty image. */
export interface RestoredRaft {
  readonly snapshot: RaftSnapshot
  readonly hardState: HardState | undefined
  readonly entries: readonly RaftEntry[]
}

export interface MetadataNodeOptions {
  readonly instance: RaftInstance
  readonly brokerId: number
  /** In a cluster: the id of this data folder in the quorum. */
  readonly raftId?: number
  /**
   * A random id for this run, in 16 hexadecimal digits. It keeps an earlier run's results from being matched to this
   * run's proposals.
   */
  readonly runId: string
  readonly restored: RestoredRaft
  /** How long a proposal waits for its answer. */
  readonly proposalTicks?: number
  readonly electionTicks?: number
}

export interface MetadataWork {
  /** A snapshot from the leader. Persist it BEFORE the entries, because it replaces the log. */
  readonly snapshot: RaftSnapshot | undefined
  /** These may overlap the end of the log, in which case they replace the entries that they overlap. */
  readonly entries: readonly RaftEntry[]
  /** Persist this after the entries, in the same synced write. */
  readonly hardState: HardState | undefined
  readonly mustSync: boolean
  /** These can be sent immediately. */
  readonly messages: readonly RaftMessage[]
}

export interface ProposalResult {
  readonly token: number
  readonly result: CommandResult
  /** The version of the first image that shows the change, or of a newer one. */
  readonly version: number
}

/** Raft ids must not be 0, but broker ids may be. */
export function raftIdOf(brokerId: number): number {
  return brokerId + 1
}

export const clusterHeartbeatTicks = 3
const defaultProposalTicks = 50
/** The most that one append takes from the queue. The rest follows in the next round. */
const maxAppendBytes = 256 * 1024

interface Proposal {
  readonly token: number
  readonly sequence: number
  readonly command: Uint8Array
  /** The term in which raft accepted the proposal, or undefined if it must not be proposed again. */
  term?: number | undefined
  ticksLeft: number
}

export class MetadataNode {
  readonly raft: RaftNode
  private readonly isInCluster: boolean
  private readonly brokerId: number
  private readonly runId: string
  private readonly proposalTicks: number
  private state: MetadataState
  private confState: ConfState
  private softState: SoftState = { leader: 0, role: RaftRole.follower }
  private term: number
  private applied: number
  private appliedTerm: number
  private snapshotAt: number
  private membersChangedAt = 0
  private open: Ready | undefined
  private queue: Proposal[] = []
  private readonly waiting = new Map<number, Proposal>()
  private nextSequence = 1
  private results: ProposalResult[] = []

  constructor(options: MetadataNodeOptions) {
    const { snapshot, hardState, entries } = options.restored
    this.brokerId = options.brokerId
    this.isInCluster = options.raftId !== undefined
    this.runId = options.runId
    this.proposalTicks = options.proposalTicks ?? defaultProposalTicks
    this.state = new MetadataState(MetadataImage.parse(snapshot.data))
    this.confState = snapshot.confState
    this.term = hardState?.term ?? 0
    this.applied = this.snapshotAt = snapshot.index
    this.appliedTerm = snapshot.term
    this.raft = options.instance.createNode({
      id: options.raftId ?? raftIdOf(options.brokerId),
      electionTicks: options.electionTicks ?? 10,
      heartbeatTicks: this.isInCluster ? clusterHeartbeatTicks : 1,
      stepDownOnRemoval: true,
      checkQuorum: true,
      preVote: true,
      maxUncommittedBytes: 4 * maxAppendBytes,
      maxMessageBytes: maxAppendBytes,
      // A round's entries must fit into the log's free space, so allow only a few messages at a time. That is enough
      // here.
      maxInflightMessages: 4,
      applied: snapshot.index,
      hardState,
      snapshot,
      entries,
    })
    // A sole voter campaigns at once, since no other node could win. Otherwise it would wait for an election timeout.
    const { voters, votersOutgoing } = snapshot.confState
    if (voters.length === 1 && voters[0] === this.raft.id && votersOutgoing.length === 0) this.raft.campaign()
  }

  /** Returns a different object after a snapshot from the leader. */
  get image(): MetadataImage {
    return this.state.image
  }

  /**
   * Returns the changes since the last call, or since the leader's last snapshot. In that case a gap precedes the first
   * one.
   */
  takeChanges(): readonly MetadataChange[] {
    return this.state.takeChanges()
  }

  get appliedIndex(): number {
    return this.applied
  }

  get entriesSinceSnapshot(): number {
    return this.applied - this.snapshotAt
  }

  /** A new member accepts only a snapshot that lists it. */
  get hasNewMembers(): boolean {
    return this.membersChangedAt > this.snapshotAt
  }

  get voters(): readonly number[] {
    return this.confState.voters
  }

  /** A founder begins in term 1, and the first election ends that term. */
  get isFounder(): boolean {
    return this.term === 1 && this.voters.includes(this.raft.id)
  }

  /** The leader's raft id, or 0 if no leader is known. */
  get leaderId(): number {
    return this.softState.leader
  }

  get isLeader(): boolean {
    return this.softState.role === RaftRole.leader
  }

  /** True once an entry of the current leader's term is applied, and with it everything committed before that term. */
  get isCaughtUp(): boolean {
    return this.softState.leader !== 0 && this.appliedTerm === this.term
  }

  /** Whether any of this broker's proposals are still unanswered. */
  get hasProposals(): boolean {
    return this.waiting.size > 0
  }

  status(): RaftStatus {
    return this.raft.status()
  }

  /** Advances time by one tick, for elections, heartbeats and proposal timeouts. */
  tick(): void {
    this.raft.tick()
    while (this.queue.length > 0 && this.queue[0]!.ticksLeft <= 1) this.refuse(this.queue.shift()!)
    for (const [sequence, waiting] of this.waiting) {
      if (--waiting.ticksLeft > 0) continue
      this.waiting.delete(sequence)
      this.answerError(waiting.token, 'REQUEST_TIMED_OUT', 'the metadata quorum did not answer; the outcome is unknown')
    }
  }

  /** Messages from other nodes. */
  step(messages: readonly Uint8Array[]): void {
    if (messages.length > 0) this.raft.step(messages)
  }

  /** Starts an election immediately. */
  campaign(): void {
    this.raft.campaign()
  }

  transferLeader(brokerId: number): void {
    this.raft.transferLeader(raftIdOf(brokerId))
  }

  reportSnapshot(brokerId: number, arrived: boolean): void {
    this.raft.reportSnapshot(raftIdOf(brokerId), arrived)
  }

  /**
   * Throws StreamBusError if the command is invalid in itself. Every other outcome arrives as the result for `token`.
   */
  propose(token: number, command: MetadataCommand): void {
    const sequence = this.nextSequence++
    const proposal = { token, sequence, command: encodeCommand(command), ticksLeft: this.proposalTicks }
    this.queue.push(proposal)
    this.waiting.set(sequence, proposal)
  }

  /** Fails every pending proposal with SHUTTING_DOWN. */
  abandon(): void {
    const tokens = [...this.waiting.values()].map(({ token }) => token)
    this.queue = []
    this.waiting.clear()
    for (const token of tokens) {
      this.answerError(token, 'SHUTTING_DOWN', 'the broker stopped before the metadata quorum answered')
    }
  }

  /** Returns the next round's work, or undefined if there is none. Call `finish` before taking more. */
  takeWork(): MetadataWork | undefined {
    assert(this.open === undefined, 'a round begins before the last one was finished')
    this.appendQueue()
    const ready = this.raft.ready()
    if (ready === undefined) return undefined
    this.open = ready
    const { snapshot, entries, hardState } = ready
    // Shards act on the image, so it must never go back. In a cluster, only the commit index restores it on restart.
    const mustSync = ready.mustSync || (this.isInCluster && hardState !== undefined)
    return { snapshot, entries, hardState, mustSync, messages: ready.messages.filter((m) => !waitsForDisk(m)) }
  }

  /**
   * Call this once the work is on disk. Applies committed entries, and returns the messages that had to wait for the
   * disk.
   */
  finish(): readonly RaftMessage[] {
    const ready = this.open
    assert(ready !== undefined, 'finish without a round')
    this.open = undefined
    if (ready.hardState !== undefined) this.term = ready.hardState.term
    if (ready.softState !== undefined) this.softState = ready.softState
    if (ready.snapshot !== undefined) this.install(ready.snapshot)
    for (const entry of ready.committed) this.applyEntry(entry)
    this.raft.advance()
    return ready.messages.filter(waitsForDisk)
  }

  takeResults(): ProposalResult[] {
    const results = this.results
    this.results = []
    return results
  }

  /** The state after the last applied entry; persist it, then call `compact`. */
  makeSnapshot(): RaftSnapshot {
    assert(this.open === undefined && this.entriesSinceSnapshot > 0, 'a snapshot at the wrong moment')
    const snapshot = this.raft.createSnapshot(this.applied, this.confState, this.image.encode())
    this.snapshotAt = snapshot.index
    return snapshot
  }

  /**
   * Call this once the last snapshot is persisted. Drops the entries that it covers from memory, except the last
   * `kept`.
   */
  compact(kept: number): void {
    const { firstIndex } = this.raft.status()
    const upTo = this.snapshotAt - kept
    if (upTo >= firstIndex) this.raft.compact(upTo)
  }

  private appendQueue(): void {
    if (this.queue.length === 0 || (this.isInCluster && !this.isCaughtUp)) return
    const batch = this.takeBatch()
    const { brokerId, runId } = this
    const term = this.isInCluster ? this.term : undefined
    const entries = batch.map(({ sequence, command }) => writeEnvelope({ brokerId, runId, sequence, term }, command))
    try {
      this.raft.propose(entries)
      for (const proposal of batch) proposal.term = term
    } catch (error) {
      if (!(error instanceof RaftError) || error.code !== RaftErrorCode.dropped) throw error
      if (this.isInCluster) this.queue = [...batch, ...this.queue]
      else for (const proposal of batch) this.refuse(proposal)
    }
  }

  private takeBatch(): Proposal[] {
    let bytes = 0
    const count = this.queue.findIndex(({ command }) => (bytes += command.length) > maxAppendBytes)
    return this.queue.splice(0, count < 0 ? this.queue.length : count)
  }

  /**
   * Fails a proposal that reached no log, because no leader is known or too many changes are waiting for the quorum.
   */
  private refuse({ token, sequence }: Proposal): void {
    this.waiting.delete(sequence)
    const why = this.softState.leader === 0 ? 'no leader is known' : 'too many changes wait for the quorum'
    this.answerError(token, 'NOT_CONTROLLER', `metadata can't be changed now: ${why}`)
  }

  /**
   * Once an entry of `term` is applied, pending proposals from earlier terms never will be, so they are queued again.
   */
  private proposeAgain(term: number): void {
    const lost = [...this.waiting.values()].filter((proposal) => (proposal.term ?? term) < term)
    for (const proposal of lost) proposal.term = undefined
    this.queue = [...lost, ...this.queue]
  }

  private install(snapshot: RaftSnapshot): void {
    // The snapshot may already include the pending proposals, so they must not be proposed again.
    for (const proposal of this.waiting.values()) proposal.term = undefined
    this.state = new MetadataState(MetadataImage.parse(snapshot.data))
    this.confState = snapshot.confState
    this.applied = this.snapshotAt = snapshot.index
    this.appliedTerm = snapshot.term
  }

  private applyEntry(entry: RaftEntry): void {
    assert(entry.index === this.applied + 1, 'committed entries have a gap')
    this.applied = entry.index
    if (entry.term > this.appliedTerm) this.proposeAgain(entry.term)
    this.appliedTerm = entry.term
    if (entry.type !== EntryType.normal) this.changeMembers(entry)
    // A new leader's first entry is empty.
    else if (entry.data.length > 0) this.applyCommand(entry)
  }

  private changeMembers(entry: RaftEntry): void {
    this.confState = this.raft.applyConfChange(entry)
    this.membersChangedAt = entry.index
  }

  private applyCommand({ index, term, data }: RaftEntry): void {
    const envelope = readEnvelope(data)
    if (isVoid(envelope, term)) return
    const { brokerId, runId, sequence, command } = envelope
    const result = this.state.apply(command, index)
    if (brokerId !== this.brokerId || runId !== this.runId) return
    const waiting = this.waiting.get(sequence)
    if (waiting === undefined) return
    this.waiting.delete(sequence)
    this.results.push({ token: waiting.token, result, version: this.state.image.version })
  }

  private answerError(token: number, error: ErrorName, message: string): void {
    const result = { ok: false, error, code: errorTable[error].code, message } as const
    this.results.push({ token, result, version: this.state.image.version })
  }
}
