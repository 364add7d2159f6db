/**
 * What the methods of a queue do. Pages load this file when they first use a queue.
 * Runs on: main thread of clients, browsers. Touches: the connection, producers of its own.
 */
import { parseQuantity } from '#core/base/config/quantity.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { delayHeader } from '#core/storage/log/delayed-record.js'
import type { ConfigEntry } from '#core/wire/protocol/codecs.generated.js'
import type { JobExplanation, OpenedQueue, QueueDescription } from '#core/wire/protocol/queue-documents.js'
import type { OptionNames } from '../check-options.js'
import type { Client } from '../client.js'
import type { CallOptions } from '../connection.js'
import { sendBack } from '../processing/dead-letter-reader.js'
import { RetryingRequests } from '../processing/retrying-requests.js'
import type { Producer } from '../producer.js'
import type { ProducerRecord } from '../producer-options.js'
import type {
  AddedJob,
  AddOptions,
  JobHandler,
  QueueOptions,
  Redriven,
  RedriveOptions,
  WorkOptions,
} from '../queue-types.js'
import { type Headers, headersToBytes } from '../text-bytes.js'
import type { TypedTopic } from '../typed-topic.js'
import { configureQueue, describeQueue, explainJob, openQueue, resetQueue, withQueues } from './queue-calls.js'
import { checkWhole, usage, workPlanOf } from './work-plan.js'
import { Worker } from './worker.js'

export { listQueues } from './queue-calls.js'

const queueNames: OptionNames<QueueOptions<unknown, unknown>> = { topic: 1, partitions: 1, value: 1, key: 1 }
const addNames: OptionNames<AddOptions<unknown>> = { key: 1, delay: 1, at: 1, headers: 1, signal: 1 }
const redriveNames: OptionNames<RedriveOptions> = { filter: 1, toTopic: 1, signal: 1 }
const noName = 'Use add(value, options). Jobs have no name; put it into the value or a header.'
const deadLetterSetting = 'errors.deadletterqueue.topic.name'
/** A due job is read with its batch, long after its neighbours. */
const delayedBatchBytes = 16 * 1024

export class OpenQueue<Value, Key> {
  private readonly client: Client
  private readonly topic: TypedTopic<Value, Key>
  private readonly name: { readonly group: string; readonly topic: string }
  private readonly partitions: number
  private readonly producers: { now?: Producer; later?: Producer } = {}
  /** What ends each call of `work`, and resolves when it has ended. */
  private readonly stops = new Set<() => Promise<void>>()
  private opening: Promise<OpenedQueue> | undefined
  private opened: OpenedQueue | undefined
  /** Calls of `add` that wait for the queue to open. Later ones must not pass them. */
  private waitingCount = 0

  constructor(client: Client, group: string, topic: TypedTopic<Value, Key>, options: QueueOptions<Value, Key>) {
    client.connection.checkOptions('queue()', options, queueNames)
    if (typeof group !== 'string' || group === '') throw usage("the queue's name", group, 'text such as "emails"')
    this.client = client
    this.topic = topic
    this.name = { group, topic: topic.name }
    this.partitions = checkWhole('partitions', options.partitions ?? 1, 2000)
  }

  private openCall(isWorker: boolean, settings: readonly ConfigEntry[]) {
    return openQueue({ ...this.name, partitions: this.partitions, isWorker, settings })
  }

  open(): Promise<OpenedQueue> {
    if (this.opening !== undefined) return this.opening
    const { client } = this
    this.opening = withQueues(client.connection)
      .request(this.openCall(false, []))
      .finally(() => (this.opening = undefined))
    const ready = this.opening.then(
      () => {},
      () => {},
    )
    const close = (): Promise<void> => ready
    client.closers.add(close)
    void ready.then(() => client.closers.delete(close))
    return this.opening
  }

