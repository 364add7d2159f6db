/**
 * Polls the broker for a part of a page, and holds the newest answer or the error.
 * Runs on: browsers. Touches: the broker.
 */
import { type ReadonlySignal, type Signal, useSignal } from '@preact/signals'
import { useContext, useEffect, useMemo, useRef } from 'preact/hooks'
import { type Client, StreamBusError } from '#src/client/browser.js'
import { isStill } from '../frame/clock.js'
import { client } from '../frame/session.js'
import { IsInDialog } from '../parts/dialog.js'
import { PollDelay } from './poll-delay.js'

export type Ask<Value> = (client: Client, signal: AbortSignal) => Promise<Value>

export interface Answer<Value> {
  /** The newest value. It is kept while later requests fail. */
  readonly value: Value | undefined
  /** Why the last request failed, or undefined if it succeeded. */
  readonly error: StreamBusError | undefined
  /** When the broker is asked again after an error. */
  readonly retryAtMs: number
}

export interface Asked<Value> {
  readonly answer: ReadonlySignal<Answer<Value>>
  /** Sends the request again immediately, and shows its answer even while the page is paused. */
  again(): void
}

const nothing: Answer<never> = { value: undefined, error: undefined, retryAtMs: 0 }
const firstRetryMs = 1000
const maxRetryMs = 30_000

const polling = new Set<{ again(): void }>()

/** Shows the effect of a change in everything that the page polls. */
export function refreshAnswers(): void {
  for (const one of polling) one.again()
}

/**
 * Asks the broker immediately, when `key` changes, and every `everyMs` (0 for once), but not while the tab is hidden.
 * The answer freezes while the page is paused, except in a dialog. With `isSearch`, the previous key's answer stays
 * until the new one arrives.
 */
export function useAnswer<Value>(ask: Ask<Value>, key: string, everyMs = 0, isSearch = false): Asked<Value> {
  const answer = useSignal<Answer<Value>>(nothing)
  const isInDialog = useContext(IsInDialog)
  const run = useMemo(() => new Asking(answer, isInDialog), [])
  const current = client.value
  const asked = useRef(current)
  useEffect(() => {
    if (current === undefined) return undefined
    // Never show one principal's data to another.
    if (!isSearch || asked.current !== current) answer.value = nothing
    asked.current = current
    return run.start(current, ask, everyMs)
  }, [current, key, everyMs])
  return { answer, again: () => run.again() }
}

class Asking<Value> {
  private readonly pollDelay = new PollDelay()
  private readonly answer: Signal<Answer<Value>>
  private readonly isInDialog: boolean
  /** True if `again` was called after the last request was sent. */
  private isWanted = false

  constructor(answer: Signal<Answer<Value>>, isInDialog: boolean) {
    this.answer = answer
    this.isInDialog = isInDialog
  }

  again(): void {
    this.isWanted = true
    this.pollDelay.wake()
  }

  /** Returns a function that stops the polling. */
  start(current: Client, ask: Ask<Value>, everyMs: number): () => void {
    const leaving = new AbortController()
    void this.go(current, ask, everyMs, leaving.signal)
    if (everyMs > 0 && !this.isInDialog) polling.add(this)
    return () => {
      polling.delete(this)
      leaving.abort()
    }
  }

  private async go(current: Client, ask: Ask<Value>, everyMs: number, signal: AbortSignal): Promise<void> {
    let retryMs = firstRetryMs
    // A pause holds back updates, but not the first answer to a new query or after a change.
    let isAnswered = false
    while (!signal.aborted) {
      let waitMs = everyMs
      if (this.isWanted) isAnswered = false
      this.isWanted = false
      if (!document.hidden) {
        try {
          const value = await ask(current, signal)
          if (signal.aborted) return
          retryMs = firstRetryMs
          if (!isStill.peek() || !isAnswered || this.isInDialog) this.answer.value = { ...nothing, value }
          isAnswered = true
        } catch (thrown) {
          if (signal.aborted) return
          const error = StreamBusError.from(thrown)
          waitMs = retryMs
          retryMs = Math.min(2 * retryMs, maxRetryMs)
          // A lost connection has its own alert.
          if (error.name !== 'NETWORK_EXCEPTION') {
            this.answer.value = { value: this.answer.peek().value, error, retryAtMs: Date.now() + waitMs }
          }
        }
      }
      if (!this.isWanted) await this.pollDelay.take(waitMs || undefined, signal)
    }
  }
}
