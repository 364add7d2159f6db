/**
 * Connects to a broker and creates producers, consumers and admins that share the connection.
 * Runs on: main thread of clients, browsers. Touches: the connection.
 */
import { mayBeStored } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Admin } from './admin.js'
import { addAsyncDispose } from './async-dispose.js'
import { withCallerStack } from './caller-stack.js'
import { checkOptions, type OptionNames } from './check-options.js'
import { type Codec, json, string } from './codecs.js'
import { Connection, type ConnectionState } from './connection.js'
import { Consumer } from './consumer.js'
import type { ConsumerOptions } from './consumer-options.js'
import { inspect, type InspectArguments, inspectAs } from './inspect.js'
import type { Token } from './link.js'
import type { Platform, TlsOptions } from './platform/platform.js'
import { Producer } from './producer.js'
import type { ProducerOptions } from './producer-options.js'
import { Queue } from './queue.js'
import type { QueueOptions } from './queue-types.js'
import { checkCloseOptions, finishCalls, forCaller, hasCalls, type Run } from './runs.js'
import { defaultServer } from './server-address.js'
import { type Stream, StreamClient } from './stream.js'
import type { StreamOptions } from './stream-types.js'
import { Topics } from './topics.js'
import { delay } from './waiter.js'
import { type TopicCodecs, TypedTopic } from './typed-topic.js'

/** The options of `connect`. */
export interface ConnectOptions {
  /** `HOST:PORT`, or `wss://HOST:PORT` for TLS. Default `127.0.0.1:9400`. */
  readonly server?: string | undefined
  /**
   * The token, if the broker requires one. A function is called for each connection attempt, so that it can replace an
   * expired token. In Node.js it is also called before an OpenID provider's token expires, and the connection stays
   * open. If the broker refuses the token, the client stops.
   */
  readonly token?: Token | undefined
  /** Several brokers instead of one. If one does not answer or is lost, the client tries the next. */
  readonly servers?: readonly string[] | undefined
  /**
   * With true (the default), the client discovers the other brokers of a cluster, writes to the leaders, and fails over
   * when its broker fails. With false, it uses only the addresses that you gave, and those brokers forward its
   * requests.
   */
  readonly discover?: boolean | undefined
  /** Certificates for TLS, in Node.js only. With this option, an address without a scheme means `wss://`. */
  readonly tls?: TlsOptions | undefined
  /** The name of this client in the broker's log. */
  readonly clientName?: string | undefined
  /** The time limit for each attempt to connect. Default 10,000. */
  readonly connectTimeoutMs?: number | undefined
  /** The time limit for a response. When it expires, the client reconnects. Default 30,000. */
  readonly requestTimeoutMs?: number | undefined
  /**
   * Keep trying until a broker answers, for programs that may start before it. `onStateChange` gets `lost` with the
   * reason, and `signal` cancels the wait. Default false: `connect` rejects when no broker answers.
   */
  readonly waitForBroker?: boolean | undefined
  /** Cancels the attempt to connect. */
  readonly signal?: AbortSignal | undefined
  /** Called when the connection is lost, when it is restored, and when the broker refuses this client for good. */
  readonly onStateChange?: ((state: ConnectionState, error?: StreamBusError) => void) | undefined
  /**
   * Called about once a second while a quota slows this client down, in Node.js only. `quota` is its key, such as
   * `producer_byte_rate`. Default: one warning for each key.
   */
  readonly onThrottle?: ((message: string, quota: string) => void) | undefined
}

/** The options of `client.close`. */
export interface CloseOptions {
  /**
   * How long to wait for the jobs and handlers under way, in milliseconds. Then their signals fire, and their work goes
   * back. Default: until they end. It also limits the wait for unacknowledged records, which is 5000 by default.
   */
  readonly timeoutMs?: number | undefined
}

const defaultCloseTimeoutMs = 5000
/** A worker needs a moment to give its jobs back, however short the caller's limit is. */
const leastFarewellMs = 1000

const connectOptionNames: OptionNames<ConnectOptions> = {
  server: 1,
  token: 1,
  servers: 1,
  discover: 1,
  tls: 1,
  clientName: 1,
  connectTimeoutMs: 1,
  requestTimeoutMs: 1,
  waitForBroker: 1,
  signal: 1,
  onStateChange: 1,
  onThrottle: 1,
}
const codecNames: OptionNames<TopicCodecs<unknown, unknown>> = { value: 1, key: 1 }