  async add(record: ProducerRecord, options: AddOptions<Key>, argumentCount: number): Promise<AddedJob> {
    const { client, producers } = this
    // A third argument reveals BullMQ's add(name, data, options).
    if (argumentCount > 2) throw new StreamBusError('USAGE', 'add() got three arguments', { remedy: noName })
    client.connection.checkOptions('add(value, options)', options, addNames)
    const { signal } = options
    const nowMs = Date.now()
    const delayMs = delayOf(options, nowMs)
    // The topic may have been given a longer limit since.
    if (this.opened === undefined || this.waitingCount > 0 || delayMs > this.opened.maxDelayMs) {
      this.waitingCount++
      try {
        this.opened = await this.open()
      } finally {
        this.waitingCount--
      }
    }
    if (delayMs > this.opened.maxDelayMs) throw tooLate(this.name.topic, delayMs, this.opened.maxDelayMs)
    const callOptions = signal && { signal }
    const sent =
      delayMs === 0
        ? (producers.now ??= client.producer({ lingerMs: 0 })).send(record, callOptions)
        : (producers.later ??= client.producer({ lingerMs: 0, batchBytes: delayedBatchBytes })).send(
            { ...record, timestampMs: nowMs + delayMs, headers: withDelayHeader(record.headers) },
            callOptions,
          )
    const { partition, offset } = await sent
    return { id: `${partition}:${offset}`, partition, offset }
  }

  async work(first: WorkOptions | JobHandler<Value, Key>, second: JobHandler<Value, Key> | undefined): Promise<void> {
    const { client } = this
    const { connection } = client
    if (typeof first === 'function' && second !== undefined) {
      throw new StreamBusError('USAGE', 'work() got the handler first, and then more', {
        remedy: 'Use work(options, handler).',
      })
    }
    const [options, handler] = typeof first === 'function' ? [{}, first] : [first ?? {}, second]
    if (typeof handler !== 'function')
      throw usage('the handler', handler, 'a function, as in work(options, (job) => ...)')
    const plan = workPlanOf(connection, options)
    const ending = new AbortController()
    let worker: Worker<Value, Key> | undefined
    const run = async (): Promise<void> => {
      const requests = new RetryingRequests(withQueues(connection), ({ message }) =>
        console.warn(`streambus: ${message}. Still trying.`),
      )
      const opened = await requests
        .ask(() => this.openCall(true, plan.settings), ending.signal)
        .catch((error: unknown) => {
          if (!ending.signal.aborted) throw error
        })
      if (opened === undefined || ending.signal.aborted) return
      this.checkRefused(opened)
      await (worker = new Worker(this.name.group, this.topic, plan, handler)).run()
    }
    const running = run()
    const stop = (): Promise<void> => {
      ending.abort()
      worker?.stop()
      return running.catch(() => {})
    }
    const onAbort = (): void => void stop()
    const abandon = (): void => {
      onAbort()
      worker?.abandon()
    }
    const forgetSignals = options.endOnSignal === false ? undefined : connection.platform.onStopSignal?.(stop)
    for (const set of [this.stops, client.closers]) set.add(stop)
    client.onClosed.add(abandon)
    options.signal?.addEventListener('abort', onAbort)
    if (options.signal?.aborted === true) onAbort()
    try {
      await running
    } finally {
      for (const set of [this.stops, client.closers]) set.delete(stop)
      client.onClosed.delete(abandon)
      options.signal?.removeEventListener('abort', onAbort)
      forgetSignals?.()
    }
  }

  /** A worker must not run without the order or the dead letters that it relies on. Other settings lose no job. */
  private checkRefused({ refused, settings }: OpenedQueue): void {
    if (refused.length === 0) return
    const kept = refused.map((name) => (name in settings ? `${name}=${settings[name]}` : `its ${name}`)).join(', ')
    const message = `queue ${this.name.group} keeps ${kept}, because a change needs alterConfigs on its group`
    const remedy = "Ask the broker's operator to run `streambus queue set`, or leave these options out."
    const lacksOrder = refused.includes('queue.order') && settings['queue.order'] === 'none'
    const lacksLetters = refused.includes(deadLetterSetting) && settings[deadLetterSetting] === ''
    if (lacksOrder || lacksLetters) throw new StreamBusError('GROUP_AUTHORIZATION_FAILED', message, { remedy })
    console.warn(`streambus: ${message}. ${remedy}`)
  }

  why(id: string, options: CallOptions | undefined): Promise<JobExplanation> {
    const [partition, offset] = /^(\d{1,9}):(\d{1,15})$/.exec(id)?.slice(1).map(Number) ?? []
    if (partition === undefined || offset === undefined)
      throw usage("the job's id", id, 'PARTITION:OFFSET, as add() returns it')
    return withQueues(this.client.connection).request(explainJob({ ...this.name, partition, offset }), options)
  }

