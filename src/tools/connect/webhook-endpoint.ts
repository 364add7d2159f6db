/**
 * Sends records to one URL, signed as Standard Webhooks specifies, and holds them back while it is down.
 * Runs on: main. Touches: that URL.
 */
import { createHmac } from 'node:crypto'
import { backoffMs } from '#core/client/backoff.js'
import type { ConsumedRecord } from '#src/client/index.js'
import { reasonOf, type Task } from './connector.js'
import { millisecondsOf } from './settings.js'

/** These blame the record. Any other failure could hit all records, and must not turn a topic into dead letters. */
const refusals = [400, 409, 413, 422]
const backoff = { firstMs: 500, maxMs: 30_000 }
const maxRetryAfterMs = 3_600_000
const maxKeyBytes = 1024
/** Many servers refuse a request with more than 8 KiB of headers, or more than 100 of them. */
const maxHeaders = { length: 4096, count: 64 }
const heldBack = new Error('the endpoint is down')

export class WebhookEndpoint {
  private readonly task: Task
  private readonly keys: readonly Buffer[]
  private readonly topicIds = new Map<string, string>()
  private readonly refusalCounts = new WeakMap<ConsumedRecord, number>()
  private failureCount = 0
  private requestCount = 0
  private pausedUntilMs = 0

  constructor(task: Task) {
    this.task = task
    this.keys = task.settings['secret']!.split(' ').map((secret) =>
      Buffer.from(secret.slice('whsec_'.length), 'base64'),
    )
  }

  /** A topic that is recreated has a new id, so that receivers don't take its records for repeats. */
  forgetTopics(): void {
    this.topicIds.clear()
  }

  /** Rejects if the record must be offered again, or with `retriable: false` if it is a dead letter. */
  async deliver(record: ConsumedRecord): Promise<void> {
    if (record.value === null) return
    // After a pause, a single request finds out whether the endpoint is back.
    if (performance.now() < this.pausedUntilMs || (this.failureCount > 0 && this.requestCount > 0)) throw heldBack
    this.requestCount++
    const { ok, status, headers } = await this.post(record, record.value)
      .catch((error: unknown) => this.pause(reasonOf(error), ''))
      .finally(() => this.requestCount--)
    if (!ok && !refusals.includes(status)) this.pause(`it answered ${status}`, headers.get('retry-after') ?? '')
    if (performance.now() >= this.pausedUntilMs) this.task.report()
    this.failureCount = 0
    if (ok) return
    const count = (this.refusalCounts.get(record) ?? 0) + 1
    this.refusalCounts.set(record, count)
    throw Object.assign(new Error(`the endpoint answered ${status}`), {
      retriable: count < Number(this.task.settings['attempts']),
    })
  }

  private pause(reason: string, retryAfter: string): never {
    const nowMs = performance.now()
    const askedMs = /^\d+$/.test(retryAfter) ? 1000 * Number(retryAfter) : Date.parse(retryAfter) - Date.now() || 0
    // Requests that fail together count once.
    if (nowMs >= this.pausedUntilMs) this.pausedUntilMs = nowMs + backoffMs(this.failureCount++, backoff, Math.random())
    this.pausedUntilMs = Math.max(this.pausedUntilMs, nowMs + Math.min(askedMs, maxRetryAfterMs))
    this.task.report(`waiting for the endpoint: ${reason}`)
    throw heldBack
  }

  private async post(record: ConsumedRecord, body: Uint8Array): Promise<Response> {
    const { settings, store } = this.task
    const { topic, partition, offset, key } = record
    const topicId = this.topicIds.get(topic) ?? (await store.client.admin().describeTopic(topic)).topicId
    this.topicIds.set(topic, topicId)
    const id = `${topicId}_${partition}_${offset}`
    const seconds = String(Math.floor(Date.now() / 1000))
    const sign = (secret: Buffer): string =>
      `v1,${createHmac('sha256', secret).update(`${id}.${seconds}.`).update(body).digest('base64')}`
    const headers: Record<string, string> = {
      'content-type': settings['content.type']!,
      'webhook-id': id,
      'webhook-timestamp': seconds,
      'webhook-signature': this.keys.map(sign).join(' '),
      'streambus-topic': topic,
      ...passedHeadersOf(record),
    }
    if (key !== null && key.length <= maxKeyBytes) headers['streambus-key'] = percentEncoded(key, /[^\w!'()*.~-]/g)
    if (settings['authorization']) headers['authorization'] = settings['authorization']
    const signal = AbortSignal.timeout(millisecondsOf(settings['timeout']!))
    const response = await fetch(settings['url']!, { method: 'POST', headers, body, redirect: 'manual', signal })
    await response.body?.cancel()
    return response
  }
}

/** Each byte is encoded by itself, so that bytes that aren't UTF-8 stay apart. */
function percentEncoded(bytes: Uint8Array, special: RegExp): string {
  const encode = (char: string): string => `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`
  return Buffer.from(bytes).toString('latin1').replace(special, encode)
}

/** The prefix keeps a record from setting the request's own headers. Values of one name are joined by commas. */
function passedHeadersOf({ headers }: ConsumedRecord): Record<string, string> {
  const passed: Record<string, string> = {}
  let [length, count, omittedCount] = [0, 0, 0]
  for (const header of headers) {
    const name = `streambus-header-${percentEncoded(Buffer.from(header.key), /[^\w.-]/g)}`.toLowerCase()
    const value = percentEncoded(header.value ?? new Uint8Array(), /[^\w!'()*.~-]/g)
    if (count === maxHeaders.count || length + name.length + value.length > maxHeaders.length) {
      passed['streambus-headers-omitted'] = String(++omittedCount)
      continue
    }
    count++
    length += name.length + value.length
    passed[name] = name in passed ? `${passed[name]},${value}` : value
  }
  return passed
}
