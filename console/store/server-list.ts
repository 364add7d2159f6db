/**
 * A long list that the broker sorts, searches and sends in pages. Only the pages in view are fetched.
 * Runs on: browsers. Touches: the broker.
 */
import { signal } from '@preact/signals'
import { useEffect, useMemo, useRef } from 'preact/hooks'
import { type Client, StreamBusError } from '#src/client/browser.js'
import { isStill } from '../frame/clock.js'
import { client } from '../frame/session.js'
import { PollDelay } from './poll-delay.js'

export interface ListPart<Item> {
  /** The length of the whole list. */
  readonly total: number
  readonly items: readonly Item[]
}

export type AskPart<Part> = (client: Client, skip: number, limit: number, signal: AbortSignal) => Promise<Part>

export const partLength = 100
const refreshMs = 2000
/** Parts that have long been out of view are evicted, and fetched again when they come into view. */
const maxParts = 20

export class ServerList<Item, Part extends ListPart<Item> = ListPart<Item>> {
  /** The newest answer, or undefined before the first. */
  readonly newest = signal<Part | undefined>(undefined)
  readonly error = signal<StreamBusError | undefined>(undefined)
  private readonly ask: AskPart<Part>
  private readonly parts = new Map<number, readonly Item[]>()
  private sight = { first: 0, last: 0 }
  private readonly pollDelay = new PollDelay()

  constructor(ask: AskPart<Part>) {
    this.ask = ask
  }

  /** Returns undefined if the item has not arrived yet. */
  item(index: number): Item | undefined {
    return this.parts.get(Math.floor(index / partLength))?.[index % partLength]
  }

  /** Sets the range of drawn rows, from `first` to `end` (exclusive). Their parts are kept up to date. */
  look(first: number, end: number): void {
    const sight = { first: Math.floor(first / partLength), last: Math.floor(Math.max(first, end - 1) / partLength) }
    this.sight = sight
    if (!this.parts.has(sight.first) || !this.parts.has(sight.last)) this.pollDelay.wake()
  }

  /** Polls until the signal aborts. */
  async run(current: Client, signal: AbortSignal): Promise<void> {
    let refreshedMs = 0
    while (!signal.aborted) {
      if (!document.hidden) {
        const isOld = !isStill.peek() && Date.now() - refreshedMs >= refreshMs
        if (isOld) refreshedMs = Date.now()
        await this.askFor(isOld ? this.partsInSight() : this.missingParts(), current, signal)
      }
      if (document.hidden || this.missingParts().length === 0) await this.pollDelay.take(refreshMs, signal)
    }
  }

  private missingParts(): number[] {
    return this.partsInSight().filter((part) => !this.parts.has(part))
  }

  private partsInSight(): number[] {
    const { first, last } = this.sight
    // Even an empty list fetches its first part, which reports that it is empty.
    return Array.from({ length: last - first + 1 }, (_, index) => first + index)
  }

  private async askFor(parts: readonly number[], current: Client, signal: AbortSignal): Promise<void> {
    for (const part of parts) {
      try {
        const answer = await this.ask(current, part * partLength, partLength, signal)
        if (signal.aborted) return
        this.parts.delete(part)
        this.parts.set(part, answer.items)
        if (this.parts.size > maxParts) this.parts.delete(this.parts.keys().next().value!)
        this.newest.value = answer
        this.error.value = undefined
      } catch (thrown) {
        if (signal.aborted) return
        const error = StreamBusError.from(thrown)
        if (error.name !== 'NETWORK_EXCEPTION') this.error.value = error
        await this.pollDelay.take(refreshMs, signal)
      }
    }
  }
}

/**
 * Creates a new list for each key, such as the search text and the sort column. The old list stays until the new one
 * has something to show.
 */
export function useServerList<Item, Part extends ListPart<Item>>(
  ask: AskPart<Part>,
  key: string,
): ServerList<Item, Part> {
  const current = client.value
  const list = useMemo(() => new ServerList<Item, Part>(ask), [current, key])
  const shown = useRef(list)
  useEffect(() => {
    if (current === undefined) return undefined
    const leaving = new AbortController()
    void list.run(current, leaving.signal)
    return () => leaving.abort()
  }, [list])
  if (list.newest.value !== undefined || list.error.value !== undefined) shown.current = list
  return shown.current
}
