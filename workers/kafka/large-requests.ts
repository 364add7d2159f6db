/**
 * Makes large requests take turns. A request runs only once it is complete, so several partial ones could fill the
 * memory without any finishing. While memory is short, one is read at a time, and the others stay in their sockets.
 * Runs on: Kafka worker. Touches: connections, a timer.
 */
import type { KafkaConnection } from './connection.js'
import type { Ticket } from './siblings/ticket.js'

export type Sender = Pick<KafkaConnection, 'advance' | 'drop' | 'isKeptWaiting' | 'receivedBytes'>

/** While others wait, the sender whose turn it is must send this much in this time. */
const minBytes = 1 << 20
const patienceMs = 5000

export class LargeRequests {
  private readonly isCrowded: () => boolean
  private readonly waiting = new Set<Sender>()
  private readonly ticket: Ticket
  /** The first on this thread. It has the turn once the thread's ticket is first. */
  private current: Sender | undefined
  private timer: NodeJS.Timeout | undefined
  /** The current sender's progress when it was last fast enough. */
  private mark: { readonly receivedBytes: number; readonly atMs: number } | undefined

  constructor(isCrowded: () => boolean, ticket: Ticket) {
    this.isCrowded = isCrowded
    this.ticket = ticket
  }

  /** Whether more of the sender's request may be read. If not, its `advance` is called when its turn comes. */
  mayArrive(sender: Sender): boolean {
    const isCrowded = this.isCrowded()
    if (isCrowded && this.current === undefined) this.promote(sender)
    if (!isCrowded || (this.current === sender && this.ticket.isFirst)) {
      this.waiting.delete(sender)
      return true
    }
    this.waiting.add(sender)
    if (this.current === sender) this.askAgainSoon()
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
    this.promote(next)
    if (next === undefined) return
    this.waiting.delete(next)
    setImmediate(() => next.advance())
  }

  private promote(sender: Sender | undefined): void {
    this.current = sender
    this.mark = undefined
    if (sender === undefined) this.ticket.drop()
    else this.ticket.draw()
  }

  /** The other threads don't report the end of their turns. */
  private askAgainSoon(): void {
    this.timer ??= setTimeout(() => {
      this.timer = undefined
      this.current?.advance()
    }, 2)
  }

  /** Closes the sender if it has the turn and is too slow while others are waiting. */
  review(sender: Sender, nowMs: number): void {
    if (sender !== this.current) return
    const { mark } = this
    const { receivedBytes } = sender
    const isExcused = (this.waiting.size === 0 && this.ticket.isAlone) || !this.ticket.isFirst || sender.isKeptWaiting
    if (mark === undefined || isExcused || receivedBytes >= mark.receivedBytes + minBytes) {
      this.mark = { receivedBytes, atMs: nowMs }
    } else if (nowMs - mark.atMs >= patienceMs) {
      sender.drop('timeout', `a large request grew by less than 1 MiB in ${patienceMs} ms, while others waited for it`)
    }
  }
}