/** A connection to a broker, from `connect`. It reconnects by itself. Producers, consumers and admins share it. */
export class Client {
  /** @internal Exposed for the console, which needs more than the public API. */
  readonly connection: Connection
  /** @internal */
  readonly topics: Topics
  /** @internal */
  readonly producers = new Set<Producer>()
  /** @internal */
  readonly runs = new Set<Run>()
  /** @internal What its queues and flows have to finish before it closes, and to drop when it has closed. */
  readonly closers = new Set<() => Promise<unknown>>()
  /** @internal */
  readonly onClosed = new Set<() => void>()
  /** @internal The code of queues, whose first calls wait for it. */
  loading: Promise<unknown> | undefined
  private readonly consumers = new Set<Consumer>()
  readonly #options: ConnectOptions
  #streams: StreamClient | undefined

  /** @internal */
  constructor(connection: Connection, options: ConnectOptions = {}) {
    this.#options = options
    this.connection = connection
    this.topics = new Topics(connection)
    connection.addUser({
      ready: (isOtherCluster) => {
        if (isOtherCluster) this.topics.forgetAll()
      },
      lost: () => {},
      refused: () => {},
      tick: (nowMs) => this.topics.tick(nowMs),
    })
  }

  /** The id of the cluster, 32 hexadecimal digits. Offsets are valid in one cluster only. */
  get clusterId(): string {
    return this.connection.hello!.clusterId
  }

  /** The broker's release, such as 0.26.0. */
  get brokerVersion(): string {
    return this.connection.hello!.brokerVersion
  }

  /** The address of the broker that the client is, or was last, connected to. */
  get server(): string {
    return this.connection.address.text
  }

  /**
   * Creates a producer. Close it, or the client, to wait until everything is acknowledged.
   * @example
   * const producer = client.producer({ compression: 'gzip' })
   * await producer.send({ topic: 'orders', key: 'alice', value: 'two apples' })
   */
  producer(options: ProducerOptions = {}): Producer {
    const producer = new Producer(this.connection, this.topics, options, () => this.producers.delete(producer))
    this.producers.add(producer)
    return producer
  }

  /**
   * Creates a consumer, which starts to read at once. Errors of the broker appear in your loop.
   * @example
   * for await (const record of client.consumer({ topic: 'orders' }).records()) console.log(record.text())
   */
  consumer(options: ConsumerOptions): Consumer {
    const consumer = new Consumer(this, this.connection, this.topics, options, () => this.consumers.delete(consumer))
    this.consumers.add(consumer)
    return consumer
  }

  /**
   * A topic with typed records. Without codecs, values are unchecked JSON and keys are strings.
   * @example
   * const flights = client.topic<Flight>('flights')
   * await flights.producer().send({ key: 'LH400', value: { from: 'FRA' } })
   */
  topic<Value = unknown, Key = string>(name: string, codecs: TopicCodecs<Value, Key> = {}): TypedTopic<Value, Key> {
    checkOptions('topic()', codecs, codecNames)
    const { value = json<Value>(), key = string as Codec<unknown> as Codec<Key> } = codecs
    return new TypedTopic(this, name, value, key)
  }

  /**
   * A work queue: any number of workers take single jobs from it, with delays, retries and dead letters. Values are
   * JSON unless you give a codec.
   * @example
   * await client.queue('emails').add({ to: 'ann@example.org' })
   */
  queue<Value = unknown, Key = string>(name: string, options: QueueOptions<Value, Key> = {}): Queue<Value, Key> {
    return new Queue(this, name, options)
  }

