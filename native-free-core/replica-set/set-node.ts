/**
 * etcd's raft for one copy of a set. Raft sees references only: this takes the bodies off arriving messages, and
 * attaches them to those that leave.
 * Runs on: shard worker. Touches: the raft module, the set's log (reads).
 */
import { assert } from '../errors/assert.js'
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
  waitsForDisk,
} from '../metadata/raft/raft-types.js'
import { snapshotRepeatMs } from './catch-up.js'
import { emptyBody, referenceTo, refersTo } from './entry-body.js'
import type { PeerContent, RaftParcel } from './peer-message.js'
import { type RaftMessageFacts, readRaftMessage } from './raft-message.js'
import { RaftRound } from './raft-round.js'
import type { SetLog } from './set-log.js'
import type { SetPoint } from './set-point.js'

export const tickMs = 40

export interface SetNodeOptions {
  readonly raft: RaftInstance
  readonly point: SetPoint
  /** Raft ids of all copies. */
  readonly members: readonly number[]
  /** Copies the content before it returns. False: the message was dropped. */
  readonly send: (to: number, content: PeerContent) => boolean
}

export class SetNode {
  private readonly node: RaftNode
  private readonly log: SetLog
  private readonly members: ConfState
  private readonly sendContent: SetNodeOptions['send']
  /** Of the entries that raft has got since its last Ready, by index and term. */
  private readonly bodies = new Map<string, Uint8Array>()
  /** For each member that was sent a snapshot: the ticks until it is sent again. */
  private readonly snapshotTicks = new Map<number, number>()
  private snapshotIndex: number
  private compactedIndex: number
  private term: number
  private role: number = RaftRole.follower
  /** Raft may have a Ready. */
  hasNews = true

  constructor({ raft, point, members, send }: SetNodeOptions, log: SetLog) {
    const { base } = point
    this.log = log
    this.sendContent = send
    this.members = confStateOf(members)
    this.snapshotIndex = this.compactedIndex = base.index
    this.term = point.term
    this.node = raft.createNode({
      id: point.raftId,
      electionTicks: 10,
      heartbeatTicks: 3,
      checkQuorum: true,
      preVote: true,
      // Raft counts references: these are about a dozen entries.
      maxMessageBytes: 256,
      maxInflightMessages: 64,
      applied: base.index,
      hardState: { term: point.term, vote: point.vote, commit: base.index },
      snapshot: { index: base.index, term: base.term, confState: this.members, data: emptyBody },
      entries: point.entries.map(({ index, term, body }) => ({
        index,
        term,
        type: EntryType.normal,
        data: referenceTo(body),
      })),
    })
  }

  /** As of the last round; 0: this copy doesn't lead. */
  get leadingTerm(): number {
    return this.role === RaftRole.leader ? this.term : 0
  }

  /** Call it before `step` and `tick`: then raft is as the last round left it, and can neither refuse nor forward. */
  propose(index: number, body: Uint8Array): void {
    this.bodies.set(`${index}/${this.term}`, body)
    this.node.propose([referenceTo(body)])
    this.hasNews = true
  }

  /** Keeps the message's bodies. Undefined: drop it, because it is a proposal or a body is missing or wrong. */
  unpack({ bytes, bodies }: RaftParcel): RaftMessageFacts | undefined {
    const facts = readRaftMessage(bytes)
    if (facts === undefined || facts.type === MessageType.proposal) return undefined
    const { entries } = facts
    if (entries.length !== bodies.length) return undefined
    if (!entries.every(({ type, data }, at) => type === EntryType.normal && refersTo(data, bodies[at]!)))
      return undefined
    for (const [at, { index, term }] of entries.entries()) this.bodies.set(`${index}/${term}`, bodies[at]!)
    return facts
  }

  step(message: Uint8Array): void {
    this.node.step([message])
    this.hasNews = true
  }

  tick(): void {
    this.node.tick()
    this.hasNews = true
    // Raft sends a member nothing until it learns what became of the snapshot.
    for (const [id, ticks] of this.snapshotTicks) {
      this.snapshotTicks.set(id, ticks - 1)
      if (ticks > 1) continue
      this.snapshotTicks.delete(id)
      this.node.reportSnapshot(id, false)
    }
  }

  /** Raft forgets the entries up to `index`: whoever needs them gets a snapshot. Call it between rounds. */
  compact(index: number): void {
    if (index <= this.compactedIndex) return
    const { appliedIndex } = this.log
    if (appliedIndex > this.snapshotIndex) this.node.createSnapshot(appliedIndex, this.members, emptyBody)
    this.node.compact(index)
    this.snapshotIndex = appliedIndex
    this.compactedIndex = index
  }

  /** A leader's entries leave at once, so its own write and those of its followers overlap. */
  beginRound(): RaftRound | undefined {
    const ready = this.hasNews ? this.node.ready() : undefined
    this.hasNews = false
    if (ready === undefined) {
      this.bodies.clear()
      return undefined
    }
    this.term = ready.hardState?.term ?? this.term
    this.role = ready.softState?.role ?? this.role
    if (ready.snapshot !== undefined) this.snapshotIndex = this.compactedIndex = ready.snapshot.index
    for (const message of ready.messages) if (!waitsForDisk(message)) this.send(message)
    const entries = ready.entries.map((entry) => {
      const body = this.bodyOf(entry)
      assert(body !== undefined, 'raft has an entry whose body never arrived')
      return { index: entry.index, term: entry.term, body }
    })
    this.bodies.clear()
    return new RaftRound(ready, entries, this.log)
  }

  /** The round is written and applied. */
  endRound(): void {
    this.hasNews = this.node.advance()
  }

  send({ to, type, bytes }: RaftMessage): void {
    if (type === MessageType.snapshot) this.snapshotTicks.set(to, snapshotRepeatMs / tickMs)
    const bodies = type === MessageType.append ? readRaftMessage(bytes)!.entries.map((one) => this.bodyOf(one)) : []
    const isSent = bodies.every((body) => body !== undefined) && this.sendContent(to, { kind: 'raft', bytes, bodies })
    if (!isSent) this.node.reportUnreachable(to)
  }

  private bodyOf({ index, term, data }: RaftEntry): Uint8Array | undefined {
    if (data.length === 0) return emptyBody
    return this.bodies.get(`${index}/${term}`) ?? this.log.bodyOf(index, term)
  }

  close(): void {
    this.node.destroy()
  }
}
