/**
 * Signs the requests to one bucket, and retries them with a growing, random delay.
 * Runs on: the archive worker. Touches: the network, over connections that it keeps alive.
 */
import { Agent as HttpAgent, type OutgoingHttpHeaders } from 'node:http'
import { Agent as HttpsAgent } from 'node:https'
import type { LookupFunction } from 'node:net'
import aws4 from 'aws4'
import type { Lease } from '#core/base/bytes/lease.js'
import { type BucketLocation, bucketUrlOf, hostOf } from '#core/archive/archive-url.js'
import { visibleInLine } from '#core/base/text/safe-text.js'
import { type Deadlines, exchange, type HttpResponse } from './http-exchange.js'
import { addressOf, type BucketAddress } from './s3-address.js'
import type { Warn } from './pod-role.js'
import { CredentialSource, type Credentials, type Environment, type LoadChain } from './s3-credentials.js'
import { refusalFailure, S3Failure } from './s3-failure.js'
import { type ErrorDocument, errorDocumentOf } from './s3-xml.js'
import { Denial, maxObjectBytes, unavailable } from './store-rules.js'

export interface S3Limits extends Deadlines {
  readonly maxAttempts: number
  /** The longest delay before the first retry. It doubles with each further one. */
  readonly firstDelayMs: number
  /** No retry begins later than this after the first failure. That bounds a call to a store that is down. */
  readonly retryWindowMs: number
  readonly credentialsMs: number
  readonly maxResponseBytes: number
}

export interface S3Options {
  /** The name under which the user gave the URL, for messages. */
  readonly setting: string
  readonly environment: Environment
  /** Gets the problems that fail no request yet. */
  readonly warn?: Warn | undefined
  /** Tests replace these three. */
  readonly limits?: Partial<S3Limits>
  readonly loadChain?: LoadChain
  readonly lookup?: LookupFunction
}

export interface S3Response extends HttpResponse {
  readonly error: ErrorDocument | undefined
}

export interface S3Request<T> {
  /** Continues "can't" in messages. */
  readonly what: string
  readonly rights: string
  readonly method: 'PUT' | 'GET' | 'DELETE'
  /** What follows the bucket in the URL, percent-encoded. */
  readonly path: string
  readonly headers?: OutgoingHttpHeaders
  readonly parts?: readonly Uint8Array[]
  readonly lease?: Lease | undefined
  /** Returns `refused` for a response that is no success. It may also throw an S3Failure. */
  readonly read: (response: S3Response) => T | typeof refused
}

export const refused = Symbol('refused')

const defaultLimits: S3Limits = {
  connectMs: 4000,
  stallMs: 15_000,
  totalMs: 600_000,
  maxAttempts: 7,
  firstDelayMs: 100,
  retryWindowMs: 6000,
  credentialsMs: 10_000,
  maxResponseBytes: maxObjectBytes,
}
/** S3 accepts 15 minutes. Some other stores accept less, and name no reason. */
const maxSkewMs = 4 * 60_000
/** Idle connections are closed before servers usually close them. */
const idleMs = 4000
/** A new connection usually helps, so the first attempt gets only a share of `stallMs`, and the last one all of it. */
const maxStalls = 3
const maxCauseChars = 500

export class S3Client {
  readonly url: string
  /** Whether a response has shown that the bucket keeps versions. */
  isVersioned = false
  private readonly setting: string
  private readonly address: BucketAddress
  private readonly limits: S3Limits
  private readonly credentials: CredentialSource
  private readonly agent: HttpAgent
  /** The store's clock minus ours, as far as signing needs it. */
  private skewMs = 0

  constructor(location: BucketLocation, { setting, environment, warn, limits, loadChain, lookup }: S3Options) {
    this.url = bucketUrlOf(location)
    this.setting = setting
    this.address = addressOf(location, environment)
    this.limits = { ...defaultLimits, ...limits }
    this.credentials = new CredentialSource(environment, this.limits.credentialsMs, loadChain, warn)
    const Agent = this.address.protocol === 'https' ? HttpsAgent : HttpAgent
    this.agent = new Agent({ keepAlive: true, timeout: idleMs, ...(lookup && { lookup }) })
  }

