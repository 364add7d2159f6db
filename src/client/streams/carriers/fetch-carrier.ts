/**
 * Carries requests to one broker with `fetch`.
 * Runs on: main thread of clients, browsers, the shared worker. Touches: the network.
 */
import { type Answer, type CarriedRequest, headersOf, noConnectionToSpare } from './carrier.js'

/** A browser opens six HTTP/1.1 connections to a host. Two stay free for writes, for polling and for the page. */
const maxLiveAnswers = 4

export class FetchCarrier {
  private liveCount = 0

  async send(request: CarriedRequest, signal: AbortSignal): Promise<Answer> {
    signal.throwIfAborted()
    const { server, target, method, body = null } = request
    if (request.isLive) {
      if (this.liveCount >= maxLiveAnswers && hasFewConnections(server)) {
        return { status: noConnectionToSpare, headers: {}, transport: 'http', read: async () => undefined }
      }
      this.liveCount++
      signal.addEventListener('abort', () => this.liveCount--)
    }
    const init = { method, headers: headersOf(request), body, signal, cache: 'no-store', redirect: 'manual' } as const
    const response = await fetch(server + target, init)
    // Following a redirect would turn a POST into a GET, whose success would look like an acknowledgement.
    if (response.type === 'opaqueredirect') throw new Error('the request was redirected')
    const headers: Record<string, string> = {}
    response.headers.forEach((value, name) => (headers[name] = value))
    const reader = response.body?.getReader()
    return { status: response.status, headers, transport: 'http', read: async () => (await reader?.read())?.value }
  }
}

/** True in a browser, unless an earlier answer of this server is known to have come over HTTP/2 or HTTP/3. */
function hasFewConnections(server: string): boolean {
  if (!('isSecureContext' in globalThis)) return false
  const entries: readonly { name: string; nextHopProtocol?: string }[] = performance.getEntries()
  return !entries.some(
    ({ name, nextHopProtocol = '' }) => name.startsWith(`${server}/`) && /^h[23]/.test(nextHopProtocol),
  )
}
