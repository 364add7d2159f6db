/**
 * Decides when a leader's appends leave. While small entries follow each other closely, only the followers that a
 * majority needs get each at once. The others get them together, and sync and answer once.
 * Runs on: shard worker. Touches: nothing.
 *
 * Raft copes with any message being late or lost, so agreement depends on nothing here.
 */
import type { RaftEntry } from '../metadata/raft/raft-types.js'
import { referenceBytes, referenceScale } from './entry-body.js'
import { joinAppends, type RaftMessageFacts } from './raft-message.js'

/** Must copy the message before it returns. */
export type SendAppend = (to: number, message: Uint8Array, entries: readonly RaftEntry[]) => void

/** Holding back more than this saves little. */
const maxHeldBytes = 64 * 1024
/** Well below the 256 messages that raft lets a follower leave unanswered. */
const maxHeldEntries = 64
const never = Number.POSITIVE_INFINITY

/** The consecutive appends that wait for one follower. */
export class HeldAppends {
  readonly to: number
  /** The highest index that the follower has reported as written. */
  writtenIndex = 0
  sinceMs = never
  entries: RaftEntry[] = []
  private messages: Uint8Array[] = []
  private first: RaftMessageFacts | undefined
  private endsEmpty = false
  private sizeBytes = 0

  constructor(to: number) {
    this.to = to
  }

  get isFull(): boolean {
    return this.sizeBytes >= maxHeldBytes || this.entries.length >= maxHeldEntries
  }

  isContinuedBy({ term, index }: RaftMessageFacts): boolean {
    const { first } = this
    return first === undefined || (term === first.term && index === first.index + this.entries.length)
  }

  add(message: Uint8Array, facts: RaftMessageFacts, nowMs: number): void {
    // An append without entries only announces what is agreed, and so does the next one.
    if (this.endsEmpty) this.messages.pop()
    this.endsEmpty = facts.entries.length === 0
    this.messages.push(message)
    this.first ??= facts
    this.sinceMs = Math.min(this.sinceMs, nowMs)
    for (const entry of facts.entries) {
      this.entries.push(entry)
      this.sizeBytes += Math.max(0, entry.data.length - referenceBytes) * referenceScale
    }
  }

  release(send: SendAppend): void {
    const { first, messages, entries } = this
    if (first === undefined) return
    this.first = undefined
    this.messages = []
    this.entries = []
    this.endsEmpty = false
    this.sizeBytes = 0
    this.sinceMs = never
    send(this.to, joinAppends(messages, first), entries)
  }
}

export class Outbox {
  /** The time at which `sendDue` has something to send. */
  dueMs = never
  private readonly lagMs: number
  /** Entries that follow each other within this time keep the set busy. */
  private readonly busyMs: number
  private readonly send: SendAppend
  /** In the order in which they reached their `writtenIndex`, highest first. */
  private followers: HeldAppends[] = []
  private proposedMs = Number.NEGATIVE_INFINITY
  private busyUntilMs = Number.NEGATIVE_INFINITY

  /** No append waits longer than `lagMs`. */
  constructor(lagMs: number, send: SendAppend) {
    this.lagMs = lagMs
    this.busyMs = 0.4 * lagMs
    this.send = send
  }

  proposed(nowMs: number): void {
    if (nowMs - this.proposedMs < this.busyMs) this.busyUntilMs = nowMs + this.busyMs
    this.proposedMs = nowMs
  }

  /** Call `sendDue` after the last append of a round. */
  add(to: number, message: Uint8Array, facts: RaftMessageFacts, nowMs: number): void {
    const held = this.followers[this.rankOf(to)]!
    if (!held.isContinuedBy(facts) || (held.isFull && facts.entries.length > 0)) held.release(this.send)
    held.add(message, facts, nowMs)
  }

  /** A follower that overtakes another takes its place. */
  written(raftId: number, index: number): void {
    const { followers } = this
    let rank = this.rankOf(raftId)
    const held = followers[rank]!
    held.writtenIndex = Math.max(held.writtenIndex, index)
    for (; rank > 0 && followers[rank - 1]!.writtenIndex < index; rank--) followers[rank] = followers[rank - 1]!
    followers[rank] = held
  }

  /** From `overdueMs` on, the quick followers count as lagging, and all get their entries at once. */
  sendDue(voters: readonly number[], overdueMs: number, nowMs: number): void {
    let quickCount = voters.length >> 1
    this.dueMs = never
    for (const held of this.followers) {
      const isQuick = quickCount > 0 && voters.includes(held.to)
      if (isQuick) quickCount--
      if (held.sinceMs === never) continue
      const hasEntries = held.entries.length > 0
      const dueMs = Math.min(this.busyUntilMs, held.sinceMs + this.lagMs, hasEntries ? overdueMs : never)
      // Leaving a little early with a new entry saves a wake-up, and shows which follower is faster.
      const isRacing = nowMs === this.proposedMs && nowMs >= held.sinceMs + 0.8 * this.lagMs
      if (nowMs >= dueMs || (hasEntries && (isQuick || isRacing || held.isFull))) held.release(this.send)
      else this.dueMs = Math.min(this.dueMs, dueMs)
    }
  }

  /** Sends everything, and forgets the followers. Call it when the term or the members change. */
  reset(): void {
    for (const held of this.followers) held.release(this.send)
    this.followers = []
    this.dueMs = never
  }

  private rankOf(raftId: number): number {
    const { followers } = this
    for (let rank = 0; rank < followers.length; rank++) if (followers[rank]!.to === raftId) return rank
    return followers.push(new HeldAppends(raftId)) - 1
  }
}
