/**
 * Polls the broker's last hour and its newest figures once a second while the page is visible.
 * Runs on: browsers. Touches: the broker.
 */
import { computed, effect, signal } from '@preact/signals'
import type { Client } from '#src/client/browser.js'
import { cursorMs, isStill } from '../frame/clock.js'
import { client } from '../frame/session.js'
import type { GetHistoryResponse, HistoryEvent, HistorySample } from '#core/wire/protocol/codecs.generated.js'
import { getHistory } from './broker.js'
import { type Figure, Figures } from './figures.js'
import { historyFromMs } from './span.js'

const askMs = 1000
/** The delay after a failed request. */
const retryMs = 3000
/** The skew between the broker's and the browser's clocks is updated only when it changes by more than this. */
const maxDriftMs = 2000
const maxEvents = 200
/** One request in this many fetches the whole hour. */
const wholeEvery = 60

/** Its times are by this browser's clock. */
export const figures = new Figures()
const newest = signal<HistorySample | undefined>(undefined)
/** Newest first. */
export const events = signal<readonly HistoryEvent[]>([])
/** False if the figures cover only the topics that the user may see. */
export const isWholeBroker = signal(true)

/** The sample that the page shows. It freezes while the page is paused. */
let shown: HistorySample | undefined
export const newestShown = computed(() => {
  if (!isStill.value) shown = newest.value
  return shown
})

/** Returns a figure at the time that the page shows, which is now or under the pointer. NaN if it is unknown. */
export function figureShown(figure: Figure): number {
  if (cursorMs.value > 0) return figures.at(figure, cursorMs.value)
  const value = newestShown.value?.[figure] ?? -1
  return value < 0 ? Number.NaN : value
}

let skewMs: number | undefined
/** Converts a broker time to this browser's clock. */
export function timeHere(brokerMs: number): number {
  return brokerMs + (skewMs ?? 0)
}

/** The time of the last whole sample, by the broker's clock. */
let sinceMs = 0

function take({ isWhole, now, samples, events: happened }: GetHistoryResponse): void {
  const difference = Date.now() - now.timeMs
  if (skewMs === undefined || Math.abs(difference - skewMs) > maxDriftMs) skewMs = difference
  const skew = skewMs
  const here = <Timed extends { readonly timeMs: number }>(one: Timed) => ({ ...one, timeMs: one.timeMs + skew })
  for (const sample of samples) {
    figures.add(here(sample))
    historyFromMs.value = Math.min(historyFromMs.peek(), here(sample).timeMs - sample.spanMs)
    sinceMs = Math.max(sinceMs, sample.timeMs)
  }
  figures.addNow(here(now))
  isWholeBroker.value = isWhole
  if (happened.length > 0) addEvents(happened.map(here))
  newest.value = here(now)
}

/** Skips duplicates, which occur because each request starts at the last sample. */
function addEvents(happened: readonly HistoryEvent[]): void {
  const known = new Set(events.peek().map(({ timeMs, text }) => `${timeMs} ${text}`))
  const added = happened.filter(({ timeMs, text }) => !known.has(`${timeMs} ${text}`))
  if (added.length === 0) return
  events.value = [...added, ...events.peek()].sort((a, b) => b.timeMs - a.timeMs).slice(0, maxEvents)
}

function forget(): void {
  figures.clear()
  historyFromMs.value = Infinity
  sinceMs = 0
  skewMs = undefined
  events.value = []
  newest.value = undefined
}

export function watchHistory(): void {
  effect(() => {
    const current = client.value
    if (current === undefined) return
    forget()
    const leaving = new AbortController()
    void askAgain(current, leaving.signal)
    return () => leaving.abort()
  })
}

async function askAgain(current: Client, signal: AbortSignal): Promise<void> {
  let round = 0
  while (!signal.aborted) {
    let waitMs = askMs
    if (!document.hidden) {
      try {
        // A broker that has just started gets its history from another one, possibly after the first request.
        take(await getHistory(current, round++ % wholeEvery === 0 ? 0 : sinceMs, signal))
      } catch {
        // A lost connection has its own alert.
        waitMs = retryMs
      }
    }
    await new Promise((resolve) => setTimeout(resolve, waitMs))
  }
}
