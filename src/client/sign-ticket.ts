/**
 * Signs tickets on an application's server. It needs only Web Crypto, so edge functions can run it too.
 * Runs on: clients. Touches: the clock.
 */
import { parseQuantity } from '#core/base/config/quantity.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  maxTicketCharacters,
  maxTicketLifeMs,
  problemWithClaims,
  type StreamRight,
  ticketKeyContext,
} from '#core/wire/protocol/ticket-claims.js'

/** What a ticket allows. Give either `prefix` or `stream`. */
export interface TicketOptions {
  /** Your server's token. A ticket never allows more than this token does, and doesn't reveal it. */
  readonly token: string
  /** Covers every stream whose path begins with this. It must end with a slash. */
  readonly prefix?: string | undefined
  /** Covers this one stream. */
  readonly stream?: string | undefined
  /** Default: `['read']`. */
  readonly may?: readonly StreamRight[] | undefined
  /** A duration such as `'90s'`, up to `'24h'`. Default: `'15m'`. */
  readonly expiresIn?: string | undefined
  /** Who gets the ticket. Tickets of one user share a limit on connections. Default: a random name. */
  readonly user?: string | undefined
  /** Default: `streams`. */
  readonly topic?: string | undefined
}

/** What precedes the 32 bytes of an Ed25519 key in PKCS #8 (RFC 8410). */
const keyHead = [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20]

export async function signTicket(options: TicketOptions): Promise<string> {
  const { token, topic = 'streams', prefix, stream, may = ['read'], expiresIn = '15m', user, ...others } = options
  for (const name in others) throw invalid(`${name} is unknown; use prefix, stream, may, expiresIn, user or topic`)
  const lifeMs = parseQuantity(String(expiresIn), 'ms') ?? 0
  if (lifeMs <= 0 || lifeMs > maxTicketLifeMs) {
    throw invalid(`it would expire in ${expiresIn}; use a duration with a unit, such as 90s or 15m, up to 24h`)
  }
  const nowMs = Date.now()
  const times = { iat: Math.floor(nowMs / 1000), exp: Math.ceil((nowMs + lifeMs) / 1000) }
  const claims = { topic, prefix, stream, may, sub: user ?? crypto.randomUUID(), ...times }
  const problem = problemWithClaims(claims)
  if (problem !== undefined) throw invalid(problem)
  const { privateKey, publicKey } = await keysOf(token)
  const parts = [{ alg: 'EdDSA', kid: publicKey }, claims]
  const signed = parts.map((part) => base64url(bytesOf(JSON.stringify(part)))).join('.')
  const signature = await crypto.subtle.sign('Ed25519', privateKey, bytesOf(signed))
  const ticket = `${signed}.${base64url(new Uint8Array(signature))}`
  if (ticket.length > maxTicketCharacters) throw invalid(`it would have ${ticket.length} characters; shorten the path`)
  return ticket
}

/** The public key that checks a token's tickets, as base64url. */
export async function ticketKeyOf(token: string): Promise<string> {
  return (await keysOf(token)).publicKey
}

async function keysOf(given: unknown) {
  const token = typeof given === 'string' ? given.trim() : ''
  if (!/^sbt_[\w-]{43}$/.test(token)) {
    throw invalid(`the token is ${token === '' ? 'missing' : 'malformed'}; use one from \`streambus token create\``)
  }
  const seed = new Uint8Array(await crypto.subtle.digest('SHA-256', bytesOf(ticketKeyContext + token)))
  const encoded = Uint8Array.of(...keyHead, ...seed)
  const privateKey = await crypto.subtle.importKey('pkcs8', encoded, 'Ed25519', true, ['sign'])
  return { privateKey, publicKey: (await crypto.subtle.exportKey('jwk', privateKey)).x! }
}

function bytesOf(text: string) {
  return new TextEncoder().encode(text)
}

function base64url(bytes: Uint8Array): string {
  const base64 = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''))
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '')
}

function invalid(what: string): StreamBusError {
  return new StreamBusError('USAGE', `can't sign the ticket: ${what}`, { remedy: 'See docs/using/tickets.md.' })
}