  describe(options: CallOptions | undefined): Promise<QueueDescription> {
    return withQueues(this.client.connection).request(describeQueue(this.name), options)
  }

  async configure(
    given: Readonly<Record<string, string | number | boolean>>,
    options: CallOptions | undefined,
  ): Promise<Record<string, string>> {
    const changes = Object.entries(given).map(([name, value]) => ({ name, value: String(value) }))
    const { settings } = await withQueues(this.client.connection).request(
      configureQueue({ ...this.name, settings: changes }),
      options,
    )
    return Object.fromEntries(settings.map(({ name, value }) => [name, value]))
  }

  reset(to: 'earliest' | 'latest' | Date, options: CallOptions | undefined): Promise<void> {
    const timestampMs = to === 'earliest' ? -2 : to === 'latest' ? -1 : to instanceof Date && +to >= 0 ? +to : undefined
    if (timestampMs === undefined) throw usage('the start', to, "'earliest', 'latest' or a Date")
    // A repeat could discard jobs that were added in between.
    return withQueues(this.client.connection).request(
      { ...resetQueue({ ...this.name, timestampMs }), isRepeatable: false },
      options,
    )
  }

  async redrive(options: RedriveOptions = {}): Promise<Redriven> {
    this.client.connection.checkOptions('redrive()', options, redriveNames)
    const { group } = this.name
    const { deadLetterTopic } = await this.describe({ signal: options.signal })
    if (deadLetterTopic === '') {
      const remedy = 'Set errors.deadletterqueue.topic.name, and check your right to read that topic.'
      throw new StreamBusError('USAGE', `queue ${group} has no dead-letter topic that you may see`, { remedy })
    }
    const counts = { sent: 0, missing: 0 }
    const tally = { onDone: () => counts.sent++, onMissing: () => counts.missing++, isEnough: () => false }
    await sendBack(this.client, deadLetterTopic, { ...options, group, ...tally })
    return counts
  }

  async close(): Promise<void> {
    await Promise.all(Array.from(this.stops, (stop) => stop()))
    await this.opening?.catch(() => {})
    const producers = Object.values(this.producers)
    delete this.producers.now
    delete this.producers.later
    await Promise.all(producers.map((producer) => producer.close()))
  }
}

/** Returns 0 for a job that is due now. */
function delayOf({ delay, at }: AddOptions<unknown>, nowMs: number): number {
  if (delay === undefined && at === undefined) return 0
  if (delay !== undefined && at !== undefined) {
    throw new StreamBusError('USAGE', 'add() got both delay and at', { remedy: 'Give one of the two.' })
  }
  if (at !== undefined) {
    const dueMs = at instanceof Date ? at.getTime() : at
    if (!Number.isFinite(dueMs)) throw usage('at', at, 'a Date, or milliseconds since 1970')
    // Seconds since 1970 would be a time long past, and the job would run at once.
    if (typeof at === 'number' && at < 1e11) throw usage('at', at, 'milliseconds since 1970, not seconds')
    return Math.max(0, Math.ceil(dueMs - nowMs))
  }
  const delayMs = typeof delay === 'string' ? parseQuantity(delay.trim(), 'ms') : delay
  if (typeof delayMs === 'number' && delayMs >= 0 && Number.isFinite(delayMs)) return Math.ceil(delayMs)
  throw usage('delay', delay, "0 or more milliseconds, or text such as '500ms', '30s', '5m', '2h' or '3d'")
}

function tooLate(topic: string, delayMs: number, maxDelayMs: number): StreamBusError {
  const limit = maxDelayMs === 0 ? 'takes no delayed jobs' : `has delay.max.ms=${maxDelayMs}`
  const isRaisable = delayMs <= 366 * 86_400_000
  const remedy = isRaisable
    ? `Run \`streambus topic alter ${topic} --config delay.max.ms=366d\`.`
    : 'Use at most 366 days.'
  return new StreamBusError('INVALID_TIMESTAMP', `the job's delay is ${delayMs} ms, but topic ${topic} ${limit}`, {
    remedy,
  })
}

const onlyDelay: Headers = [[delayHeader, '']]

function withDelayHeader(headers: Headers | undefined): Headers {
  if (headers === undefined) return onlyDelay
  const decoder = new TextDecoder()
  return [...headersToBytes(headers).map(({ key, value }) => [decoder.decode(key), value] as const), [delayHeader, '']]
}
