/**
 * An S3 server in memory, on loopback, with faults that a test switches on and off.
 * Runs on: the test process. Touches: one port of 127.0.0.1.
 *
 * It checks the access key, the region, the time and Content-MD5. The tests with SeaweedFS check the signature itself.
 */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type OutgoingHttpHeaders, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'

export type Fault =
  /** Resets every connection. */
  | 'down'
  /** Holds requests until the fault is cleared, and then serves them. */
  | 'slow'
  /** Refuses a PUT. */
  | 'full'
  | 'throttling'
  /** These two acknowledge a PUT, and store nothing or a changed byte. */
  | 'dropping'
  | 'corrupting'
  /** Applies a request, and resets the connection instead of answering. */
  | 'losing-answers'
  | 'errors-with-200'
  /** Ends the connection in the middle of a GET's body. */
  | 'truncating'
  | 'ignoring-ranges'
  /** Acts as if the keys lacked s3:ListBucket. */
  | 'no-list-right'

export interface FakeRequest {
  readonly method: string
  /** With the archive's prefix. Empty for a listing. */
  readonly key: string
}

export interface FaultScope {
  /** The fault ends after this many requests. */
  readonly times?: number
  readonly only?: (request: FakeRequest) => boolean
}

interface Reply {
  readonly status: number
  readonly headers?: OutgoingHttpHeaders
  readonly body?: Buffer | string
}

const bucket = 'archive'
const accessKeyId = 'FAKEACCESSKEY'
const maxSkewMs = 15 * 60_000

export class FakeS3 {
  /** For the broker's environment. The last one keeps AWS's chain, if installed, away from the metadata service. */
  readonly environment = {
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: 'fake-secret-key',
    AWS_EC2_METADATA_DISABLED: 'true',
  }
  /** By their keys in the bucket, such as prod/owner. A test may change them. */
  readonly objects = new Map<string, Buffer>()
  readonly requests: FakeRequest[] = []
  connectionCount = 0
  region = 'us-east-1'
  /** How far the server's clock is ahead. */
  skewMs = 0
  /** The most keys in one page of a listing. */
  pageSize = 1000
  /** Refuses to replace or delete the objects for which it holds, as a bucket with a retention lock does. */
  isLocked: (key: string) => boolean = () => false
  /** Refuses a PUT that lacks one of these headers, as a bucket's policy can. */
  demandedHeaders: Record<string, string> = {}
  /** Set it to make the bucket versioned. Newest first. A version without a body is a delete marker. */
  versions: { readonly key: string; readonly id: string; readonly body?: Buffer }[] | undefined
  mayDeleteVersions = true
  private nextVersion = 0
  private readonly server = createServer((request, response) => {
    // A client that gives up in the middle of its request is no failure of the test.
    this.serve(request, response).catch(() => response.destroy())
  })
  private fault: { name: Fault; times: number; only: FaultScope['only'] } | undefined
  private readonly held: (() => void)[] = []

  static async start(): Promise<FakeS3> {
    const fake = new FakeS3()
    fake.server.on('connection', () => fake.connectionCount++)
    await once(fake.server.listen(0, '127.0.0.1'), 'listening')
    return fake
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port
  }

  /** Returns a value for archiveUrl. */
  url(prefix = 'prod'): string {
    return `s3://${bucket}/${prefix}?region=${this.region}&endpoint=http://127.0.0.1:${this.port}`
  }

  /** Replaces the current fault. */
  setFault(name: Fault, { times = Infinity, only }: FaultScope = {}): void {
    this.clearFault()
    this.fault = { name, times, only }
  }

  clearFault(): void {
    this.fault = undefined
    this.release()
  }

  /** Serves the requests that are held so far. */
  release(): void {
    for (const release of this.held.splice(0)) release()
  }

  async close(): Promise<void> {
    const closed = once(this.server.close(), 'close')
    this.server.closeAllConnections()
    await closed
  }

