/**
 * Idempotent writers and live readers on streams, and the check of what they saw.
 * Runs on: the test process. Touches: connections to brokers.
 */
import { deepStrictEqual, equal } from 'node:assert/strict'
import { type IncomingMessage, request, type RequestOptions } from 'node:http'
import { text as textOf } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import type { Random } from '../../bench/support/random.js'
import { streamEvents } from '../support/stream-events.js'

type Message = readonly [writer: number, number: number, padding: string]
type Sent = RequestOptions & { readonly body?: string }
type Answer = Pick<IncomingMessage, 'headers'> & { readonly status: number; readonly text: string }

export const brokerConfig = { shards: 2, journalMemoryBytes: 32 << 20, diskReserveBytes: 0 }
const writerCount = 40
const streams = Array.from({ length: writerCount / 2 }, (_, stream) => stream)
/** Two on average. From three on, a record no longer lists them all. */
const writersOf = (stream: number): number => (stream % 2 === 0 ? 1 : 3)
const json = { 'content-type': 'application/json' }
const patienceMs = 60_000
const retryMs = 250

export class Workload {
  readonly figures = { appends: 0, repeats: 0, reconnects: 0, forks: 0 }
  /** By broker. A live reader may lose its connection only when this has changed. */
  readonly crashes: number[]
  private readonly servers: readonly string[]
  private readonly random: Random
  isWriting = true

  constructor(servers: readonly string[], random: Random) {
    this.servers = servers
    this.random = random
    this.crashes = servers.map(() => 0)
  }

  /** Resolves after `finish`, when every stream is verified. */
  async run(): Promise<void> {
    await Promise.all(streams.map((stream) => this.runStream(stream)))
  }

  finish(): void {
    this.isWriting = false
  }

  private async runStream(stream: number): Promise<void> {
    const path = `/v1/stream/chaos/${stream}`
    await this.request(path, { method: 'PUT', headers: json })
    const [counts, seenLive] = await Promise.all([
      this.fill(path, writersOf(stream)),
      this.follow(path, stream % this.servers.length),
    ])
    const stored = await this.readAll(path)
    for (const [writer, count] of counts.entries()) {
      const numbers = stored.filter(([who]) => who === writer).map(([, number]) => number)
      const misplaced = numbers.findIndex((number, index) => number !== index)
      equal(misplaced, -1, `${path}: writer ${writer} has message ${numbers[misplaced]} in place ${misplaced}`)
      equal(numbers.length, count, `${path}: writer ${writer} sent ${count} messages, ${numbers.length} are stored`)
    }
    deepStrictEqual(seenLive, stored, `${path}: the live reader saw other messages than those stored`)
  }

  private async fill(path: string, length: number): Promise<number[]> {
    const counts = await Promise.all(Array.from({ length }, (_, writer) => this.write(path, writer)))
    await this.request(path, { method: 'POST', headers: { 'stream-closed': 'true' } })
    return counts
  }

  /** Returns how many messages were acknowledged. */
  private async write(path: string, writer: number): Promise<number> {
    const { random, figures } = this
    let count = 0
    for (let sequence = 0; this.isWriting; sequence++) {
      const message = (): Message => [writer, count++, 'x'.repeat(random.below(random.chance(0.05) ? 20_000 : 50))]
      const body = JSON.stringify(Array.from({ length: random.between(1, 3) }, message))
      const producer = { 'producer-id': `writer-${writer}`, 'producer-epoch': '0', 'producer-seq': `${sequence}` }
      const { status } = await this.request(path, { method: 'POST', headers: { ...json, ...producer }, body })
      figures.appends++
      if (status === 204) figures.repeats++
    }
    return count
  }

  private async follow(path: string, broker: number): Promise<Message[]> {
    const messages: Message[] = []
    for (let offset = '-1'; ; await delay(retryMs)) {
      const crashes = this.crashes[broker]
      const url = `http://${this.servers[broker]}${path}?live=sse&offset=${offset}`
      const response = await fetch(url).catch(() => undefined)
      if (response === undefined || response.status === 503) continue
      if (!response.ok) throw new Error(`${url}: ${await response.text()}`)
      try {
        for await (const event of streamEvents(response)) {
          if (event.data !== undefined) messages.push(...JSON.parse(event.data))
          offset = event.streamNextOffset
          if (event.streamClosed) return messages
        }
        throw new Error('the events ended')
      } catch (error) {
        if (this.crashes[broker] === crashes) throw new Error(`${url} failed on a healthy broker: ${error}`)
        this.figures.reconnects++
      }
    }
  }

  private async readAll(path: string): Promise<Message[]> {
    const messages: Message[] = []
    for (let offset = '-1'; ;) {
      const { headers, text } = await this.request(`${path}?offset=${offset}`, {})
      messages.push(...JSON.parse(text))
      if ('stream-closed' in headers) return messages
      offset = String(headers['stream-next-offset'])
    }
  }

  /** Repeats the request, on any broker, for as long as a client should. */
  async request(path: string, init: Sent, expectedErrors: readonly number[] = []): Promise<Answer> {
    for (const endMs = performance.now() + patienceMs; ; await delay(retryMs)) {
      const url = `http://${this.random.pick(this.servers)}${path}`
      const answer = await send(url, init).catch(() => undefined)
      if (answer !== undefined && (answer.status < 300 || expectedErrors.includes(answer.status))) return answer
      const mayRepeat = answer === undefined || JSON.parse(answer.text).retriable === true
      if (mayRepeat && performance.now() < endMs) continue
      throw new Error(`${init.method ?? 'GET'} ${url}: ${answer?.text ?? 'no answer'}`)
    }
  }
}

/** With fetch, the test would take more CPU than the brokers. */
async function send(url: string, { body, ...options }: Sent): Promise<Answer> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const sent = request(url, { ...options, timeout: patienceMs }, resolve)
    sent.on('error', reject).on('timeout', () => sent.destroy())
    sent.end(body)
  })
  return { status: response.statusCode!, headers: response.headers, text: await textOf(response) }
}
