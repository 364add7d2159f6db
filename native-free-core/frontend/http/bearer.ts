/**
 * Identifies the sender of an HTTP request by its bearer token, or else its client certificate.
 * Runs on: front-end threads. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Authenticator } from '../auth/authenticator.js'
import { nobody, type Principal } from '../auth/principal.js'
import type { Exchange } from './exchange.js'
import { isRegistryPath } from '../schemas/registry-error.js'

export function tokenIn(header = ''): string | undefined {
  return /^Bearer +(\S+)$/i.exec(header)?.[1]
}

/** The registry's clients log in with Basic, so there the password counts as a bearer token. */
export function authorizationOf(exchange: Exchange): string {
  const header = exchange.header('authorization') ?? ''
  if (!isRegistryPath(exchange.path) || !/^Basic /i.test(header)) return header
  try {
    return `Bearer ${atob(header.slice(6)).replace(/^.*:/s, '')}`
  } catch {
    return header
  }
}

/** Returns undefined if `bearerOf` can answer now, or a promise that resolves when it can. */
export function prepareBearer(authenticator: Authenticator, exchange: Exchange): Promise<void> | undefined {
  const token = tokenIn(authorizationOf(exchange))
  return token === undefined ? undefined : authenticator.prepare(token, exchange.remoteAddress)
}

/** Returns `nobody` if the request names no one. Throws what the authenticator throws. */
export function bearerOf(
  authenticator: Authenticator['forMetrics'],
  header: string,
  certificateName: string | undefined,
): Principal {
  const token = tokenIn(header)
  return token === undefined ? authenticator.atOpening(certificateName) : authenticator.authenticate(token)
}

export function requireKnown(principal: Principal): void {
  if (principal !== nobody) return
  const remedy = 'Send the header Authorization: Bearer TOKEN.'
  throw new StreamBusError('AUTHENTICATION_REQUIRED', 'the request came without a token', { remedy })
}
