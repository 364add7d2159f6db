/**
 * Makes large requests take turns. A request runs only once it is complete, so several partial ones could fill the
 * memory without any finishing. While memory is short, one is read at a time, and the others stay in their sockets.
 * Runs on: Kafka worker. Touches: connections.
 */
import type { KafkaConnection } from './connection.js'

export type Sender = Pick<KafkaConnection, 'advance' | 'drop' | 'isKeptWaiting' | 'receivedBytes'>

/** While others wait, the sender whose turn it is must send this much in this time. */
const minBytes = 1 << 20
const patienceMs = 5000

export class LargeRequests {
  private readonly isCrowded: () => boolean
  private readonly waiting = new Set<Sender>()
  private current: Sender | undefined
  /** The current sender's progress when it was last fast enough. */
  private mark: { readonly receivedBytes: number; readonly atMs: number } | undefined

  constructor(isCrowded: () => boolean) {
    this.isCrowded = isCrowded
  }

  /** Whether more of the sender's request may be read. If not, its `advance` is called when its turn comes. */
  mayArrive(sender: Sender): boolean {
    if (this.isCrowded()) this.current ??= sender
    if (this.current === sender || !this.isCrowded()) {
      this.waiting.delete(sender)
      return true
    }
    this.waiting.add(sender)
    return false
  }

  isWaiting(sender: Sender): boolean {
    return this.waiting.has(sender)
  }

  /** Call it when the sender's request is complete or waits for a quota, or its connection has closed. */
  delete(sender: Sender): void {
    if (this.current === undefined) return
    this.waiting.delete(sender)
    if (this.current !== sender) return
    const [next] = this.waiting
    this.current = next
    this.mark = undefined
    if (next === undefined) return
    this.waiting.delete(next)
    setImmediate(() => next.advance())
  }

  /** Closes the sender if it has the turn and is too slow while others are waiting. */
  review(sender: Sender, nowMs: number): void {
    if (sender !== this.current) return
    const { mark } = this
    const { receivedBytes } = sender
    const isExcused = this.waiting.size === 0 || sender.isKeptWaiting
    if (mark === undefined || isExcused || receivedBytes >= mark.receivedBytes + minBytes) {
      this.mark = { receivedBytes, atMs: nowMs }
    } else if (nowMs - mark.atMs >= patienceMs) {
      sender.drop('timeout', `a large request grew by less than 1 MiB in ${patienceMs} ms, while others waited for it`)
    }
  }
}
