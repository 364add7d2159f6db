/**
 * Enforces maxUntrustedSockets for a listener of the front end `ws`.
 * Runs on: main. Touches: nothing.
 */
import type { Socket as NetSocket } from 'node:net'
import { UnauthenticatedConnections } from '#core/frontend/connections/unauthenticated-connections.js'
import { plainAddress, type TransportOptions } from './transport.js'

type Limit = Pick<TransportOptions, 'maxUntrustedSockets' | 'crowdedOut'>

export class UntrustedSockets {
  private readonly limit: Limit
  private readonly sockets = new UnauthenticatedConnections<{ readonly address: string; drop(): void }>()

  constructor(limit: Limit) {
    this.limit = limit
  }

  get count(): number {
    return this.sockets.count
  }

  /**
   * Counts a new socket, and drops this one or another if there are too many. Call the returned function when the
   * socket has authenticated or closed.
   */
  add({ remoteAddress }: NetSocket, drop: () => void): () => void {
    const { sockets, limit } = this
    const added = { address: plainAddress(remoteAddress ?? ''), drop }
    const nowMs = performance.now()
    sockets.add(added, added.address, nowMs)
    const surplus = this.count > limit.maxUntrustedSockets ? sockets.surplus(nowMs) : undefined
    if (surplus !== undefined) {
      sockets.delete(surplus, surplus.address)
      limit.crowdedOut(surplus.address, limit.maxUntrustedSockets)
      surplus.drop()
    }
    return () => sockets.delete(added, added.address)
  }
}
