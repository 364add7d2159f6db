/**
 * Wraps etcd's raft for one copy of a set. Raft sees only references, so this detaches the bodies from incoming
 * messages and attaches them to outgoing ones.
 * Runs on: shard worker. Touches: the raft module, the set's log (reads).
 */
import { brokerOfCopy, type SetImage } from '../placement/cluster-image.js'
import { assert } from '#core/base/errors/assert.js'
import type { RaftInstance } from '../metadata/raft/raft-instance.js'
import type { RaftNode } from '../metadata/raft/raft-node.js'
import {
  confStateOf,
  type ConfState,
  EntryType,
  MessageType,
  type RaftEntry,
  type RaftMessage,
  RaftRole,
  type RaftStatus,
  waitsForDisk,
} from '../metadata/raft/raft-types.js'
import { snapshotRepeatMs } from './follower-catch-up.js'
import { BodyWriter, emptyBody, isBodyOf, memberChangeOf, referenceScale, referenceTo } from './entry-body.js'
import type { SetLimits } from './leadership.js'
import { encodeMembership, type MemberChange, type Membership } from './membership.js'
import { Outbox } from './outbox.js'
import type { PeerContent, RaftEnvelope } from './peer-message.js'
import { encodeConfChange, type RaftMessageFacts, readRaftMessage } from './raft-message.js'
import { RaftRound } from './raft-round.js'
import { RoundBodies } from './round-bodies.js'
import type { SetLog } from './set-log.js'
import type { SetEntry } from './set-record.js'

export const tickMs = 40
export const heartbeatTicks = 3
/** After this many ticks of hurried campaigning, the election timeout takes over. */
const hurriedTicks = 10

export interface SetNodeOptions {
  readonly raft: RaftInstance
  readonly log: SetLog
  /** The plan at the time that the copy started. */
  readonly plan: SetImage
  readonly limits: SetLimits
  readonly electionTimeoutMs: number
  /** Copies the content before it returns. Returns false if the message was dropped. */
  readonly send: (to: number, content: PeerContent) => boolean
}

export class SetNode {
  readonly outbox: Outbox
  private readonly node: RaftNode
  private readonly log: SetLog
  private readonly founders: Membership
  private readonly sendContent: SetNodeOptions['send']
  /** The bodies of the entries that raft has received for the current round. */
  private readonly bodies = new RoundBodies()
  private lastAnswer: Uint8Array | undefined
  /** For each member that was sent a snapshot: the ticks until it is sent again. */
  private readonly snapshotTicks = new Map<number, number>()
  private snapshotIndex: number
  private compactedIndex: number
  private overwrittenIndex = 0
  /** Raft has tried to send an entry whose body is gone. */
  private lacksBody = false
  private hasNewMembers = false
  /** The last heartbeat or heartbeat reply sent to each member. */
  private readonly heartbeats = new Map<number, RaftMessage>()
  /** Set when this term has no leader, so that these voters campaign in turn without waiting for a timeout. */
  private hurry: { readonly term: number; readonly voters: readonly number[]; ticks: number } | undefined
  /** As of the last round. */
  term: number
  /** 0 if no leader is known. */
  leader = 0
  private role: number = RaftRole.follower
  /** Raft may have a Ready. */
  mayHaveReady = true
  /** The number of heartbeats sent as the leader. */
  heartbeatCount = 0

  constructor({ raft, log, plan, limits, electionTimeoutMs, send }: SetNodeOptions) {
    const { raftId } = log
    if (plan.founders.includes(raftId)) log.found()
    const { base, term, vote, entries: tail } = log.state
    this.log = log
    this.sendContent = send
    this.outbox = new Outbox(limits.lagMs, (to, bytes, sent) => this.sendAppend(to, bytes, sent))
    this.founders = { version: plan.recoveredVersion, voters: plan.founders, learners: [] }
    this.snapshotIndex = this.compactedIndex = base.index
    this.term = term
    const entries = tail.map((entry) => this.raftEntryOf(entry))
    // A leader proposes a change only after the previous one is agreed. A copy that lost track of that could be elected
    // by the membership of two changes ago, whose majority need not overlap with the current one.
    const commit = entries.filter(({ type }) => type !== EntryType.normal).at(-2)?.index ?? base.index
    const maxMessageBytes = Math.max(256, Math.floor(limits.bodyBytes / referenceScale))
    this.node = raft.createNode({
      id: raftId,
      electionTicks: Math.ceil(electionTimeoutMs / tickMs),
      heartbeatTicks,
      checkQuorum: true,
      preVote: true,
      stepDownOnRemoval: true,
      logLevel: 3,
      maxMessageBytes,
      maxInflightBytes: 4 * maxMessageBytes,
      applied: base.index,
      hardState: { term, vote, commit },
      snapshot: { index: base.index, term: base.term, confState: this.confState, data: encodeMembership(this.members) },
      entries,
    })
    const isFirst = term === 1 && brokerOfCopy(raftId) === plan.preferredLeader
    if (isFirst || this.members.voters.length === 1) this.hurry = { term, voters: [raftId], ticks: 0 }
  }

