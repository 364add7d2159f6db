/**
 * Counts the calls of a group's handler, so that closing the client waits for them.
 * Runs on: main thread of clients, browsers. Touches: the client's runs.
 */
import type { Caller, Run } from '../runs.js'
import type { RunConsumer } from './consumer-run.js'
import { cancelledError } from './time-limit.js'

/** One caller stands for all calls, because a context for each record would cost more than the record. */
export class HandlerCalls implements Run, Caller {
  callCount = 0
  closerCount = 0
  readonly whenEnded: Promise<void>
  private readonly consumer: RunConsumer
  private readonly cancelling = new AbortController()
  readonly cancelled: AbortSignal = this.cancelling.signal

  constructor(consumer: RunConsumer) {
    this.consumer = consumer
    this.whenEnded = consumer.whenEnded
  }

  /** `body` makes the calls. */
  during(body: () => Promise<void>): Promise<void> {
    const { client, platform } = this.consumer
    client.runs.add(this)
    return (platform.asCaller?.(this, body) ?? body()).finally(() => client.runs.delete(this))
  }

  /** Waits for what the handler has returned. Rejects after `cancel`, because the handler may have ended early. */
  async counted<Result>(result: Result): Promise<Awaited<Result>> {
    this.callCount++
    try {
      const value = await result
      this.cancelled.throwIfAborted()
      return value
    } finally {
      this.callCount--
    }
  }

  stop(): void {
    this.consumer.feed.close()
  }

  cancel(): void {
    if (this.callCount > 0 && !this.cancelled.aborted) this.cancelling.abort(cancelledError())
  }

  waitsForClose(): (() => void) | undefined {
    if (this.callCount === 0 && !this.consumer.client.runs.has(this)) return undefined
    this.closerCount++
    return () => this.closerCount--
  }
}
