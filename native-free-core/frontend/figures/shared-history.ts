/**
 * Makes the history the same on every broker of a cluster: events go to the others, and a broker that starts gets the
 * time that it missed.
 * Runs on: main. Touches: the other brokers.
 */
import { theBroker } from '../auth/principal.js'
import type { BrokerEvent } from './events.js'
import type { Past } from './history.js'
import type { OtherBrokers } from './other-brokers.js'
import { askPast } from './total-queries.js'

/** Clocks that differ by less count as equal, so that samples keep their places. */
const sameClockMs = 2000

/** In a cluster, replaces "the broker" with its number. Events about topics are the same wherever they happen. */
export function naming(brokerId: number, event: BrokerEvent): BrokerEvent {
  if (event.topic !== '') return event
  const named = (text: string): string => {
    const changed = text.replace(/\b([Tt])he broker\b/, (_, t) => `${t === 'T' ? 'B' : 'b'}roker ${brokerId}`)
    return changed === text ? `${text}, on broker ${brokerId}` : changed
  }
  return { ...event, text: named(event.text), ...(event.plain !== undefined && { plain: named(event.plain) }) }
}

/** Returns that broker's history, shifted to this broker's clock, or undefined if it didn't answer. */
export async function pastOf(others: OtherBrokers, brokerId: number, timeMs: () => number): Promise<Past | undefined> {
  const past = (await others.ask(askPast, theBroker, { brokerId })).answers.get(brokerId)
  if (past === undefined || past === null) return undefined
  const differenceMs = timeMs() - past.timeMs
  const shiftMs = Math.abs(differenceMs) < sameClockMs ? 0 : differenceMs
  const here = <Timed extends { readonly timeMs: number }>(one: Timed): Timed => ({
    ...one,
    timeMs: one.timeMs + shiftMs,
  })
  return {
    samples: past.samples.map(({ sample, traffic }) => ({ sample: here(sample), traffic })),
    events: past.events.map(here),
  }
}
