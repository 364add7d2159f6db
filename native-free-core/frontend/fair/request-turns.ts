/**
 * Takes requests of HTTP and gRPC through the thread's gate. A socket carries a limited number of open requests, so
 * delaying the answers slows its client down. That includes refusals.
 * Runs on: main. Touches: the thread's gate; connections that flood it.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Exchange } from '../http/exchange.js'
import type { Account } from './account.js'
import type { ThreadGate } from './thread-gate.js'

/** Roughly what it costs to parse a request and to send its answer, which happens outside of its step. */
const transportMs = 0.04
/** A connection with fewer waiting requests is never taken for a flood. */
const fewRequests = 16

/** The waiting requests of one connection, and the account of the newest. */
interface Waiting {
  count: number
  account: Account
}

export class RequestTurns {
  private readonly turns: ThreadGate
  private readonly waiting = new WeakMap<object, Waiting>()
  private unadmittedCount = 0

  constructor(turns: ThreadGate) {
    this.turns = turns
  }

  /** Returns an account if the connection has so many waiting requests that even checking a token should wait. */
  accountOfBacklog({ connection, body }: Exchange): Account | undefined {
    const waiting = connection && this.waiting.get(connection)
    const mayWait = body.isComplete && this.unadmittedCount < fixedLimits.httpWaitingRequests / 2
    return mayWait && waiting !== undefined && waiting.count >= fewRequests ? waiting.account : undefined
  }

  /** For a request that counts against its principal's limits. */
  run(exchange: Exchange, account: Account, task: () => void): void {
    const step = (): void => {
      task()
      this.turns.reserve(transportMs)
    }
    // A tunnel's frame has already had its turn, and its requests must keep their order.
    if (exchange.tunnel !== undefined) task()
    else if (this.turns.tryEnter(account, 'request')) step()
    else this.wait(exchange, account, step)
  }

  /** For a request that no other limit counts: one that is refused, or needs no token. */
  runUnadmitted(exchange: Exchange, account: Account, task: () => void): void {
    const { connection } = exchange
    if (this.unadmittedCount >= fixedLimits.httpWaitingRequests) {
      if ((this.waiting.get(connection ?? exchange)?.count ?? 0) >= fewRequests) return connection?.cutOff()
      if (this.unadmittedCount >= 2 * fixedLimits.httpWaitingRequests) return task()
    }
    this.unadmittedCount++
    this.run(exchange, account, () => {
      this.unadmittedCount--
      if (!exchange.isOver) task()
    })
  }

  private wait(exchange: Exchange, account: Account, step: () => void): void {
    const lane = exchange.connection ?? exchange
    const waiting = this.waiting.get(lane) ?? { count: 0, account }
    const counted = (): void => {
      waiting.count--
      step()
    }
    this.waiting.set(lane, waiting)
    waiting.count++
    waiting.account = account
    this.turns.wait(account, 'request', counted, lane)
    // A cancelled request frees its place on the socket, but stays here until its turn.
    if (waiting.count > fixedLimits.httpWaitingRequests) exchange.connection?.cutOff()
  }
}
