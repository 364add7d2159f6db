/**
 * Chooses the transport to each broker: a WebSocket, or `fetch` for as long as WebSockets don't get through.
 * Runs on: main thread of clients, browsers, the shared worker. Touches: its tunnels.
 */
import type { Answer, CarriedRequest, Carrier } from './carrier.js'
import { FetchCarrier } from './fetch-carrier.js'
import { type OpenSocket, Tunnel } from './tunnel.js'

interface Way {
  readonly http: FetchCarrier
  tunnel?: Tunnel
  /** Set while WebSockets seem to be blocked: when to try another in the background. */
  probeAtMs?: number | undefined
}

/** Some proxies neither forward a WebSocket nor refuse it. */
const openTimeoutMs = 4000
const probeIntervalMs = 60_000

export class DirectCarrier implements Carrier {
  private readonly ways = new Map<string, Way>()
  private readonly openSocket: OpenSocket
  private readonly only: 'websocket' | 'http' | undefined

  constructor(openSocket: OpenSocket, only?: 'websocket' | 'http') {
    this.openSocket = openSocket
    this.only = only
  }

  async send(request: CarriedRequest, signal: AbortSignal): Promise<Answer> {
    signal.throwIfAborted()
    const { server } = request
    const way = this.ways.get(server) ?? { http: new FetchCarrier() }
    this.ways.set(server, way)
    if (this.only === 'http') return way.http.send(request, signal)
    if (way.probeAtMs === undefined) {
      const tunnel = this.tunnelOf(way, server)
      const error = await (this.only === 'websocket' ? tunnel.opened : openedSoon(tunnel))
      if (error === undefined) return tunnel.send(request, signal)
      if (this.only === 'websocket') throw error
    }
    const answer = await way.http.send(request, signal)
    // After a 5xx, the broker may simply be down behind a proxy that does forward WebSockets.
    if (answer.status < 500 && !signal.aborted) void this.probe(way, server)
    return answer
  }

  private tunnelOf(way: Way, server: string): Tunnel {
    if (way.tunnel === undefined || way.tunnel.hasEnded) way.tunnel = new Tunnel(server, this.openSocket)
    return way.tunnel
  }

  /** The first probe starts at once: the broker may have come back between the WebSocket and the fetch. */
  private async probe(way: Way, server: string): Promise<void> {
    if (performance.now() < (way.probeAtMs ?? 0)) return
    way.probeAtMs = performance.now() + probeIntervalMs
    if ((await this.tunnelOf(way, server).opened) === undefined) way.probeAtMs = undefined
  }

  close(): void {
    for (const { tunnel } of this.ways.values()) tunnel?.close()
  }
}

function openedSoon({ opened }: Tunnel): Promise<Error | undefined> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(new Error('the WebSocket is still opening')), openTimeoutMs)
    void opened.then(resolve).then(() => clearTimeout(timer))
  })
}