  private async serve(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL(`http://${incoming.headers.host}${incoming.url}`)
    const names = url.pathname.slice(1).split('/').map(decodeURIComponent)
    const named = url.hostname.endsWith('.localhost') ? url.hostname.split('.')[0] : names.shift()
    const request = { method: incoming.method!, key: names.join('/') }
    this.requests.push(request)
    const fault = this.takeFault(request)
    if (fault === 'down') return void incoming.socket.resetAndDestroy()
    const body = Buffer.concat(await incoming.toArray())
    if (fault === 'slow' && this.fault?.name === 'slow') await new Promise<void>((release) => this.held.push(release))
    const reply =
      this.refusal(incoming, named, fault) ??
      this.versioned(request, url.searchParams) ??
      (request.key === '' ? this.list(url.searchParams, fault) : this.apply(incoming, request.key, body, fault))
    if (fault === 'losing-answers') return void incoming.socket.resetAndDestroy()
    const bytes = Buffer.from(reply.body ?? '')
    const date = new Date(Date.now() + this.skewMs).toUTCString()
    const version = this.versions && { 'x-amz-version-id': String(this.nextVersion) }
    response.writeHead(reply.status, { date, 'content-length': bytes.length, ...version, ...reply.headers })
    if (fault === 'truncating') response.write(bytes.subarray(0, bytes.length >> 1), () => response.destroy())
    else response.end(bytes)
  }

  private takeFault(request: FakeRequest): Fault | undefined {
    const { fault } = this
    if (fault === undefined || fault.times === 0 || fault.only?.(request) === false) return undefined
    if (['full', 'dropping', 'corrupting'].includes(fault.name) && request.method !== 'PUT') return undefined
    if (['truncating', 'ignoring-ranges'].includes(fault.name) && request.method !== 'GET') return undefined
    fault.times--
    return fault.name
  }

