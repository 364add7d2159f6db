/**
 * What the methods of a queue do. Pages load this file when they first use a queue.
 * Runs on: main thread of clients, browsers. Touches: the connection, the client's runs.
 */
import { parseQuantity } from '#core/base/config/quantity.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { delayHeader } from '#core/storage/log/delayed-record.js'
import type { ConfigEntry } from '#core/wire/protocol/codecs.generated.js'
import type { JobExplanation, OpenedQueue, QueueDescription } from '#core/wire/protocol/queue-documents.js'
import type { OptionNames } from '../check-options.js'
import type { Client, CloseOptions } from '../client.js'
import type { CallOptions } from '../connection.js'
import { loadPart } from '../load-part.js'
import { RetryingRequests } from '../processing/retrying-requests.js'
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
import { checkCloseOptions, finishCalls, forCaller, type Run } from '../runs.js'
import type { HeaderPair } from '../text-bytes.js'
import type { TypedTopic } from '../typed-topic.js'
import { JobSender, type QueueToOpen } from './job-sender.js'
import { configureQueue, describeQueue, explainJob, openQueue, resetQueue } from './queue-calls.js'
import { checkWhole, usage, workPlanOf } from './work-plan.js'
import { Worker } from './worker.js'

export { listQueues } from './queue-calls.js'

const queueNames: OptionNames<QueueOptions<unknown, unknown>> = { topic: 1, partitions: 1, value: 1, key: 1 }
const addNames: OptionNames<AddOptions<unknown>> = { key: 1, delay: 1, at: 1, headers: 1, signal: 1 }
const redriveNames: OptionNames<RedriveOptions> = { filter: 1, toTopic: 1, signal: 1 }
const noName = 'Use add(value, options). Jobs have no name; put it into the value or a header.'
const deadLetterSetting = 'errors.deadletterqueue.topic.name'

/** A job as it was when `add` was called. */
export type JobRecord = ProducerRecord & { readonly headers: readonly HeaderPair[] | undefined }

export class OpenQueue<Value, Key> {
  private readonly client: Client
  private readonly topic: TypedTopic<Value, Key>
  private readonly name: { readonly group: string; readonly topic: string }
  private readonly partitions: number
  private readonly toOpen: QueueToOpen
  private readonly runs = new Set<Run>()
  private addingCount = 0
  private readonly whenAdded: (() => void)[] = []

  constructor(client: Client, group: string, topic: TypedTopic<Value, Key>, options: QueueOptions<Value, Key>) {
    client.connection.checkOptions('queue()', options, queueNames)
    if (typeof group !== 'string' || group === '') throw usage("the queue's name", group, 'text such as "emails"')
    this.client = client
    this.topic = topic
    this.name = { group, topic: topic.name }
    this.partitions = checkWhole('partitions', options.partitions ?? 1, 2000)
    this.toOpen = { id: `${topic.name} ${group}`, opener: this.openCall(false, []) }
  }

  private openCall(isWorker: boolean, settings: readonly ConfigEntry[]) {
    return openQueue({ ...this.name, partitions: this.partitions, isWorker, settings })
  }

  open(): Promise<OpenedQueue> {
    const { connection, closers } = this.client
    const opening = connection.request(this.toOpen.opener)
    const close = (): Promise<unknown> => opening.catch(() => {})
    closers.add(close)
    return opening.finally(() => closers.delete(close))
  }

