/**
 * Serves the REST API to callers whom the broker knows as admins.
 * Runs on: main. Touches: a listener, and a connection to the broker for each request.
 */
import { once } from 'node:events'
import { createServer, type IncomingMessage, METHODS, maxHeaderSize, type Server, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { isLoopbackAddress } from '#core/frontend/auth/addresses.js'
import { Api, type DescribeSessionResponse, readDescribeSessionResponse } from '#core/wire/protocol/codecs.generated.js'
import { connect, type ConnectOptions, StreamBusError } from '#src/client/index.js'
import { maxConfigBytes } from './check-config.js'
import { failure, isObject, reasonOf } from './connector.js'
import { type Manager, Refusal } from './manager.js'
import { type Answer, routes } from './rest-routes.js'

export interface RestOptions {
  readonly host: string
  readonly port: number
  readonly tls: { readonly cert: string; readonly key: string } | undefined
  readonly insecure: boolean
  readonly broker: ConnectOptions
}

const maxConnections = 64
const requestTimeoutMs = 10_000

export async function serveRest(manager: Manager, options: RestOptions): Promise<Server> {
  const { host, port, tls } = options
  await checkExposure(options)
  const limits = {
    maxHeaderSize: Math.max(maxHeaderSize, fixedLimits.httpHeaderBytes),
    requestTimeout: requestTimeoutMs,
    connectionsCheckingInterval: requestTimeoutMs,
  }
  const server = tls === undefined ? createServer(limits) : createTlsServer({ ...limits, ...tls })
  server.maxConnections = maxConnections
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    // A pipelined request has no socket yet. Refusing it bounds the work in progress by the connections.
    if (response.socket === null) return void request.socket.destroy()
    void answer(manager, options, request)
      .catch(errorAnswer)
      .then(([status, body]) => {
        if (status === 401) response.setHeader('www-authenticate', 'Basic realm="StreamBus"')
        const type = typeof body === 'string' ? 'text/plain; version=0.0.4' : 'application/json'
        response.writeHead(status, { 'content-type': type, 'x-content-type-options': 'nosniff' })
        response.end(typeof body === 'string' ? body : JSON.stringify(body))
      })
  })
  await once(server.listen(port, host), 'listening').catch((error: unknown) => {
    throw failure(reasonOf(error), 'Choose another --port or --host.')
  })
  return server
}

async function checkExposure({ host, tls, insecure, broker }: RestOptions): Promise<void> {
  if (insecure || isLoopbackAddress(host)) return
  if (tls === undefined)
    throw failure(
      `on ${host}, tokens would cross the network unencrypted`,
      'Pass --api-cert and --api-key, or --insecure.',
    )
  if ((await sessionOf(broker, undefined))?.isAdmin) {
    throw failure(`on ${host}, anybody could change connectors`, 'Give the broker tokens, or pass --insecure.')
  }
}

/** Undefined if the broker refuses the token. */
async function sessionOf(
  { servers, tls }: ConnectOptions,
  token: string | undefined,
): Promise<DescribeSessionResponse | undefined> {
  // The worker's own certificate is left out, because the caller would get its rights.
  const { cert: _cert, key: _key, ...trust } = tls ?? {}
  try {
    const client = await connect({ servers, token, tls: tls && trust, discover: false })
    const call = {
      api: Api.DescribeSession,
      write: (): void => {},
      read: readDescribeSessionResponse,
      isRepeatable: true,
    }
    try {
      return await client.connection.request(call)
    } finally {
      await client.close()
    }
  } catch (error) {
    if (StreamBusError.from(error).name.includes('AUTHENTICATION')) return undefined
    throw error
  }
}

function tokenOf({ headers }: IncomingMessage): string | undefined {
  const [, scheme, value] = /^(bearer|basic) +(\S+)$/i.exec(headers.authorization ?? '') ?? []
  return scheme?.toLowerCase() === 'basic'
    ? Buffer.from(value!, 'base64')
        .toString()
        .replace(/^[^:]*:/, '')
    : value
}

async function admit(request: IncomingMessage, options: RestOptions): Promise<string> {
  const { origin, host = '' } = request.headers
  // Any web page can reach loopback, also under a name of its own that it points there.
  if (origin !== undefined) throw new Refusal(403, 'web pages may not call this API', 'Call it from a server.')
  if (isLoopbackAddress(options.host) && !isLoopbackAddress(host.replace(/:\d+$|[[\]]/g, ''))) {
    throw new Refusal(403, `the Host header is "${host}"`, 'Use 127.0.0.1 or localhost.')
  }
  const session = await sessionOf(options.broker, tokenOf(request))
  const remedy = "Send an admin's token as Bearer, or as the password of Basic."
  if (session === undefined) throw new Refusal(401, 'the token is missing or wrong', remedy)
  if (session.seesBroker && request.method === 'GET' && request.url === '/metrics') return session.principal
  if (!session.isAdmin) throw new Refusal(403, `${session.principal} is not an admin`, remedy)
  return session.principal
}

async function answer(manager: Manager, options: RestOptions, request: IncomingMessage): Promise<Answer> {
  const [path = '', search] = request.url!.split('?')
  if (path === '/health') return [200, { status: 'healthy', message: 'The worker is running.' }]
  const principal = await admit(request, options)
  const parts = path.split('/').filter((part) => part !== '')
  const pattern = `/${parts.map((part, index) => (index === 1 ? '*' : part)).join('/')}`
  const route = routes[`${request.method} ${pattern}`]
  if (route === undefined) {
    const methods = METHODS.filter((method) => `${method} ${pattern}` in routes)
    const remedy = methods.length > 0 ? `Use ${methods.join(' or ')}.` : 'See docs/using/connect.md.'
    throw new Refusal(404, `there is no route ${request.method} ${path}`, remedy)
  }
  const result = await route({
    manager,
    name: parts[1] ?? '',
    query: new URLSearchParams(search),
    body: await bodyOf(request),
  })
  if (request.method !== 'GET') manager.context.log(`${request.method} ${path} by ${principal}`)
  return result
}

async function bodyOf(request: AsyncIterable<Buffer>): Promise<Record<string, unknown>> {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  for await (const chunk of request) if ((sizeBytes += chunk.length) <= maxConfigBytes) chunks.push(chunk)
  if (sizeBytes > maxConfigBytes)
    throw new Refusal(413, `the body has ${sizeBytes} bytes`, `Send at most ${maxConfigBytes}.`)
  try {
    const body: unknown = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(Buffer.concat(chunks)) || '{}')
    if (isObject(body)) return body
  } catch {
    // The parser's message quotes the body, which may hold a secret.
  }
  throw failure('the body is not a JSON object in UTF-8', 'Check its quotes, commas and encoding.')
}

function errorAnswer(error: unknown): Answer {
  const { name, retriable } = StreamBusError.from(error)
  const status = error instanceof Refusal ? error.status : name === 'USAGE' ? 400 : retriable ? 503 : 500
  return [status, { error_code: status, message: reasonOf(error) }]
}
