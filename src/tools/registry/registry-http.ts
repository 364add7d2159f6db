/**
 * The calls that commands make to a schema registry: ours, or any other with Confluent's API. They are not retried.
 * Runs on: main. Touches: the network.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Reference, SchemaType } from '#core/wire/schemas/registry-rows.js'
import { requestOf, send } from '#src/client/schemas/registry-http.js'
import type { RegistryOptions } from '#src/client/schemas/schema-types.js'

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
  private readonly options: RegistryOptions

  constructor(options: RegistryOptions) {
    this.url = options.url.replace(/\/+$/, '')
    // Without this header, Confluent Cloud leaves out the GUID.
    this.options = { ...options, headers: { ...options.headers, 'confluent-accept-unknown-properties': 'true' } }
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
      const { message, code } = Object(Object(cause).cause ?? cause)
      const what = `the registry at ${this.url} doesn't answer: ${message || code}`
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
            { remedy: 'Check the address and the login.' },
          )
    throw Object.assign(error, { status })
  }

  private async exchange(method: string, path: string, body?: object): Promise<{ status: number; text: string }> {
    const answer = await send(this.url + path, await requestOf(method, this.options, body, timeoutMs), this.options.tls)
    const pieces: Uint8Array[] = []
    let sizeBytes = 0
    for await (const piece of (answer.body ?? []) as AsyncIterable<Uint8Array>) {
      if ((sizeBytes += piece.length) > maxAnswerBytes) throw new Error(`its answer exceeds ${maxAnswerBytes} bytes`)
      pieces.push(piece)
    }
    return { status: answer.status, text: Buffer.concat(pieces).toString() }
  }
}
