/**
 * Calls the HTTP API of the broker that served the page, with the page's token.
 * Runs on: browsers. Touches: the broker, over HTTP.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { currentToken } from '../frame/session.js'

export interface HttpOptions {
  readonly method?: string
  /** It is sent as JSON. */
  readonly body?: unknown
  readonly headers?: Readonly<Record<string, string>>
  readonly signal?: AbortSignal | undefined
}

/** `path` follows /v1. Rejects with the broker's error, which has a `registryCode` on the registry's paths. */
export async function callHttp(
  path: string,
  { method = 'GET', body, signal, ...more }: HttpOptions,
): Promise<Response> {
  const token = await currentToken()
  const headers = {
    ...(token && { authorization: `Bearer ${token}` }),
    ...(body !== undefined && { 'content-type': 'application/json' }),
    ...more.headers,
  }
  const sent = body === undefined ? null : JSON.stringify(body)
  const answer = await fetch(`/v1${path}`, { method, headers, body: sent, signal: signal ?? null })
  if (answer.ok) return answer
  const { name, message, detail, error_code: registryCode } = await answer.json()
  throw Object.assign(new StreamBusError(name, message ?? detail, { remedy: '' }), { registryCode })
}
