/**
 * The errors for a provider's tokens. They quote single claims, and never the token.
 * Runs on: front-end threads. Touches: nothing.
 */
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

const compare = "Compare the token's claims with the broker's oidcIssuers; see docs/operating/oidc.md."

export function refused(why: string, remedy = compare): StreamBusError {
  const error = new StreamBusError('SASL_AUTHENTICATION_FAILED', `the token is not accepted: ${why}`, { remedy })
  return withReason(error, { reason: 'PROVIDER_TOKEN_REFUSED' })
}

export function expired(expiresAtMs: number, cause?: string): StreamBusError {
  const remedy = "Get a new token. If new ones fail too, compare the provider's clock with the broker's."
  const what = `the token expired at ${timeText(expiresAtMs)}`
  const error = new StreamBusError('SASL_AUTHENTICATION_FAILED', what, { remedy, cause })
  return withReason(error, { reason: 'PROVIDER_TOKEN_EXPIRED' })
}

/** Clients give up after SASL_AUTHENTICATION_FAILED, and try again after this error. */
export function postponed(why: string): StreamBusError {
  const remedy = "Try again in a moment. If it lasts, look in the broker's log."
  const error = new StreamBusError('NETWORK_EXCEPTION', `signing in isn't possible at present: ${why}`, { remedy })
  return withReason(error, { reason: 'SIGN_IN_POSTPONED', subject: why })
}

/** The client can't get a new token now, so it should try again. */
export function expiredInOutage(expiresAtMs: number): StreamBusError {
  const why = `${expired(expiresAtMs).message}, and its issuer is down`
  return withReason(postponed(why), { reason: 'EXPIRED_IN_OUTAGE', subject: why })
}

export function timeText(timeMs: number): string {
  return new Date(timeMs).toJSON() ?? 'an impossible time'
}

/** Makes a value that a stranger may have chosen fit for a log. */
export function quoted(value: unknown): string {
  if (value === undefined) return 'missing'
  const isNested = [value].flat().some((item) => typeof item === 'object' && item !== null)
  const text = isNested ? 'an object' : JSON.stringify(value)
  return (text.length > 150 ? `${text.slice(0, 150)}...` : text).replace(/[^ -~]/g, '?')
}
