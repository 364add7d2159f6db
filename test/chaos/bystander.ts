/**
 * A well-formed client beside hostile ones: it produces all the time, times each answer, and judges at the end that all
 * that was acknowledged is there, once, in order.
 * Runs on: the process of a long run. Touches: connections to the broker.
 */
import { setTimeout as pass } from 'node:timers/promises'
import { type Client, connect, type Producer } from '#src/client/index.js'
import { checkRecords } from './checker.js'
import { Ledger } from './ledger.js'
import { readTopic } from './read-topic.js'

const partitions = 2

export interface BystanderOptions {
  readonly server: string
  readonly topic: string
  readonly token?: string | undefined
  /** From an answer to the next send; with `isOpenLoop` from one send to the next. */
  readonly pauseMs?: number
  /** Sends whether answers come or not, and times each from when it was due. */
  readonly isOpenLoop?: boolean
}

export interface Latencies {
  readonly count: number
  /** In milliseconds, as the others. */
  readonly p50: number
  readonly p99: number
  readonly max: number
}

export class Bystander {
  private readonly options: BystanderOptions
  private readonly client: Client
  private readonly producer: Producer
  private readonly ledger = new Ledger(100)
  private readonly latencies: { readonly dueMs: number; readonly ms: number }[] = []
  private isRunning = true
  private running: Promise<void> = Promise.resolve()
  /** What a send failed with. */
  failure: Error | undefined

  private constructor(options: BystanderOptions, client: Client) {
    this.options = options
    this.client = client
    this.producer = client.producer({ lingerMs: 0, deliveryTimeoutMs: 30_000 })
  }

  static async open(options: BystanderOptions): Promise<Bystander> {
    const client = await clientFor(options)
    await client.admin().createTopic({ name: options.topic, partitions })
    const bystander = new Bystander(options, client)
    const { pauseMs = 10, isOpenLoop = false } = options
    bystander.running = isOpenLoop ? bystander.runOpenLoop(pauseMs) : bystander.run(pauseMs)
    return bystander
  }

  private async run(pauseMs: number): Promise<void> {
    while (this.isRunning && this.failure === undefined) {
      await this.send(performance.now())
      await pass(pauseMs)
    }
  }

  private async runOpenLoop(everyMs: number): Promise<void> {
    const unanswered = new Set<Promise<void>>()
    for (let dueMs = performance.now(); this.isRunning && this.failure === undefined;) {
      const answered = this.send(dueMs)
      unanswered.add(answered)
      void answered.then(() => unanswered.delete(answered))
      dueMs += everyMs
      await pass(Math.max(0, dueMs - performance.now()))
    }
    await Promise.all(unanswered)
  }

  /** Resolves with the answer, whichever. */
  private async send(dueMs: number): Promise<void> {
    const id = this.ledger.add(dueMs)
    try {
      const record = { topic: this.options.topic, partition: id % partitions, value: this.ledger.valueOf(id) }
      this.ledger.store(id, await this.producer.send(record))
      this.latencies.push({ dueMs, ms: performance.now() - dueMs })
    } catch (error) {
      this.failure = error instanceof Error ? error : new Error(String(error))
    }
  }

  /** Of the answers since the last call. */
  takeLatencies(): Latencies {
    return latenciesOf([this])
  }

  /** Milliseconds of the answers since the last call, of those to records that were due at `fromMs` or later. */
  takeMs(fromMs: number): number[] {
    const taken = this.latencies.splice(0).filter(({ dueMs }) => dueMs >= fromMs)
    return taken.map(({ ms }) => ms)
  }

  /** Sends no more, waits for the answers that are due, and throws what a send failed with. */
  async stop(): Promise<void> {
    this.isRunning = false
    await this.running
    await this.client.close().catch(() => undefined)
    if (this.failure !== undefined) throw this.failure
  }

  /** Reads all by a connection of its own; throws what is lost, doubled or out of order. Returns how many there are. */
  async verify(server: string): Promise<number> {
    const client = await clientFor({ ...this.options, server })
    try {
      const held = await readTopic(client, this.options.topic)
      checkRecords(this.options.topic, { promise: 'log', denseFrom: 0 }, this.ledger, held)
      return held.length
    } finally {
      await client.close()
    }
  }
}

/** Takes those of several clients as one, of records that were due at `fromMs` or later. */
export function latenciesOf(bystanders: readonly Bystander[], fromMs = 0): Latencies {
  const sorted = bystanders.flatMap((bystander) => bystander.takeMs(fromMs)).sort((a, b) => a - b)
  const at = (share: number): number => sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? 0
  return { count: sorted.length, p50: at(0.5), p99: at(0.99), max: sorted.at(-1) ?? 0 }
}

function clientFor({ server, token }: BystanderOptions): Promise<Client> {
  return connect({ server, requestTimeoutMs: 10_000, ...(token === undefined ? {} : { token }) })
}