  /** The membership as of the last applied entry. A joining copy knows of no members until it gets its snapshot. */
  get members(): Membership {
    const { members, appliedIndex } = this.log
    const isVoid = members.voters.length === 0 || members.version < this.founders.version
    return isVoid && appliedIndex > 0 ? this.founders : members
  }

  private get confState(): ConfState {
    return { ...confStateOf(this.members.voters), learners: this.members.learners }
  }

  /** Changes from before `recover-set` are void. */
  private memberChangeIn(body: Uint8Array): MemberChange | undefined {
    const change = memberChangeOf(body)
    return change !== undefined && change.result.version >= this.founders.version ? change : undefined
  }

  private raftEntryOf({ index, term, body }: SetEntry): RaftEntry {
    const change = this.memberChangeIn(body)
    if (change === undefined) return { index, term, type: EntryType.normal, data: referenceTo(body) }
    return { index, term, type: EntryType.confChangeV2, data: encodeConfChange(change, referenceTo(body)) }
  }

  status(): RaftStatus {
    return this.node.status()
  }

  /** The term that this copy leads as of the last round, or 0 if it isn't the leader. */
  get leadingTerm(): number {
    return this.role === RaftRole.leader ? this.term : 0
  }

  /**
   * Call this before `step` and `tick`. Raft is then as the last round left it, and can neither refuse nor forward the
   * proposal.
   */
  propose(index: number, body: Uint8Array): void {
    this.bodies.add(index, this.term, body)
    this.node.propose([referenceTo(body)])
    this.mayHaveReady = true
  }

  /** Like `propose`, for a membership change. The previous change must already be applied. */
  proposeMembers(index: number, change: MemberChange): void {
    const body = new BodyWriter().members(change).take()
    this.bodies.add(index, this.term, body)
    this.node.proposeConfChange({ changes: [change], context: referenceTo(body) })
    this.mayHaveReady = true
  }

  /** Call this right after the log has advanced past this entry. */
  applied(entry: SetEntry): void {
    if (this.memberChangeIn(entry.body) === undefined) return
    const { voters } = this.node.applyConfChange(this.raftEntryOf(entry))
    this.hasNewMembers = true
    this.outbox.reset()
    if (!voters.includes(this.node.id)) this.role = RaftRole.follower
  }

  transferTo(raftId: number): void {
    this.node.transferLeader(raftId)
    this.mayHaveReady = true
  }

  /** Call this when the leader's process is gone, and then call `tick`. */
  replaceLeader(): void {
    this.hurry = { term: this.term, voters: this.members.voters.filter((id) => id !== this.leader), ticks: 0 }
    this.node.forgetLeader()
    this.leader = 0
  }

  private hurryElection(): void {
    if (this.hurry === undefined) return
    const { term, leader } = this.node.status()
    const { voters } = this.hurry
    const ticks = this.hurry.ticks++
    if (term !== this.hurry.term || leader !== 0 || ticks === hurriedTicks) this.hurry = undefined
    else if (voters[(ticks >> 1) % voters.length] === this.node.id) this.node.campaign()
  }

  /**
   * Resends the last heartbeats while a round has to wait and raft can't send. That is safe, since any message may
   * arrive twice.
   */
  repeatHeartbeats(): void {
    for (const { to, bytes } of this.heartbeats.values()) this.sendContent(to, { kind: 'raft', bytes, bodies: [] })
  }

  /**
   * Stores the message's bodies. Returns undefined if the message must be dropped, because it is a proposal or a body
   * is missing or wrong.
   */
  unpack({ bytes, bodies }: RaftEnvelope): RaftMessageFacts | undefined {
    const facts = readRaftMessage(bytes)
    if (facts === undefined || facts.type === MessageType.proposal || facts.type === MessageType.transferLeader)
      return undefined
    const { entries } = facts
    if (entries.length !== bodies.length) return undefined
    for (let at = 0; at < entries.length; at++) {
      const { index, term, data } = entries[at]!
      if (!isBodyOf(data, bodies[at]!)) return undefined
      this.bodies.add(index, term, bodies[at]!)
    }
    return facts
  }

  step(message: Uint8Array): void {
    this.node.step([message])
    this.mayHaveReady = true
  }

