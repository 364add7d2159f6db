/**
 * Turns connection failures into errors that say what to do.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Platform } from './platform/platform.js'
import type { ServerAddress } from './server-address.js'

/** For a socket that could not be opened. `error` is what the system threw or reported; browsers report nothing. */
export function connectError(error: unknown, address: ServerAddress, platform: Platform): StreamBusError {
  if (StreamBusError.is(error)) return error
  if (!(error instanceof Error)) return unexplained(address)
  const { name, what, remedy } = platform.causeOf(error, address.isSecure)
  const message = name === 'USAGE' ? what : `no broker answers at ${address.text}: ${what}`
  return new StreamBusError(name, message, { cause: error, ...(remedy === '' ? {} : { remedy }) })
}

function unexplained(address: ServerAddress): StreamBusError {
  const trust = address.isSecure ? ', that the browser trusts its certificate,' : ''
  const policy = 'and that the page may connect to it (Content-Security-Policy connect-src)'
  const message = `no broker answers at ${address.text}; browsers do not say why`
  return new StreamBusError('NETWORK_EXCEPTION', message, {
    remedy: `Check that a broker runs there${trust} ${policy}.`,
  })
}

/** For a peer that accepted the connection but did not finish the handshake in time. */
export function noAnswer(address: ServerAddress, timeoutMs: number): StreamBusError {
  const message = `no broker answers at ${address.text}: no answer within ${timeoutMs} ms`
  const remedy = 'Check host, port and firewalls. A stopped or stuck broker looks the same.'
  return new StreamBusError('NETWORK_EXCEPTION', message, {
    remedy: address.isSecure
      ? `The port may be one without TLS: then write HOST:PORT without wss://. ${remedy}`
      : remedy,
  })
}

/** For a failure of the program's token function. */
export function noToken(cause: unknown): StreamBusError {
  if (StreamBusError.is(cause)) return cause
  const why = cause instanceof Error ? cause.message : String(cause)
  return new StreamBusError('NETWORK_EXCEPTION', `the token function passed to connect() failed: ${why}`, {
    cause,
    remedy: 'Fix the function; the client calls it again at the next attempt to connect.',
  })
}

/** An open connection broke. */
export function brokenConnection(error: Error, address: ServerAddress, platform: Platform): StreamBusError {
  const { what, remedy } = platform.causeOf(error, address.isSecure)
  const message = `the connection to ${address.text} broke: ${what}`
  return new StreamBusError('NETWORK_EXCEPTION', message, { cause: error, remedy })
}

/** For a WebSocket that was closed without an error. */
export function endOfConnection(address: ServerAddress, code: number, reason: string): StreamBusError {
  const why = reason === '' ? `close code ${code}` : `${reason} (close code ${code})`
  return new StreamBusError('NETWORK_EXCEPTION', `the connection to ${address.text} ended: ${why}`)
}