  /**
   * Returns a resumable stream. Streams use their own connection, so use `streamClient` if you need nothing else.
   * @example
   * await client.stream('jobs/42').append({ step: 'compile' })
   */
  stream<Item = unknown>(path: string, options?: StreamOptions): Stream<Item> {
    const { server, servers, token, tls, requestTimeoutMs } = this.#options
    this.#streams ??= new StreamClient(
      this.connection.platform,
      { server, servers, token, tls, requestTimeoutMs },
      () => this.server,
    )
    return this.#streams.stream(path, options)
  }

  /** Manages topics, offsets and the broker. */
  admin(): Admin {
    return new Admin(this.connection, this.topics)
  }

  /**
   * Finishes the jobs and handlers under way, and closes all consumers and producers, then the connection. Rejects if a
   * record fails or is not acknowledged in time, unless that was already reported.
   */
  close(options: CloseOptions = {}): Promise<void> {
    const { platform } = this.connection
    const closing = this.closeAll(options)
    platform.beforeEnd?.(closing)
    return forCaller(platform, closing, this.runs)
  }

  private async closeAll(options: CloseOptions): Promise<void> {
    checkCloseOptions(options)
    const { timeoutMs = defaultCloseTimeoutMs } = options
    try {
      if (this.loading) await this.loading.catch(() => {})
      // The handlers may use all of the client, also its other consumers.
      if (hasCalls(this.runs)) await finishCalls(this.runs, options.timeoutMs)
      await this.closeConsumers(this.runs.size > 0 ? Math.max(timeoutMs, leastFarewellMs) : timeoutMs)
      if (this.producers.size > 0) await this.closeProducers(timeoutMs)
      // oxlint-disable-next-line no-unused-labels -- The bundles for browsers leave this statement out.
      nodeOnly: await this.connection.platform.closeWhenRead?.(this.connection, options.timeoutMs)
    } finally {
      this.connection.close()
      for (const drop of this.onClosed) drop()
      await this.#streams?.close({ timeoutMs })
    }
  }

  /** Group members and workers store the outcome of their work, and leave. */
  private async closeConsumers(timeoutMs: number): Promise<void> {
    const enough = new AbortController()
    const members = Array.from(this.consumers, (consumer) => consumer.closeWhole())
    const left = Promise.all([...members, ...Array.from(this.closers, (close) => close())])
    await Promise.race([left, delay(timeoutMs, enough.signal).catch(() => {})])
    enough.abort()
  }

  private async closeProducers(timeoutMs: number): Promise<void> {
    const error = new StreamBusError('REQUEST_TIMED_OUT', `not all records were acknowledged within ${timeoutMs} ms`, {
      remedy: 'Close the producers before the client, or give close() a larger timeoutMs.',
    })
    const closing = Array.from(this.producers, (producer) => {
      // Each producer gets its own signal, because Node.js warns when a signal has more than ten listeners.
      const timeout = new AbortController()
      const timer = setTimeout(() => timeout.abort(mayBeStored(error)), timeoutMs)
      return producer.close({ signal: timeout.signal }).finally(() => clearTimeout(timer))
    })
    const closed = await Promise.allSettled(closing)
    for (const result of closed) if (result.status === 'rejected') throw StreamBusError.from(result.reason)
  }

  /** @internal */
  [inspect](...how: InspectArguments): string {
    return inspectAs('Client', { server: this.server, state: this.connection.state }, how)
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
addAsyncDispose(Client)

/** Implements `connect` for each entry point, on the given platform. */
export async function connectOn(platform: Platform, given: string | ConnectOptions = {}): Promise<Client> {
  const options = typeof given === 'string' ? { server: given } : given
  checkOptions('connect()', options, connectOptionNames)
  platform.checkTls?.(options.tls)
  try {
    return await connectWith(platform, options)
  } catch (error) {
    throw withCallerStack(error)
  }
}

async function connectWith(platform: Platform, options: ConnectOptions): Promise<Client> {
  await platform.prepare()
  const { signal, onStateChange } = options
  const connection = await Connection.open(
    {
      platform,
      servers: serversOf(options),
      discover: options.discover ?? true,
      tls: options.tls,
      token: options.token,
      clientName: options.clientName ?? platform.defaultClientName,
      connectTimeoutMs: options.connectTimeoutMs ?? 10_000,
      requestTimeoutMs: options.requestTimeoutMs ?? 30_000,
      waitForBroker: options.waitForBroker,
      onStateChange,
    },
    signal,
  )
  return new Client(connection, options)
}

function serversOf({ server, servers }: ConnectOptions): readonly string[] {
  if (servers === undefined) return [server ?? defaultServer]
  if (server === undefined) return servers
  throw new StreamBusError('USAGE', 'both server and servers are given', { remedy: 'Give one of the two.' })
}
