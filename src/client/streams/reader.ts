/**
 * Reads a stream: plain requests until it has caught up, then server-sent events. The offset moves only together with
 * the data before it, so a reader that is cut off anywhere neither misses nor repeats anything.
 * Runs on: main thread of clients, browsers. Touches: the endpoint.
 */
import type { TunnelHeaders } from '#core/wire/protocol/tunnel-frame.js'
import type { StreamInfo } from '../stream-types.js'
import { Attempts, type Endpoint, silenceTimeoutMs } from './attempts.js'
import { type Answer, noConnectionToSpare } from './carriers/carrier.js'
import { isJson, type RawChunk } from './content.js'
import { EventParser } from './event-parser.js'
import { errorOf } from './refusal.js'
import type { Scope } from './scope.js'

interface Control {
  readonly streamNextOffset: string
  readonly upToDate?: boolean
  readonly streamClosed?: boolean
}

/**
 * The poll interval for readers that get no live response. It also prevents a busy loop if a proxy ends responses
 * early.
 */
const pollIntervalMs = 500

export function infoOf(headers: TunnelHeaders): StreamInfo {
  const { 'content-type': contentType = '', 'stream-next-offset': nextOffset = '' } = headers
  return { contentType, nextOffset, isClosed: headers['stream-closed'] === 'true' }
}

export class Reader {
  private readonly endpoint: Endpoint
  private readonly attempts: Attempts
  private offset: string
  private contentType = ''

  constructor(endpoint: Endpoint, from: string, signal: AbortSignal) {
    this.endpoint = endpoint
    this.attempts = new Attempts(endpoint, signal)
    this.offset = from === 'earliest' ? '-1' : from === 'latest' ? 'now' : from
  }

  async *untilEnd(timeoutMs?: number): AsyncGenerator<RawChunk, void> {
    for (;;) {
      const { headers, body } = await this.attempts.complete({ method: 'GET', query: this.query }, timeoutMs)
      const info = infoOf(headers)
      const isUpToDate = info.isClosed || 'stream-up-to-date' in headers
      this.offset = info.nextOffset
      this.contentType = info.contentType
      yield { ...info, body, isUpToDate }
      if (isUpToDate) return
    }
  }

  /** Skips chunks that carry nothing new. */
  async *untilClosed(): AsyncGenerator<RawChunk, void> {
    let last: RawChunk | undefined
    for await (const chunk of this.forever()) {
      if (chunk.isClosed) return yield chunk
      if (chunk.nextOffset !== last?.nextOffset || chunk.isUpToDate !== last.isUpToDate) yield chunk
      last = chunk
    }
  }

  private async *forever(): AsyncGenerator<RawChunk, void> {
    for (;;) {
      yield* this.untilEnd(Infinity)
      const startMs = performance.now()
      try {
        yield* this.live()
        await this.attempts.pause(Math.max(0, startMs + pollIntervalMs - performance.now()))
      } catch (error) {
        await this.attempts.recover(error)
      }
    }
  }

  private get query(): string {
    return `?offset=${encodeURIComponent(this.offset)}`
  }

  private async *live(): AsyncGenerator<RawChunk, void> {
    const scope = this.attempts.newScope()
    // Use base64, because plain events would drop the carriage returns from text.
    const query = `${this.query}&live=sse${isJson(this.contentType) ? '' : '&encoding=base64'}`
    try {
      const answer = await this.attempts.send({ method: 'GET', query, isLive: true }, scope)
      if (answer.status === noConnectionToSpare) return this.attempts.progressed()
      this.endpoint.credentials.renewDuring(scope.signal)
      yield* this.chunksOf(answer, scope)
    } finally {
      scope.end()
    }
  }

  private async *chunksOf(answer: Answer, scope: Scope): AsyncGenerator<RawChunk, void> {
    const parser = new EventParser()
    const isBase64 = answer.headers['stream-sse-data-encoding'] === 'base64'
    let text = ''
    for (;;) {
      const piece = await scope.wait(answer.read(), silenceTimeoutMs)
      if (piece === undefined) return
      for (const { name, data } of parser.take(piece)) {
        if (name === 'problem') throw errorOf(data, answer)
        // The broker follows each data event with a control event.
        if (name === 'data') text = data
        if (name !== 'control') continue
        yield this.advance(JSON.parse(data) as Control, isBase64 ? fromBase64(text) : new TextEncoder().encode(text))
        text = ''
      }
    }
  }

  private advance(
    { streamNextOffset: nextOffset, upToDate, streamClosed: isClosed = false }: Control,
    body: Uint8Array,
  ): RawChunk {
    this.offset = nextOffset
    this.attempts.progressed()
    return { body, contentType: this.contentType, nextOffset, isUpToDate: upToDate ?? isClosed, isClosed }
  }
}

function fromBase64(text: string): Uint8Array {
  const characters = atob(text)
  return new Uint8Array(characters.length).map((_, index) => characters.charCodeAt(index))
}
