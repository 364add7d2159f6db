/**
 * A broker in the test process with a client, and the raw messages of a worker.
 * Runs on: the test process.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import { type Broker, type BrokerOptions, startBroker } from '#src/broker/start-broker.js'
import { type Client, connect, type Queue, type QueueSummary } from '#src/client/index.js'
import { pendingDeadLetters } from '#src/client/processing/dead-letter-reader.js'
import { settleJobs, takeJobs } from '#src/client/queues/queue-calls.js'
import { until } from './until.js'
import { smallBroker } from './small-broker.js'

const small = { ...smallBroker, journalMemoryBytes: 16 << 20, volatileMemoryBytes: 2 << 20 }
/** Options of `work` that print nothing, and leave the process's signals alone. */
export const quiet = { onError: () => {}, endOnSignal: false }

export class QueueFixture {
  readonly folder = mkdtempSync(join(tmpdir(), 'streambus-queues-'))
  broker!: Broker
  client!: Client
  private options: BrokerOptions = {}
  private count = 0

  async start(options: BrokerOptions = {}, token?: string): Promise<void> {
    this.broker = await startBroker({ ...small, dataFolder: join(this.folder, 'data'), ...options })
    this.options = { ...small, dataFolder: join(this.folder, 'data'), ...options, port: this.broker.port }
    this.client = await connect({ server: this.server, token })
  }

  get server(): string {
    return `127.0.0.1:${this.broker.port}`
  }

  async restart(): Promise<void> {
    await this.broker.close()
    this.broker = await startBroker(this.options)
  }

  async stop(): Promise<void> {
    await this.client.close()
    await this.broker.close()
    rmSync(this.folder, { recursive: true, force: true })
  }

  newQueue(options = {}): Queue<any> {
    return this.client.queue(`jobs-${this.count++}`, options)
  }

  async letters({ name }: Queue) {
    const letters = []
    for await (const { record, reason, attempts } of pendingDeadLetters(this.client, `${name}.dead`)) {
      letters.push({ key: record.keyText(), value: record.text(), reason, attempts })
    }
    return letters
  }

  /** Resolves with one entry for each job, which is also its settlement as done. */
  async take({ name }: Queue, fields = {}) {
    const usual = { group: name, topic: name, worker: 'raw', settlements: [], maxJobs: 1, maxBytes: 0, waitMs: 20_000 }
    const { taken } = await this.client.connection.request(takeJobs({ ...usual, lockMs: 0, number: 0, ...fields }))
    const jobs: any[] = []
    for (const { partition, locks, batches } of taken) {
      forEachBatch(batches, 0, batches.length, (batch) => {
        if (!batch.crcMatches()) throw new Error('a taken batch fails its checksum')
        for (const reader = new RecordReader().over(batch); reader.next();) {
          const { offset } = reader
          const { lock, attempt } = locks.find((one) => one.offset <= offset && offset < one.offset + one.count)!
          const text = Buffer.from(reader.value!).toString()
          jobs.push({ partition, offset, count: 1, lock, outcome: 0, delayMs: -1, reason: '', attempt, text })
        }
      })
    }
    return jobs
  }

  async settle({ name }: Queue, settlements: any[], fields = {}): Promise<readonly number[]> {
    const request = {
      group: name,
      topic: name,
      worker: 'raw',
      settlements,
      endsWait: false,
      isLeaving: false,
      ...fields,
    }
    return (await this.client.connection.request(settleJobs(request))).stale
  }
}

export function untilCounts(queue: Queue, counts: Partial<QueueSummary>) {
  return until(`queue ${queue.name} has ${JSON.stringify(counts)}`, async () => {
    const found = await queue.describe().catch(() => undefined)
    return Object.entries(counts).every(([name, count]) => found?.[name] === count) && found
  })
}

export const errorOf = (promise: Promise<unknown>): Promise<any> =>
  promise.then(
    () => Promise.reject(new Error('expected an error')),
    (error) => error,
  )
