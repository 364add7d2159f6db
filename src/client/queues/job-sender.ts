/**
 * Stores the jobs of all queue objects of a client, so that an object for each request costs nothing.
 * Runs on: main thread of clients, browsers. Touches: the connection, two producers of its own.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { OpenedQueue } from '#core/wire/protocol/queue-documents.js'
import type { Client } from '../client.js'
import type { Call } from '../connection.js'
import type { Producer } from '../producer.js'
import type { ProducerRecord } from '../producer-options.js'
import { orAborted } from '../waiter.js'

/** A due job is read with its batch, long after its neighbours. */
const delayedBatchBytes = 4096
/** Someone may have deleted the queue, or created its topic again. Only the broker knows. */
const askAgainMs = 5000
const maxKnownQueues = 1000
/** The job was not stored, because the topic is gone or is not the one that was opened. */
const staleErrors = ['UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_ID', 'INVALID_TIMESTAMP']

export interface QueueToOpen {
  /** It tells this queue and topic from all others. */
  readonly id: string
  readonly opener: Call<OpenedQueue>
}

export interface JobToSend {
  readonly record: ProducerRecord
  readonly delayMs: number
  readonly signal: AbortSignal | undefined
}

interface Known {
  /** -1 until the queue is open. */
  maxDelayMs: number
  askedMs: number
  opening: Promise<void> | undefined
  /** Jobs that wait for the queue to open. Later ones must not pass them. */
  waitingCount: number
}

type Sent = ReturnType<Producer['send']>

const senders = new WeakMap<Client, JobSender>()

export class JobSender {
  private readonly client: Client
  private readonly known = new Map<string, Known>()
  private readonly producers: { now?: Producer; later?: Producer } = {}

  private constructor(client: Client) {
    this.client = client
  }

  static of(client: Client): JobSender {
    if (!senders.has(client)) senders.set(client, new JobSender(client))
    return senders.get(client)!
  }

  async send(queue: QueueToOpen, job: JobToSend): Sent {
    const known = this.knownOf(queue)
    try {
      // The topic may have been given a longer limit since.
      if (known.waitingCount > 0 || job.delayMs > known.maxDelayMs) return await this.sendWhenOpen(queue, known, job)
      if (Math.abs(Date.now() - known.askedMs) > askAgainMs) this.open(queue, known).catch(() => {})
      return await this.produce(job)
    } catch (error) {
      if (!StreamBusError.is(error) || !staleErrors.includes(error.name)) throw error
      return await this.sendWhenOpen(queue, known, job)
    }
  }

  private knownOf({ id }: QueueToOpen): Known {
    let known = this.known.get(id)
    if (known !== undefined) return known
    for (const [oldest, { waitingCount }] of this.known) {
      if (this.known.size < maxKnownQueues) break
      if (waitingCount === 0) this.known.delete(oldest)
    }
    known = { maxDelayMs: -1, askedMs: 0, opening: undefined, waitingCount: 0 }
    this.known.set(id, known)
    return known
  }

  private open({ opener }: QueueToOpen, known: Known): Promise<void> {
    known.askedMs = Date.now()
    return (known.opening ??= this.client.connection
      .request(opener)
      .then(({ maxDelayMs }) => void (known.maxDelayMs = maxDelayMs))
      .finally(() => (known.opening = undefined)))
  }

  private async sendWhenOpen(queue: QueueToOpen, known: Known, job: JobToSend): Sent {
    const { record, delayMs, signal } = job
    // The send is wrapped, because the signal may only cut the wait before it. After that, the job may be stored.
    const begun = this.open(queue, known)
      .then(() => {
        signal?.throwIfAborted()
        if (delayMs > known.maxDelayMs) throw tooLate(record.topic, delayMs, known.maxDelayMs)
        return { sent: this.produce(job) }
      })
      .finally(() => {
        known.waitingCount--
        this.client.closers.delete(close)
      })
    const close = (): Promise<unknown> => begun.catch(() => {})
    known.waitingCount++
    this.client.closers.add(close)
    void close().then((result) => (result as { sent: Sent } | undefined)?.sent.catch(() => {}))
    return (await (signal === undefined ? begun : orAborted(begun, signal))).sent
  }

  private produce({ record, delayMs, signal }: JobToSend): Sent {
    const { client, producers } = this
    const producer =
      delayMs === 0
        ? (producers.now ??= client.producer({ lingerMs: 0 }))
        : (producers.later ??= client.producer({ lingerMs: 0, batchBytes: delayedBatchBytes }))
    return producer.send(record, signal && { signal })
  }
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
