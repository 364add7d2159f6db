/**
 * Replaces an OpenID provider's token on an open connection before it expires.
 * Runs on: main thread of clients, the console. Touches: the program's token function, the connection.
 * The bundles for browsers leave this out, so a page connects again when its token expires.
 */
import { Api, writeAuthenticateRequest } from '#core/wire/protocol/codecs.generated.js'
import type { Connection } from './connection.js'
import type { Link } from './link.js'

interface Renewal {
  readonly expiresAtMs: number
  dueMs: number
}

/** The fraction of a token's remaining time after which the next one is fetched. */
const renewalShare = 2 / 3
const minPauseMs = 250
const maxPauseMs = 10_000

const renewals = /* @__PURE__ */ new WeakMap<Link, Renewal>()
/** Each listener receives its connection's new tokens. */
export const tokenListeners = /* @__PURE__ */ new WeakMap<Connection, (token: string) => void>()

/** Call it with a link's first token, and each accepted one. Tokens that state no expiry are never renewed. */
export function planRenewal(connection: Connection, link: Link, token = ''): void {
  const { expiresAtMs, lifeMs } = timesOf(token)
  if (Number.isNaN(expiresAtMs)) return
  const nowMs = Date.now()
  // The token's whole life bounds the error of this machine's clock.
  const leftMs = expiresAtMs > nowMs ? Math.min(expiresAtMs - nowMs, lifeMs || Infinity) : lifeMs || maxPauseMs
  renewals.set(link, { expiresAtMs, dueMs: nowMs + Math.max(minPauseMs, leftMs * renewalShare) })
  tokenListeners.get(connection)?.(token)
}

export function renewIfDue(connection: Connection, link: Link | undefined, nowMs: number): void {
  if (link === undefined || !connection.isReady) return
  const renewal = renewals.get(link)
  if (renewal === undefined || nowMs < renewal.dueMs) return
  // The function may never return.
  renewal.dueMs = nowMs + maxPauseMs
  void renew(connection, link, renewal)
}

/** Never rejects. If the function keeps failing, the broker ends the connection, and the next attempt reports why. */
async function renew(connection: Connection, link: Link, renewal: Renewal): Promise<void> {
  const token = (await connection.credentials().catch(() => undefined))?.token ?? ''
  if (!link.isOpen || !connection.isReady || renewals.get(link) !== renewal) return
  if (timesOf(token).expiresAtMs > renewal.expiresAtMs) {
    const handler = { succeeded: () => planRenewal(connection, link, token), failed: () => retryLater(renewal) }
    connection.start(Api.Authenticate, (body) => writeAuthenticateRequest(body, { mechanism: 'TOKEN', token }), handler)
  } else retryLater(renewal)
}

/** The provider is out of reach, or the function has cached the old token. Asks most often around the expiry. */
function retryLater(renewal: Renewal): void {
  const pauseMs = Math.abs(renewal.expiresAtMs - Date.now()) / 3
  renewal.dueMs = Date.now() + Math.min(maxPauseMs, Math.max(minPauseMs, pauseMs))
}

/** A time is NaN if the token doesn't state it. */
export function timesOf(token: string): { expiresAtMs: number; lifeMs: number } {
  try {
    const { exp, iat } = JSON.parse(atob(token.split('.')[1]!.replaceAll('-', '+').replaceAll('_', '/')))
    return { expiresAtMs: exp * 1000, lifeMs: (exp - iat) * 1000 }
  } catch {
    return { expiresAtMs: Number.NaN, lifeMs: Number.NaN }
  }
}
