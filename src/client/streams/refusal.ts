/**
 * Turns the broker's problem details, or a proxy's error page, into an error.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { mayBeStored } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TunnelHeaders } from '#core/wire/protocol/tunnel-frame.js'

interface Problem {
  readonly code: number
  readonly status: number
  readonly detail: string
  readonly remedy: string
  readonly retriable: boolean
}

export interface Refusal {
  readonly status: number
  readonly headers: TunnelHeaders
}

const refusals = new WeakMap<object, Refusal>()

/** Returns the broker's status and headers, or undefined if the error didn't come from a broker. */
export function refusalOf(error: unknown): Refusal | undefined {
  return StreamBusError.is(error) ? refusals.get(error) : undefined
}

/** Returns the error of a write whose earlier attempt may have been carried out. */
export function inDoubt(error: unknown): unknown {
  if (!StreamBusError.is(error)) return error
  const [copy, refusal] = [mayBeStored(error), refusals.get(error)]
  if (refusal !== undefined) refusals.set(copy, refusal)
  return copy
}

export function isGone(error: unknown): boolean {
  const status = refusalOf(error)?.status
  return status === 404 || status === 410
}

export function errorOf(text: string, { status, headers }: Refusal): StreamBusError {
  const problem = problemIn(text)
  if (problem === undefined) return foreignError(status)
  const { code, detail, remedy, retriable } = problem
  const error = new StreamBusError(StreamBusError.fromCode(code, detail).name, detail, { remedy, retriable })
  refusals.set(error, { status: problem.status, headers })
  return error
}

function problemIn(text: string): Problem | undefined {
  try {
    const problem = JSON.parse(text) as Problem
    return typeof problem.code === 'number' && typeof problem.detail === 'string' ? problem : undefined
  } catch {
    return undefined
  }
}

export function foreignError(status: number): StreamBusError {
  if (status === 413) {
    const remedy = 'Append smaller items.'
    return new StreamBusError('MESSAGE_TOO_LARGE', 'the append is too large for the broker or its proxy', { remedy })
  }
  return new StreamBusError('NETWORK_EXCEPTION', `an answer with status ${status} is not about a stream`, {
    remedy: 'Check the address, the proxy, and that the broker is running.',
    retriable: status >= 500 || status === 408 || status === 429,
  })
}
