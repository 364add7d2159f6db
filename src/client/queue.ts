/**
 * A work queue. Pages load the code behind its methods when they first use one.
 * Runs on: main thread of clients, browsers. Touches: the client.
 */
import type { JobExplanation, QueueDescription } from '#core/wire/protocol/queue-documents.js'
import type { Client, CloseOptions } from './client.js'
import type { CallOptions } from './connection.js'
import { loadQueues } from './load-queues.js'
import type {
  AddedJob,
  AddOptions,
  JobHandler,
  QueueOptions,
  Redriven,
  RedriveOptions,
  WorkOptions,
} from './queue-types.js'
import type * as Queues from './queues/queues.js'
import { headersToBytes } from './text-bytes.js'
import type { TypedTopic } from './typed-topic.js'

const names = new TextDecoder()
const copyOf = <Given>(given: Given): Given | Uint8Array =>
  given instanceof Uint8Array ? new Uint8Array(given) : given

/** A queue of jobs, from `client.queue()`. Its topic, share group and dead-letter topic are created at first use. */
export class Queue<Value = unknown, Key = string> {
  /** The queue's name, which is that of its share group. */
  readonly name: string
  readonly #topic: TypedTopic<Value, Key>
  readonly #open: Promise<Queues.OpenQueue<Value, Key>>

  /** @internal */
  constructor(client: Client, name: string, options: QueueOptions<Value, Key>) {
    const topic = client.topic(options.topic ?? name, { value: options.value, key: options.key })
    this.name = name
    this.#topic = topic
    this.#open = loadQueues().then(({ OpenQueue }) => new OpenQueue(client, name, topic, options))
    this.#open.catch(() => {})
    client.loading = this.#open
  }

  /**
   * Adds a job, and resolves when it is stored.
   * @example
   * await emails.add({ to: 'ann@example.org' }, { delay: '3d' })
   */
  async add(value: Value, options: AddOptions<Key> = {}): Promise<AddedJob> {
    const record = this.#topic.encode({ value, key: options?.key, headers: options?.headers })
    // The caller may reuse its buffers and objects before the job is sent.
    const headers =
      record.headers && headersToBytes(record.headers).map((one) => [names.decode(one.key), copyOf(one.value)] as const)
    const job = { ...record, key: copyOf(record.key), value: copyOf(record.value), headers }
    const given = options?.constructor === Object ? { ...options } : options
    return (await this.#open).add(job, given, arguments.length)
  }

  /**
   * Calls the handler for each job, until the queue or the client is closed. Each job is done at least once.
   * @example
   * await emails.work({ concurrency: 20 }, (job) => send(job.value))
   */
  work(options: WorkOptions, handler: JobHandler<Value, Key>): Promise<void>
  /** The same with the default options. */
  work(handler: JobHandler<Value, Key>): Promise<void>
  async work(first: WorkOptions | JobHandler<Value, Key>, handler?: JobHandler<Value, Key>): Promise<void> {
    return (await this.#open).work(first, handler)
  }

  /** Creates what is missing now, for programs that lack the rights to do so at first use. */
  async create(): Promise<void> {
    await (await this.#open).open()
  }

  /** Says why a job waits. `id` is what `add` returned. */
  async why(id: string, options?: CallOptions): Promise<JobExplanation> {
    return (await this.#open).why(id, options)
  }

  /** Returns the counts of its jobs by state, its oldest job, and its settings. */
  async describe(options?: CallOptions): Promise<QueueDescription> {
    return (await this.#open).describe(options)
  }

  /** Changes settings such as `queue.backoff`, and resolves with all of them. An empty value is the default. */
  async configure(
    settings: Readonly<Record<string, string | number | boolean>>,
    options?: CallOptions,
  ): Promise<Record<string, string>> {
    return (await this.#open).configure(settings, options)
  }

  /** Forgets all jobs, and begins again. With `latest`, that discards them. The queue must have no workers. */
  async reset(to: 'earliest' | 'latest' | Date, options?: CallOptions): Promise<void> {
    return (await this.#open).reset(to, options)
  }

  /** Sends the queue's dead letters back. Each job keeps its id, and gets all its attempts again. */
  async redrive(options?: RedriveOptions): Promise<Redriven> {
    return (await this.#open).redrive(options)
  }

  /**
   * Ends its workers after their present jobs, and waits until all added jobs are stored. After `timeoutMs`, the jobs'
   * signals fire, and they go back without losing an attempt.
   */
  async close(options?: CloseOptions): Promise<void> {
    return (await this.#open).close(options)
  }
}
