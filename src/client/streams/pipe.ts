/**
 * Copies a source into a stream, no faster than the broker stores it. It also watches the stream, so that a close by
 * someone else stops the pipe even while the source is idle.
 * Runs on: main thread of clients, browsers. Touches: the source, the endpoint.
 */
import { Appender } from './appender.js'
import type { Endpoint } from './attempts.js'
import { isJson } from './content.js'
import { Reader } from './reader.js'
import { isGone, refusalOf } from './refusal.js'
import { Scope } from './scope.js'

export type Source = ReadableStream<unknown> | AsyncIterable<unknown>

const stopped = new Error('the stream was closed')

export class Pipe {
  private readonly endpoint: Endpoint
  private readonly scope: Scope
  private readonly appender: Appender
  /** Distinguishes a stream that never existed, which is an error, from one that disappeared, which stops the pipe. */
  private hasExisted = false
  private readonly isJson: boolean
  /** The first half of a surrogate pair, which can't be encoded without the second. */
  private held = ''

  constructor(endpoint: Endpoint, contentType: string, signal: AbortSignal | undefined) {
    this.endpoint = endpoint
    this.isJson = isJson(contentType)
    this.scope = new Scope(signal, endpoint.closed)
    this.appender = new Appender(endpoint, contentType, this.scope.signal)
  }

  /** `finish` is called when everything is stored. */
  async run(source: Source, finish: () => Promise<void> | undefined): Promise<'finished' | 'stopped'> {
    const items = iteratorOf(source)
    void this.watch()
    try {
      await this.copy(items).finally(() => this.scope.end())
      await finish()
      return 'finished'
    } catch (error) {
      // Not awaited: a generator returns only after its next item.
      items.return?.().catch(() => {})
      const isClosed = error === stopped || refusalOf(error)?.headers['stream-closed'] === 'true'
      if (isClosed || (isGone(error) && this.hasExisted)) return 'stopped'
      throw error
    }
  }

  private async copy(items: AsyncIterator<unknown>): Promise<void> {
    const { scope, appender } = this
    try {
      for (let next = await scope.wait(items.next()); !next.done; next = await scope.wait(items.next())) {
        const item = this.wholeCharactersOf(next.value)
        // Skip an empty string: it sends nothing, so its success wouldn't show that the stream exists.
        if (item === '' && !this.isJson) continue
        const stored = appender.append(item).then(
          () => (this.hasExisted = true),
          (error) => scope.end(error),
        )
        if (appender.isFull) await stored
      }
      if (this.held !== '') await appender.append(this.held)
    } finally {
      // Store what the source has delivered, even if it then failed.
      await scope.wait(appender.flush())
    }
    scope.signal.throwIfAborted()
  }

  private wholeCharactersOf(item: unknown): unknown {
    if (this.isJson || typeof item !== 'string') return item
    const text = this.held + item
    this.held = /[\ud800-\udbff]$/.exec(text)?.[0] ?? ''
    return text.slice(0, text.length - this.held.length)
  }

  private async watch(): Promise<void> {
    try {
      for await (const _ of new Reader(this.endpoint, 'latest', this.scope.signal).untilClosed()) this.hasExisted = true
      this.scope.end(stopped)
    } catch (error) {
      // Without read permission the watch fails, and the next append detects a close instead.
      if (isGone(error)) this.scope.end(error)
    }
  }
}

/** Uses getReader(), because a reader can cancel during a pending read and the stream's own iterator can't. */
function iteratorOf(source: Source): AsyncIterator<unknown> {
  if (!('getReader' in source)) return source[Symbol.asyncIterator]()
  const reader = source.getReader()
  return {
    next: () => reader.read().then(({ done, value }) => ({ done, value })),
    return: () => reader.cancel().then((value) => ({ done: true, value })),
  }
}
