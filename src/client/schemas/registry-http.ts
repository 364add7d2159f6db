/**
 * Sends requests to a schema registry, and retries them while it is unavailable.
 * Runs on: main thread of clients, browsers. Touches: the network.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { backoffMs } from '#core/client/backoff.js'
import type { Client } from '../client.js'
import type { TlsOptions } from '../platform/platform.js'
import type { RegistryOptions } from './schema-types.js'

/** Called for each attempt, because a client may have moved to another broker, or have a new token. */
export type Locate = () => Promise<RegistryOptions>

interface HttpRequest {
  readonly method: string
  readonly headers: Record<string, string>
  readonly body: string | null
  readonly signal: AbortSignal
}

/** The part of a `Response` that a request with certificates has too. */
export interface HttpAnswer {
  readonly status: number
  readonly body: unknown
  text(): Promise<string>
}

const backoff = { firstMs: 50, maxMs: 2000 }
const attemptMs = 10_000

export function registryOfClient({ connection }: Client): Locate {
  return async () => {
    if (connection.state === 'closed')
      throw new StreamBusError('USAGE', "the registry's client is closed", {
        remedy: 'Make the codec from an open client.',
      })
    const url = `${new URL(connection.address.url).origin.replace('ws', 'http')}/v1/registry`
    return { url, ...(await connection.credentials()) }
  }
}

/** Posts `body`, if there is one. Resolves with undefined for what the registry doesn't have. */
export async function ask<Result>(locate: Locate, path: string, body?: object): Promise<Result | undefined> {
  const startMs = Date.now()
  for (let attempt = 0; ; attempt++) {
    const { timeoutMs = 30_000, ...options } = await locate()
    const url = options.url.replace(/\/$/, '') + path
    const request = await requestOf(body === undefined ? 'GET' : 'POST', options, body, Math.min(attemptMs, timeoutMs))
    const [status, text] = await send(url, request, options.tls)
      .then(async (answer) => [answer.status, await answer.text()] as const)
      .catch((error: unknown) => [0, String((error as Error).cause ?? error)] as const)
    const json = parsed(text)
    if (status === 200 && json !== undefined) return json as Result
    // A plain 404 means a wrong URL, and says nothing about a schema.
    if (status === 404 && Number(json?.error_code) > 40_400) return undefined
    const reason = (json?.message ?? text).slice(0, 2000)
    const error = errorOf(status, `${url} ${status === 0 ? "can't be reached" : `answers ${status}`}: ${reason}`)
    if (!error.retriable || Date.now() - startMs >= timeoutMs) throw error
    await new Promise((resolve) => setTimeout(resolve, backoffMs(attempt, backoff, Math.random())))
  }
}

function errorOf(status: number, message: string): StreamBusError {
  if (status === 409 || status === 422) return new StreamBusError('USAGE', message, { remedy: 'Change the schema.' })
  if (status === 401 || status === 403) {
    const remedy = "Check the token. Registering needs permission to write to the subject's topic."
    return new StreamBusError('TOPIC_AUTHORIZATION_FAILED', message, { remedy })
  }
  const isPassing = [0, 408, 429].includes(status) || status >= 500
  const remedy = 'Check that a schema registry runs at this URL.'
  return new StreamBusError(isPassing ? 'NETWORK_EXCEPTION' : 'USAGE', message, { remedy })
}

function parsed(text: string): { error_code?: number; message?: string } | undefined {
  try {
    return JSON.parse(text) as object
  } catch {
    return undefined
  }
}

export async function requestOf(
  method: string,
  options: RegistryOptions,
  body: object | undefined,
  limitMs: number,
): Promise<HttpRequest> {
  const token = (typeof options.token === 'function' ? await options.token() : options.token)?.trim()
  return {
    method,
    headers: {
      ...(body && { 'content-type': 'application/json' }),
      ...(token && { authorization: `Bearer ${token}` }),
      ...options.headers,
    },
    body: body === undefined ? null : JSON.stringify(body),
    signal: AbortSignal.timeout(limitMs),
  }
}

export function send(url: string, request: HttpRequest, tls: TlsOptions | undefined): Promise<HttpAnswer> {
  const hasCertificates = tls !== undefined && url.startsWith('https:') && 'process' in globalThis
  return hasCertificates ? sendWithCertificates(url, request, tls) : fetch(url, { ...request, redirect: 'manual' })
}

/** The part of Node.js that `sendWithCertificates` uses. Pages are compiled without its types. */
interface NodeModules {
  getBuiltinModule(name: 'node:stream/consumers'): { text(stream: unknown): Promise<string> }
  getBuiltinModule(name: 'node:https'): {
    request(
      url: string,
      options: object,
      onResponse: (response: { statusCode?: number }) => void,
    ): { on(event: 'error', listener: (error: Error) => void): { end(body: string | null): void } }
  }
}

/** `fetch` takes no certificates. An import of the module would break the bundles of pages. */
async function sendWithCertificates(
  url: string,
  { body, ...request }: HttpRequest,
  tls: TlsOptions,
): Promise<HttpAnswer> {
  const node: NodeModules = Reflect.get(globalThis, 'process')
  const https = node.getBuiltinModule('node:https')
  const { text } = node.getBuiltinModule('node:stream/consumers')
  const given = Object.entries({ ...tls, servername: tls.serverName }).filter(([, value]) => value !== undefined)
  return new Promise((resolve, reject) => {
    const sent = https.request(url, { ...Object.fromEntries(given), ...request }, (response) => {
      resolve({ status: response.statusCode ?? 0, body: response, text: () => text(response) })
    })
    sent.on('error', reject).end(body)
  })
}