  /** Rejects with ARCHIVE_UNAVAILABLE. */
  async call<T>(request: S3Request<T>): Promise<T> {
    const { maxAttempts, firstDelayMs, retryWindowMs } = this.limits
    let [next, stalls, lastStartMs] = [request, 0, Infinity]
    let credentials: Credentials | undefined
    for (let attempt = 1; ; attempt++) {
      try {
        credentials = await this.credentials.get()
        return await this.attempt(next, credentials, (this.limits.stallMs * (stalls + 1)) / maxStalls)
      } catch (error) {
        if (!(error instanceof S3Failure)) throw error
        lastStartMs = Math.min(lastStartMs, performance.now() + retryWindowMs)
        const delayMs = (firstDelayMs * 2 ** (attempt - 1) * (1 + Math.random())) / 2
        const isInTime = error.retry === 'stalled' ? ++stalls < maxStalls : performance.now() + delayMs < lastStartMs
        const isDenied = error.retry === 'denied' || error.retry === 'locked'
        if (error.retry === 'never' || isDenied || attempt >= maxAttempts || !isInTime) {
          const what = `can't ${request.what} in ${this.url}`
          const cause = visibleInLine(withoutSecrets(error.message, credentials).slice(0, maxCauseChars))
          const remedy = error.remedy.replace('SETTING', this.setting)
          if (isDenied) throw new Denial(what, cause, remedy, { isLock: error.retry === 'locked' })
          throw unavailable(`${what}: ${cause}`, remedy)
        }
        // A server that refuses a large upload may close the connection, and its reason gets lost. So ask it first.
        if (error.retry === 'reset' && request.method === 'PUT') {
          next = { ...request, headers: { ...request.headers, Expect: '100-continue' } }
        }
        if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs))
      }
    }
  }

  private async attempt<T>(request: S3Request<T>, credentials: Credentials, stallMs: number): Promise<T> {
    const { skewMs } = this
    const response = await this.send(request, credentials, stallMs)
    const { status, headers, body } = response
    this.isVersioned ||= (headers['x-amz-version-id'] ?? 'null') !== 'null' || headers['x-amz-delete-marker'] === 'true'
    // An error can come with status 200. An object that looks like an error has an ETag.
    const isObject =
      request.method === 'GET' && status < 300 && headers.etag !== undefined && !request.path.includes('?')
    const document = isObject ? undefined : errorDocumentOf(body)
    const result = status < 300 && document !== undefined ? refused : request.read({ ...response, error: document })
    if (result !== refused) return result
    const failure = refusalFailure({ status, headers, document, rights: request.rights, region: this.address.region })
    if (status !== 400 && status !== 403) throw failure
    if (/Token|AccessKey/.test(document?.code ?? '')) this.credentials.reset()
    const seenSkewMs = Date.parse(headers.date ?? '') - Date.now()
    const toleranceMs = document?.code === 'RequestTimeTooSkewed' ? 2000 : maxSkewMs
    if (Number.isNaN(seenSkewMs) || Math.abs(seenSkewMs - skewMs) <= toleranceMs) throw failure
    this.skewMs = seenSkewMs
    throw new S3Failure(failure.message, failure.remedy, 'later')
  }

  private send(request: S3Request<unknown>, credentials: Credentials, stallMs: number): Promise<HttpResponse> {
    const { protocol, hostname, port, region } = this.address
    const { method, parts = [] } = request
    const host = hostOf(this.address)
    const target = this.address.path + request.path
    const unsigned = {
      ...request.headers,
      Host: host,
      'X-Amz-Date': new Date(Date.now() + this.skewMs).toISOString().replace(/[:-]|\.\d+/g, ''),
    }
    const { path, headers } = aws4.sign(
      { service: 's3', region, method, path: target.startsWith('/') ? target : `/${target}`, headers: unsigned },
      credentials,
    )
    const server = { protocol: `${protocol}:`, hostname: hostname.replace(/[[\]]/g, ''), port }
    return exchange({
      options: { ...server, agent: this.agent, method, path, headers },
      host,
      parts,
      lease: request.lease,
      maxResponseBytes: this.limits.maxResponseBytes,
      deadlines: { ...this.limits, stallMs },
    })
  }
}

/** A server's message may quote what we sent. Very short keys, as in a trial, would match ordinary words. */
function withoutSecrets(text: string, credentials: Credentials | undefined): string {
  return [credentials?.sessionToken, credentials?.secretAccessKey, credentials?.accessKeyId].reduce<string>(
    (rest, secret = '') => (secret.length < 8 ? rest : rest.replaceAll(secret, '***')),
    text,
  )
}