  private refusal({ headers }: IncomingMessage, named: string | undefined, fault?: Fault): Reply | undefined {
    const [, key, region] = /Credential=([^/]*)\/\d+\/([^/]*)\/s3\//.exec(headers.authorization ?? '') ?? []
    const time = String(headers['x-amz-date']).replace(/(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:')
    if (key !== accessKeyId) return error(403, 'InvalidAccessKeyId', `<Message>${key} is unknown</Message>`)
    if (region !== this.region) return error(400, 'AuthorizationHeaderMalformed', `<Region>${this.region}</Region>`)
    if (Math.abs(Date.now() + this.skewMs - Date.parse(time)) > maxSkewMs) return error(403, 'RequestTimeTooSkewed')
    if (named !== bucket) return error(404, 'NoSuchBucket')
    if (fault === 'throttling') return error(503, 'SlowDown')
    if (fault === 'errors-with-200') return error(200, 'InternalError')
    return fault === 'full' ? error(507, 'InsufficientStorage') : undefined
  }

  private apply({ method, headers }: IncomingMessage, key: string, body: Buffer, fault?: Fault): Reply {
    if (method !== 'GET' && this.objects.has(key) && this.isLocked(key)) return error(403, 'RetentionPolicyNotMet')
    if (method === 'DELETE') {
      this.objects.delete(key)
      this.versions?.unshift({ key, id: String(this.nextVersion++) })
      return { status: 204 }
    }
    if (method === 'GET') return this.get(key, fault === 'ignoring-ranges' ? undefined : headers.range, fault)
    const md5 = createHash('md5').update(body).digest()
    if (!/SignedHeaders=\S*content-md5/.test(headers.authorization!)) return error(400, 'InvalidDigest')
    if (headers['content-md5'] !== md5.toString('base64')) return error(400, 'BadDigest')
    if (Object.entries(this.demandedHeaders).some(([name, value]) => headers[name] !== value))
      return error(403, 'AccessDenied')
    this.versions?.unshift({ key, id: String(this.nextVersion++), body })
    if (fault === 'corrupting') body[body.length >> 1]! ^= 1
    if (fault !== 'dropping') this.objects.set(key, body)
    return { status: 200, headers: { etag: `"${md5.toString('hex')}"` } }
  }

  /** Serves the requests that only a versioned bucket has. */
  private versioned({ key }: FakeRequest, query: URLSearchParams): Reply | undefined {
    const { versions = [] } = this
    if (query.has('versionId')) {
      if (!this.mayDeleteVersions) return error(403, 'AccessDenied')
      this.versions = versions.filter(({ id }) => id !== query.get('versionId'))
      const body = this.versions.find((one) => one.key === key)?.body
      if (body === undefined) this.objects.delete(key)
      else this.objects.set(key, body)
      return { status: 204 }
    }
    if (!query.has('versions')) return undefined
    const [afterKey, afterId] = [query.get('key-marker') ?? '', Number(query.get('version-id-marker'))]
    const rest = versions
      .filter((one) => one.key.startsWith(query.get('prefix')!))
      .filter((one) => one.key > afterKey || (one.key === afterKey && Number(one.id) < afterId))
      .sort((one, other) => Number(one.key > other.key) - Number(one.key < other.key))
    const page = rest.slice(0, this.pageSize)
    const rows = page.map((one) => {
      const [kind, isLatest] = [
        one.body ? 'Version' : 'DeleteMarker',
        one === versions.find((other) => other.key === one.key),
      ]
      const facts = `<Key>${escaped(one.key)}</Key><VersionId>${one.id}</VersionId><IsLatest>${isLatest}</IsLatest>`
      return `<${kind}>${facts}</${kind}>`
    })
    const last = page.at(-1)
    const next = `<NextKeyMarker>${last?.key}</NextKeyMarker><NextVersionIdMarker>${last?.id}</NextVersionIdMarker>`
    const end =
      rest.length > page.length ? `<IsTruncated>true</IsTruncated>${next}` : '<IsTruncated>false</IsTruncated>'
    return { status: 200, body: `<ListVersionsResult>${end}${rows.join('')}</ListVersionsResult>` }
  }

  private get(key: string, range: string | undefined, fault?: Fault): Reply {
    const object = this.objects.get(key)
    if (object === undefined) return fault === 'no-list-right' ? error(403, 'AccessDenied') : error(404, 'NoSuchKey')
    const etag = `"${object.length}"`
    if (range === undefined) return { status: 200, headers: { etag }, body: object }
    const [first = 0, last = 0] = range.slice('bytes='.length).split('-').map(Number)
    if (first >= object.length) return error(416, 'InvalidRange')
    const body = object.subarray(first, last + 1)
    const sent = `bytes ${first}-${first + body.length - 1}/${object.length}`
    return { status: 206, headers: { etag, 'content-range': sent }, body }
  }

  private list(query: URLSearchParams, fault?: Fault): Reply {
    if (fault === 'no-list-right') return error(403, 'AccessDenied')
    const prefix = query.get('prefix') ?? ''
    // The token has characters that need escaping, both in XML and in a URL.
    const after = query.get('continuation-token')?.slice('+/&='.length) ?? ''
    const keys = [...this.objects.keys()].filter((key) => key.startsWith(prefix) && key > after).sort()
    const page = keys.slice(0, this.pageSize)
    const isTruncated = keys.length > page.length
    const next = isTruncated ? `<NextContinuationToken>${escaped(`+/&=${page.at(-1)}`)}</NextContinuationToken>` : ''
    const rows = page.map((key) => `<Contents><Key>${escaped(key)}</Key></Contents>`).join('')
    const body = `<ListBucketResult><IsTruncated>${isTruncated}</IsTruncated>${next}${rows}</ListBucketResult>`
    return { status: 200, body }
  }
}

function error(status: number, code: string, more = ''): Reply {
  return { status, body: `<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>${code}</Code>${more}</Error>` }
}

function escaped(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&#x3E;').replaceAll("'", '&#39;')
}

/** Workers copy the environment when they start. Returns a function that undoes the change. */
export function useKeys(environment: Record<string, string>): () => void {
  const before = Object.keys(environment).map((name) => [name, process.env[name]] as const)
  Object.assign(process.env, environment)
  return () =>
    before.forEach(([name, value]) => (value === undefined ? delete process.env[name] : (process.env[name] = value)))
}