  tick(): void {
    this.node.tick()
    // The last answer may have been lost, so it may be repeated from now on.
    this.lastAnswer = undefined
    this.hurryElection()
    this.mayHaveReady = true
    // Raft sends a member nothing until it learns what became of the snapshot.
    for (const [id, ticks] of this.snapshotTicks) {
      this.snapshotTicks.set(id, ticks - 1)
      if (ticks > 1) continue
      this.snapshotTicks.delete(id)
      this.node.reportSnapshot(id, false)
    }
  }

  /**
   * Drops raft's entries up to one whose body is overwritten. A member that needs them gets a snapshot instead. Call
   * this between rounds.
   */
  compact(overwrittenIndex: number): void {
    const index = (this.overwrittenIndex = Math.max(this.overwrittenIndex, overwrittenIndex))
    if (index <= this.compactedIndex) return
    // Raft copies all entries that remain. At each tick, that takes a twentieth of a busy shard's time.
    if (!this.lacksBody && 8 * (index - this.compactedIndex) < this.log.lastIndex - index) return
    this.lacksBody = false
    this.renewSnapshot()
    this.node.compact(index)
    this.compactedIndex = index
  }

  private renewSnapshot(): void {
    const { appliedIndex } = this.log
    if (appliedIndex > this.snapshotIndex) {
      this.node.createSnapshot(appliedIndex, this.confState, encodeMembership(this.members))
    }
    this.snapshotIndex = appliedIndex
    this.hasNewMembers = false
  }

  /** Leaves a leader's appends in the outbox. */
  beginRound(nowMs: number): RaftRound | undefined {
    const ready = this.mayHaveReady ? this.node.ready() : undefined
    this.mayHaveReady = false
    if (ready === undefined) {
      this.bodies.clear()
      return undefined
    }
    this.term = ready.hardState?.term ?? this.term
    this.role = ready.softState?.role ?? this.role
    this.leader = ready.softState?.leader ?? this.leader
    if (ready.softState !== undefined) {
      this.heartbeats.clear()
      this.outbox.reset()
    }
    if (ready.snapshot !== undefined) this.snapshotIndex = this.compactedIndex = ready.snapshot.index
    for (const message of ready.messages) {
      const { type, to, bytes } = message
      if (type === MessageType.append) this.outbox.add(to, bytes, readRaftMessage(bytes)!, nowMs)
      else if (!waitsForDisk(message)) this.send(message)
    }
    const entries = ready.entries.map((entry) => {
      const body = this.bodyOf(entry)
      assert(body !== undefined, 'raft has an entry whose body never arrived')
      return { index: entry.index, term: entry.term, body }
    })
    return new RaftRound(ready, entries, this.log)
  }

  /** Call this once the round is written and applied. */
  endRound(): void {
    this.bodies.clear()
    this.mayHaveReady = this.node.advance()
    // Raft ignores a snapshot that doesn't list its receiver as a member.
    if (this.hasNewMembers) this.renewSnapshot()
  }

  send(message: RaftMessage): void {
    const { to, type, bytes } = message
    if (type === MessageType.heartbeat || type === MessageType.heartbeatReply) this.heartbeats.set(to, message)
    if (type === MessageType.heartbeat) this.heartbeatCount++
    if (type === MessageType.snapshot) this.snapshotTicks.set(to, snapshotRepeatMs / tickMs)
    const isReplicating = type === MessageType.appendReply
    if (isReplicating && this.repeatsLastAnswer(bytes)) return
    if (!this.sendContent(to, { kind: 'raft', bytes, bodies: [], isReplicating })) this.node.reportUnreachable(to)
  }

  /** Raft also answers the appends that only announce what is agreed. */
  private repeatsLastAnswer(bytes: Uint8Array): boolean {
    const last = this.lastAnswer
    this.lastAnswer = bytes
    if (last?.length !== bytes.length) return false
    for (let at = 0; at < bytes.length; at++) if (last[at] !== bytes[at]) return false
    return true
  }

  private sendAppend(to: number, bytes: Uint8Array, entries: readonly RaftEntry[]): void {
    const bodies: Uint8Array[] = []
    for (const entry of entries) {
      const body = this.bodyOf(entry)
      this.lacksBody ||= body === undefined
      if (body === undefined) return this.node.reportUnreachable(to)
      bodies.push(body)
    }
    if (!this.sendContent(to, { kind: 'raft', bytes, bodies, isReplicating: true })) this.node.reportUnreachable(to)
  }

  private bodyOf({ index, term, data }: RaftEntry): Uint8Array | undefined {
    if (data.length === 0) return emptyBody
    return this.bodies.find(index, term) ?? this.log.bodyOf(index, term)
  }

  close(): void {
    this.outbox.reset()
    this.role = RaftRole.follower
    this.leader = 0
    this.node.destroy()
  }
}
