/**
 * What the streams of one client share: the carrier, the choice of broker, and tickets. Pages load it on first use.
 * Runs on: main thread of clients, browsers. Touches: the carrier.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { tunnelSubprotocol } from '#core/wire/protocol/tunnel-frame.js'
import type { OptionNames } from '../check-options.js'
import type { Token } from '../link.js'
import type { Platform } from '../platform/platform.js'
import type { StreamClientOptions, StreamOptions, StreamTransport } from '../stream-types.js'
import type { Endpoint, StreamProducer } from './attempts.js'
import { BrokerWatch } from './broker-watch.js'
import { Brokers } from './brokers.js'
import type { Carrier } from './carriers/carrier.js'
import { DirectCarrier } from './carriers/direct-carrier.js'
import { SharedCarrier } from './carriers/shared-carrier.js'
import { connectToWorker } from './carriers/worker-port.js'
import { Credentials } from './credentials.js'
import { Scope } from './scope.js'
import { StreamHandle } from './stream-handle.js'

const clientNames: OptionNames<StreamClientOptions> = {
  server: 1,
  servers: 1,
  token: 1,
  tls: 1,
  transport: 1,
  workerUrl: 1,
  requestTimeoutMs: 1,
  onStateChange: 1,
}
const streamNames: OptionNames<StreamOptions> = { topic: 1, contentType: 1, token: 1 }
const maxRememberedPaths = 10_000
const maxFrameBytes = 256 * 1024 * 1024

export class Streams {
  readonly #token: Token | undefined
  private readonly shared: Omit<Endpoint, 'path' | 'credentials' | 'idleProducers'>
  private readonly producersByPath = new Map<string, StreamProducer[]>()
  private readonly byFunction = new WeakMap<object, Credentials>()
  private readonly writes = new Set<Promise<unknown>>()
  private readonly closing = new Scope()
  private readonly closed = new Scope()

  constructor(
    platform: Platform,
    checks: Endpoint['checks'],
    given: string | StreamClientOptions,
    knownServer?: () => string,
  ) {
    const options = typeof given === 'string' ? { server: given } : given
    checks.checkOptions('streamClient()', options, clientNames)
    platform.checkTls?.(options.tls)
    this.#token = options.token
    const brokers = new Brokers(options, knownServer)
    const carrier = carrierFor(platform, options)
    const newCarrier = () => directCarrier(platform, options, brokers.transport === 'http' ? 'http' : onlyOf(options))
    this.shared = {
      platform,
      checks,
      brokers,
      carrier,
      watch: new BrokerWatch(brokers, carrier, newCarrier),
      timeoutMs: options.requestTimeoutMs ?? 30_000,
      closing: this.closing.signal,
      closed: this.closed.signal,
    }
  }

  get transport(): StreamTransport | undefined {
    return this.shared.brokers.transport
  }

  open<Item>(path: string, options: StreamOptions): StreamHandle<Item> {
    this.shared.checks.checkOptions('stream()', options, streamNames)
    const { topic, contentType = 'application/json', token = this.#token } = options
    if (!/^[ -~]{1,256}$/.test(contentType)) throw new StreamBusError('USAGE', `"${contentType}" is not a content type`)
    const root = topic === undefined ? '/v1' : `/v1/topics/${encoded(topic)}`
    const target = `${root}/stream/${encoded(path).replaceAll('%2F', '/')}`
    const endpoint = {
      ...this.shared,
      path: target,
      idleProducers: this.producersOf(target),
      credentials: this.credentialsOf(token),
    }
    return new StreamHandle(endpoint, contentType, (write) => {
      this.writes.add(write)
      return write.finally(() => this.writes.delete(write))
    })
  }

  private producersOf(path: string): StreamProducer[] {
    const producers = this.producersByPath.get(path) ?? []
    if (this.producersByPath.size >= maxRememberedPaths) this.producersByPath.clear()
    this.producersByPath.set(path, producers)
    return producers
  }

  /** Streams with the same token function share its tickets. */
  private credentialsOf(token: Token | undefined): Credentials {
    const fresh = new Credentials(token, this.closed.signal)
    if (typeof token !== 'function') return fresh
    if (!this.byFunction.has(token)) this.byFunction.set(token, fresh)
    return this.byFunction.get(token)!
  }

  async close(options: { readonly timeoutMs?: number | undefined }): Promise<void> {
    this.shared.checks.checkOptions('close()', options, { timeoutMs: 1 })
    const { timeoutMs = 5000 } = options
    const error = new StreamBusError('NETWORK_EXCEPTION', 'the client is closed', {
      remedy: 'Create a new client.',
      retriable: false,
    })
    // Wait a turn, so that calls made just before this one can arrive.
    await new Promise((resolve) => setTimeout(resolve))
    this.closing.end(error)
    const timer = setTimeout(() => this.closed.end(error), timeoutMs)
    await Promise.allSettled(this.writes)
    clearTimeout(timer)
    this.closed.end(error)
    this.shared.watch.stop()
    this.shared.carrier.close()
  }
}

function carrierFor(platform: Platform, options: StreamClientOptions): Carrier {
  const { tls, transport, workerUrl } = options
  // Certificates can't be passed to fetch.
  const allowed: readonly string[] = tls === undefined ? ['websocket', 'http'] : ['websocket']
  if (transport !== undefined && !allowed.includes(transport)) {
    throw new StreamBusError('USAGE', `transport is "${transport}"; with these options, use ${allowed.join(' or ')}`)
  }
  const only = onlyOf(options)
  const own = directCarrier(platform, options, only)
  return only === undefined ? new SharedCarrier((listener) => connectToWorker(workerUrl, listener), own) : own
}

function onlyOf({ tls, transport }: StreamClientOptions): StreamClientOptions['transport'] {
  return tls === undefined ? transport : 'websocket'
}

function directCarrier(
  platform: Platform,
  { tls }: StreamClientOptions,
  only: StreamClientOptions['transport'],
): Carrier {
  return new DirectCarrier(
    (url, listener) => platform.openSocket({ url, protocol: tunnelSubprotocol, maxFrameBytes, tls }, listener),
    only,
  )
}

/** `fetch` would resolve "a/../b" to another stream, and a huge name would end the connection that tabs share. */
function encoded(name: string): string {
  const text =
    typeof name === 'string' && !/^https?:\/\/|(^|\/)\.\.?(\/|$)|\p{Surrogate}/u.test(name)
      ? encodeURIComponent(name)
      : ''
  if (text !== '' && text.length <= 4096) return text
  throw new StreamBusError('USAGE', `"${String(name).slice(0, 100)}" can't name a stream or topic`, {
    remedy: "Use a short path such as 'jobs/42', without a host or . and .. segments.",
  })
}
