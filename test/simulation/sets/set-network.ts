/**
 * The network between simulated brokers: it delays, reorders, loses, repeats and damages messages, and can be cut in
 * either direction.
 * Runs on: the test process.
 */
import { brokerOfCopy } from '#core/cluster/placement/cluster-image.js'
import type { PeerContent, PeerMessage } from '#core/cluster/replica-set/peer-message.js'
import type { Random } from '../../../bench/support/random.js'

export class SetNetwork {
  /** Of each kind of trouble, for each message. */
  troubleChance = 0
  private readonly random: Random
  private travelling: { readonly dueMs: number; readonly message: PeerMessage }[] = []
  private readonly cutUntilMs = new Map<string, number>()

  constructor(random: Random) {
    this.random = random
  }

  cut(from: number, to: number, untilMs: number): void {
    this.cutUntilMs.set(`${from}>${to}`, untilMs)
  }

  isCut(from: number, to: number, nowMs: number): boolean {
    return nowMs < (this.cutUntilMs.get(`${from}>${to}`) ?? 0)
  }

  heal(): void {
    this.cutUntilMs.clear()
    this.troubleChance = 0
  }

  /** False: the sender's ring was full. Of all other trouble the sender learns nothing. */
  send(message: PeerMessage, nowMs: number): boolean {
    if (this.hasTrouble()) return false
    if (this.hasTrouble() || this.isCut(brokerOfCopy(message.from), brokerOfCopy(message.to), nowMs)) return true
    do {
      const dueMs = nowMs + (this.hasTrouble() ? this.random.below(this.random.pick([50, 2000])) : 0)
      this.travelling.push({ dueMs, message: { ...message, content: this.copyOf(message.content) } })
    } while (this.hasTrouble())
    return true
  }

  takeDue(nowMs: number): PeerMessage[] {
    const due = this.travelling.filter(({ dueMs }) => dueMs <= nowMs)
    this.travelling = this.travelling.filter(({ dueMs }) => dueMs > nowMs)
    return due.map(({ message }) => message)
  }

  private hasTrouble(): boolean {
    return this.random.chance(this.troubleChance)
  }

  private copyOf(content: PeerContent): PeerContent {
    if (content.kind === 'raft')
      return { ...content, bytes: content.bytes.slice(), bodies: content.bodies.map((body) => this.copyOfBody(body)) }
    return content.kind === 'pulled' ? { ...content, body: this.copyOfBody(content.body) } : content
  }

  private copyOfBody(body: Uint8Array): Uint8Array {
    const copy = new Uint8Array(body)
    if (copy.length > 0 && this.hasTrouble()) copy[this.random.below(copy.length)]! ^= 1
    return copy
  }
}
