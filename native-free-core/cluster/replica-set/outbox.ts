/**
 * Avoids sending the messages that only announce what is agreed, and their replies. Under load they are half of all
 * messages, and each wakes three threads. Raft copes with any message being late or lost.
 * Runs on: shard worker. Touches: nothing.
 */
import { MessageType, type RaftMessage } from '../metadata/raft/raft-types.js'

/** While entries follow each other this closely, readers on followers may see agreed records this much later. */
const holdMs = 4

export class Outbox {
  /** The time at which `takeDue` has messages to return. */
  dueMs = Number.POSITIVE_INFINITY
  private readonly held = new Map<number, RaftMessage>()
  private lastAnswer: Uint8Array | undefined
  private proposedMs = Number.NEGATIVE_INFINITY
  private isBusy = false

  proposed(nowMs: number): void {
    this.isBusy = nowMs - this.proposedMs < holdMs
    this.proposedMs = nowMs
  }

  /** The last answer may have been lost, so it may be repeated from now on. */
  tick(): void {
    this.lastAnswer = undefined
  }

  /** Returns false if the message is held back, or only repeats the last one. */
  mustLeave(message: RaftMessage, entryCount: number): boolean {
    const { type, to, bytes } = message
    if (type === MessageType.appendReply) {
      const last = this.lastAnswer
      this.lastAnswer = bytes
      return last?.length !== bytes.length || last.some((byte, at) => byte !== bytes[at])
    }
    if (type !== MessageType.append) return true
    const isHeld = entryCount === 0 && this.isBusy
    if (isHeld) this.held.set(to, message)
    else this.held.delete(to)
    this.dueMs = this.held.size === 0 ? Number.POSITIVE_INFINITY : Math.min(this.dueMs, this.proposedMs + holdMs)
    return !isHeld
  }

  takeDue(nowMs: number): readonly RaftMessage[] {
    if (nowMs < this.dueMs) return []
    const due = [...this.held.values()]
    this.held.clear()
    this.isBusy = false
    this.dueMs = Number.POSITIVE_INFINITY
    return due
  }
}
