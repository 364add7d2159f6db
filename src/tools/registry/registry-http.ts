/**
 * Calls a schema registry over HTTP: ours, or any other with Confluent's API.
 * Runs on: main. Touches: the network.
 */
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest, type RequestOptions } from 'node:https'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Reference, SchemaType } from '#core/wire/schemas/registry-rows.js'

export interface RegisteredVersion {
  readonly subject: string
  readonly version: number
  readonly id: number
  /** Confluent's registry has it from 8.0 on. */
  readonly guid?: string
  readonly schema: string
  /** Other registries leave it out for Avro. */
  readonly schemaType?: SchemaType
  readonly references?: readonly Reference[]
}

const timeoutMs = 60_000
const maxAnswerBytes = 128 << 20

export function subjectPath(subject: string): string {
  return `/subjects/${encodeURIComponent(subject)}`
}

export function statusOf(error: unknown): number | undefined {
  return Object(error).status
}

export class RegistryHttp {
  readonly url: string
  private readonly optionsOf: () => Promise<RequestOptions>

  /** `optionsOf` returns the login and the TLS settings. */
  constructor(url: string, optionsOf: () => Promise<RequestOptions>) {
    this.url = url.replace(/\/+$/, '')
    this.optionsOf = optionsOf
  }

  /** Returns undefined if the registry doesn't have it. */
  find<Answer>(path: string, body?: object): Promise<Answer | undefined> {
    return this.send<Answer>(body === undefined ? 'GET' : 'POST', path, body).catch((error: unknown) => {
      if (statusOf(error) !== 404) throw error
      return undefined
    })
  }

  async send<Answer>(method: string, path: string, body?: object): Promise<Answer> {
    const { status, text } = await this.exchange(method, path, body).catch((cause: unknown) => {
      const what = `the registry at ${this.url} doesn't answer: ${Object(cause).message || Object(cause).code}`
      throw new StreamBusError('NETWORK_EXCEPTION', what, { cause, remedy: 'Check its address and certificate.' })
    })
    let answer: Answer | undefined
    try {
      answer = JSON.parse(text)
    } catch {
      // A proxy may answer with a page.
    }
    if (status === 200 && answer !== undefined) return answer
    const { message } = Object(answer)
    const error =
      typeof message === 'string'
        ? new StreamBusError('INVALID_REQUEST', message, { remedy: 'See docs/using/schemas.md.' })
        : new StreamBusError(
            'INVALID_REQUEST',
            `${this.url} answers with status ${status}, and not as a schema registry`,
            { remedy: 'Check the address and the login. StreamBus has a registry from release 0.18 on.' },
          )
    throw Object.assign(error, { status })
  }

  private async exchange(
    method: string,
    path: string,
    body: object | undefined,
  ): Promise<{ status: number; text: string }> {
    const options = { ...(await this.optionsOf()), method, signal: AbortSignal.timeout(timeoutMs) }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const request = (this.url.startsWith('https:') ? httpsRequest : httpRequest)(this.url + path, options, resolve)
      request
        .setHeader('content-type', 'application/vnd.schemaregistry.v1+json')
        // Without it, Confluent Cloud leaves out the GUID.
        .setHeader('confluent-accept-unknown-properties', 'true')
        .on('error', reject)
        .end(JSON.stringify(body))
    })
    let text = ''
    for await (const piece of response.setEncoding('utf8')) {
      if ((text += piece).length > maxAnswerBytes) throw new Error(`its answer exceeds ${maxAnswerBytes} bytes`)
    }
    return { status: response.statusCode ?? 0, text }
  }
}