  async add(job: JobRecord, options: AddOptions<Key>, argumentCount: number): Promise<AddedJob> {
    const { client } = this
    // A third argument reveals BullMQ's add(name, data, options).
    if (argumentCount > 2) throw new StreamBusError('USAGE', 'add() got three arguments', { remedy: noName })
    client.connection.checkOptions('add(value, options), which takes no job name,', options, addNames)
    const { signal } = options
    const nowMs = Date.now()
    const delayMs = delayOf(options, nowMs)
    const record: ProducerRecord =
      delayMs === 0
        ? job
        : { ...job, timestampMs: nowMs + delayMs, headers: [...(job.headers ?? []), [delayHeader, '']] }
    this.addingCount++
    try {
      const { partition, offset } = await JobSender.of(client).send(this.toOpen, { record, delayMs, signal })
      return { id: `${partition}:${offset}`, partition, offset }
    } finally {
      if (--this.addingCount === 0) for (const resolve of this.whenAdded.splice(0)) resolve()
    }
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
    const requests = new RetryingRequests(connection, ({ message }) =>
      console.warn(`streambus: ${message}. Still trying.`),
    )
    const open = (signal: AbortSignal): Promise<void> =>
      requests
        .ask(() => this.openCall(true, plan.settings), signal)
        .then(
          (opened) => this.checkRefused(opened),
          (error: unknown) => {
            if (!signal.aborted) throw error
          },
        )
    const running = open(ending.signal).then(() => {
      if (ending.signal.aborted) return undefined
      worker = new Worker({ group: this.name.group, topic: this.topic, open }, plan, handler)
      return worker.run()
    })
    const run: Run = {
      whenEnded: running.catch(() => {}),
      get callCount() {
        return worker?.callCount ?? 0
      },
      get closerCount() {
        return worker?.closerCount ?? 0
      },
      stop: () => (ending.abort(), worker?.stop()),
      cancel: () => worker?.cancel(),
    }
    const stop = (): Promise<void> => (run.stop(), run.whenEnded)
    const onAbort = (): void => run.stop()
    const abandon = (): void => (run.stop(), worker?.abandon())
    const forgetSignals = options.endOnSignal === false ? undefined : connection.platform.onStopSignal?.(stop)
    for (const runs of [this.runs, client.runs]) runs.add(run)
    client.closers.add(stop)
    client.onClosed.add(abandon)
    options.signal?.addEventListener('abort', onAbort)
    if (options.signal?.aborted === true) onAbort()
    try {
      await running
    } finally {
      for (const runs of [this.runs, client.runs]) runs.delete(run)
      client.closers.delete(stop)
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
    return this.client.connection.request(explainJob({ ...this.name, partition, offset }), options)
  }

  describe(options: CallOptions | undefined): Promise<QueueDescription> {
    return this.client.connection.request(describeQueue(this.name), options)
  }

  async configure(
    given: Readonly<Record<string, string | number | boolean>>,
    options: CallOptions | undefined,
  ): Promise<Record<string, string>> {
    const changes = Object.entries(given).map(([name, value]) => ({ name, value: String(value) }))
    const { settings } = await this.client.connection.request(
      configureQueue({ ...this.name, settings: changes }),
      options,
    )
    return Object.fromEntries(settings.map(({ name, value }) => [name, value]))
  }

  reset(to: 'earliest' | 'latest' | Date, options: CallOptions | undefined): Promise<void> {
    const timestampMs = to === 'earliest' ? -2 : to === 'latest' ? -1 : to instanceof Date && +to >= 0 ? +to : undefined
    if (timestampMs === undefined) throw usage('the start', to, "'earliest', 'latest' or a Date")
    // A repeat could discard jobs that were added in between.
    return this.client.connection.request(
      { ...resetQueue({ ...this.name, timestampMs }), isRepeatable: false },
      options,
    )
  }

  async redrive(options: RedriveOptions = {}): Promise<Redriven> {
    this.client.connection.checkOptions('redrive()', options, redriveNames)
    const { group } = this.name
    const { deadLetterTopic } = await this.describe({ signal: options.signal })
    if (deadLetterTopic === '') {
      const remedy = 'Set errors.deadletterqueue.topic.name, and check that you may read that topic.'
      throw new StreamBusError('USAGE', `queue ${group} has no dead-letter topic that you may see`, { remedy })
    }
    const counts = { sent: 0, missing: 0 }
    const tally = { onDone: () => counts.sent++, onMissing: () => counts.missing++, isEnough: () => false }
    const { sendBack } = await loadPart(import('./redrive.js'))
    await sendBack(this.client, deadLetterTopic, { ...options, group, ...tally })
    return counts
  }

  close(options: CloseOptions = {}): Promise<void> {
    const { connection } = this.client
    checkCloseOptions(options)
    const runs = [...this.runs]
    const closing = finishCalls(runs, options.timeoutMs).then(async () => {
      await Promise.all(runs.map(({ whenEnded }) => whenEnded))
      if (this.addingCount > 0) await new Promise<void>((resolve) => this.whenAdded.push(resolve))
    })
    connection.platform.beforeEnd?.(closing)
    return forCaller(connection.platform, closing, runs)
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
  // Programs write `due - Date.now()`.
  if (typeof delayMs === 'number' && Number.isFinite(delayMs)) return Math.max(0, Math.ceil(delayMs))
  throw usage('delay', delay, "milliseconds, or text such as '500ms', '30s', '5m', '2h' or '3d'")
}
