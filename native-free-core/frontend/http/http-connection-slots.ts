/**
 * Counts HTTP against the limits on connections. A socket counts from its first authenticated request until it closes.
 * Each further request that is open on it at the same time counts as one more.
 * Runs on: front-end threads. Touches: the front end's admissions.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { Connection, Connections } from '../connections/connections.js'
import type { Principal } from '../auth/principal.js'
import type { Usage } from '../connections/usage.js'
import type { Exchange, HttpConnection } from './exchange.js'

export type SlotCounter = Pick<Connections<Connection>, 'takeSlot' | 'releaseSlot'>

interface CountedSocket {
  /** The request that occupies the socket's own slot. */
  holder: Exchange | undefined
  /** All of its authenticated requests. */
  readonly open: Set<Exchange>
}

export class HttpConnectionSlots {
  private readonly counter: SlotCounter
  private readonly sockets = new WeakMap<HttpConnection, CountedSocket>()
  /** When each socket's last authenticated request ended, oldest first. */
  private readonly idle = new Map<HttpConnection, number>()

  constructor(counter: SlotCounter) {
    this.counter = counter
  }

  get hasIdle(): boolean {
    return this.idle.size > 0
  }

  /** Throws TOO_MANY_CONNECTIONS. */
  take(exchange: Exchange, principal: Principal): Usage {
    const { connection, remoteAddress } = exchange
    if (connection === undefined) return this.counter.takeSlot(exchange, principal, remoteAddress)
    const isFree = this.sockets.get(connection)?.holder === undefined
    try {
      const usage = this.counter.takeSlot(isFree ? connection : exchange, principal, remoteAddress)
      const socket = this.sockets.get(connection) ?? this.trust(connection)
      socket.holder ??= exchange
      socket.open.add(exchange)
      this.idle.delete(connection)
      return usage
    } catch (error) {
      // The socket may have been trusted under another principal, and nothing counts it any more.
      if (isFree) connection.retire()
      throw error
    }
  }

  release(exchange: Exchange, nowMs: number): void {
    const { connection } = exchange
    const socket = connection && this.sockets.get(connection)
    if (socket?.holder === exchange) socket.holder = undefined
    else this.counter.releaseSlot(exchange)
    if (socket?.open.delete(exchange) && socket.open.size === 0) this.idle.set(connection!, nowMs)
  }

  /** Closes idle sockets. Otherwise requests that need no token would let a revoked token keep its slots forever. */
  tick(nowMs: number, idleTimeoutMs: number): void {
    for (const [connection, sinceMs] of this.idle) {
      if (nowMs - sinceMs <= fixedLimits.httpStallMs) return
      if (nowMs - sinceMs <= Math.max(idleTimeoutMs, 2 * fixedLimits.httpStallMs)) connection.retire()
      else connection.cutOff()
    }
  }

  private trust(connection: HttpConnection): CountedSocket {
    const socket: CountedSocket = { holder: undefined, open: new Set() }
    this.sockets.set(connection, socket)
    connection.trust(() => {
      this.sockets.delete(connection)
      this.idle.delete(connection)
      this.counter.releaseSlot(connection)
    })
    return socket
  }
}
