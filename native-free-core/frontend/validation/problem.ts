/**
 * Errors as problem details (RFC 9457), made from the error table.
 * Runs on: front-end threads. Touches: nothing.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Headers } from '../http/call.js'

export const problemType = 'application/problem+json'

/** `brokers` lists where else the client can try. */
export function problemText(
  error: StreamBusError,
  status: number,
  brokers?: readonly string[],
  mayBeStored?: boolean,
): string {
  const { name, code, message: detail, remedy, retriable } = error
  const title = errorTable[name].meaning
  const type = `/v1/errors/${name}`
  return JSON.stringify({ type, title, status, detail, name, code, remedy, retriable, brokers, mayBeStored })
}

export function problemHeaders(status: number): Headers {
  const headers = { 'content-type': problemType }
  if (status === 401) return { ...headers, 'www-authenticate': 'Bearer realm="streambus"' }
  return status === 429 || status === 503 ? { ...headers, 'retry-after': '1' } : headers
}

export function invalid(what: string): StreamBusError {
  return new StreamBusError('INVALID_REQUEST', what)
}

/** Formats a value from a client for an error message. */
export function shown(value: unknown): string {
  if (typeof value === 'object' && value !== null) return Array.isArray(value) ? 'an array' : 'an object'
  const text = JSON.stringify(value) ?? 'missing'
  return text.length > 100 ? `${text.slice(0, 100)}...` : text
}
