/**
 * Checks a ticket: a JSON Web Token, signed with Ed25519. The signature is checked before any claim is read.
 * Runs on: front-end threads. Touches: nothing.
 */
import { oidcLimits } from '#core/base/config/oidc-limits.js'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import {
  maxTicketCharacters,
  maxTicketLifeMs,
  problemWithClaims,
  type TicketClaims,
} from '#core/wire/protocol/ticket-claims.js'

/** The core has no cryptography of its own. Keys and signatures are base64url. */
export interface TicketCrypto {
  textOf(base64url: string): string
  verify(publicKey: string, signed: string, signature: string): boolean
}

export interface Ticket extends TicketClaims {
  /** The signer's public key, as in the tokens file. */
  readonly key: string
}

/** How far the signer's clock may be ahead when it signs for the longest time allowed. */
const clockSlackMs = 300_000
const ticketForm = /^([\w-]+)\.([\w-]+)\.([\w-]{86})$/
/** A claim that we ignored might be one that was meant to restrict the ticket. */
const knownClaims: readonly string[] = ['topic', 'prefix', 'stream', 'may', 'sub', 'exp', 'iat', 'iss', 'jti']

const formRemedy =
  "Create tickets with signTicket() or `streambus ticket`. For an OpenID provider's token, set oidcIssuers."

export function looksLikeTicket(text: string): boolean {
  return text.length <= maxTicketCharacters && text.startsWith('ey')
}

/** For a broker without issuers. A provider's token has an audience or token_use, and lacks a ticket's claim `may`. */
export function refuseProviderToken(text: string, platform: TicketCrypto): void {
  if (!text.startsWith('ey') || text.length > oidcLimits.tokenCharacters) return
  const claims = platform.textOf(text.split('.')[1] ?? '')
  if (!/"(aud|token_use)":/.test(claims) || claims.includes('"may"')) return
  const why = "the token seems to be from an OpenID provider, but the broker's oidcIssuers is not set"
  const error = new StreamBusError('SASL_AUTHENTICATION_FAILED', why, { remedy: 'See docs/operating/oidc.md.' })
  throw withReason(error, { reason: 'PROVIDER_TOKEN_REFUSED' })
}

/** Throws SASL_AUTHENTICATION_FAILED. The caller checks whether the ticket has expired. */
export function readTicket(
  text: string,
  platform: TicketCrypto,
  isKnownKey: (key: string) => boolean,
  nowMs: number,
): Ticket {
  const [, head, payload, signature] = ticketForm.exec(text) ?? []
  if (head === undefined) throw refused('it is incomplete, or not a JSON Web Token signed with Ed25519', formRemedy)
  const { alg, kid: key } = objectIn(platform.textOf(head))
  if (alg !== 'EdDSA' || typeof key !== 'string') throw refused('its header needs "alg": "EdDSA" and a kid', formRemedy)
  if (!isKnownKey(key)) {
    const remedy =
      'Sign with a token whose entry in the tokens file has a ticketKey. `streambus token create` adds one.'
    throw refused("the broker doesn't know the key that signed it", remedy)
  }
  if (!platform.verify(key, `${head}.${payload}`, signature!)) throw refused('its signature is wrong')
  const claims = objectIn(platform.textOf(payload!))
  requireClaims(claims)
  if (claims.exp * 1000 > nowMs + maxTicketLifeMs + clockSlackMs) throw refused('it is valid for more than 24 hours')
  return { ...claims, may: [...new Set(claims.may)], key }
}

function requireClaims(claims: object): asserts claims is TicketClaims {
  const unknown = Object.keys(claims).find((name) => !knownClaims.includes(name))
  const problem = unknown === undefined ? problemWithClaims(claims) : `the claim "${unknown.slice(0, 40)}" is unknown`
  if (problem !== undefined) throw refused(problem)
}

function objectIn(json: string): Record<string, unknown> {
  try {
    return { ...JSON.parse(json) }
  } catch {
    throw refused("it doesn't contain JSON")
  }
}

function refused(why: string, remedy = 'Create tickets with signTicket() or `streambus ticket`.'): StreamBusError {
  return new StreamBusError('SASL_AUTHENTICATION_FAILED', `the ticket is not accepted: ${why}`, { remedy })
}
