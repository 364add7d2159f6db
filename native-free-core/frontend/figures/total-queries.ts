/**
 * What brokers ask each other to add up the figures of their cluster. The broker that asks applies its caller's rights.
 * Runs on: main. Touches: this broker's figures (reads).
 */
import { isNumber, isText, listOf, objectOf, type Shape } from '#core/base/text/json-shape.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { BrokerSample } from './add-samples.js'
import type { BrokerEvent } from './events.js'
import { figureNames, type Past, type Traffic } from './history.js'
import { isEvent, isTraffic } from './history-log.js'
import type { BrokerQuery } from './other-brokers.js'
import { type Counts, type FiguresOfTopic, ownShare, topicFigureNames } from './topic-figures.js'

type Nothing = Record<string, never>

/** The broker whose copy counts, for each replica set. Every copy has the same records, so only one may count. */
export type Counters = readonly number[]

export function countedBy(brokerId: number, counters: Counters): Counts {
  return (share) => share === ownShare || counters[share] === brokerId
}

export interface BrokerNow {
  readonly sample: BrokerSample
  /** The size of all its copies. */
  readonly storedBytes: number
}

/** How many topics of each sample a broker passes to one that has just started. */
const inheritedTopics = 100

const numbers = (names: readonly string[]): Record<string, Shape> =>
  Object.fromEntries(names.map((name) => [name, isNumber]))
const isNothing = objectOf({})
const isHistogram = objectOf({ bounds: listOf(isNumber), counts: listOf(isNumber), sum: isNumber })
const sampleFields = {
  ...numbers(['timeMs', 'spanMs', ...figureNames]),
  shards: listOf(objectOf(numbers(['busyShare', 'journalShare']))),
}
const isSample = objectOf({ ...sampleFields, produce: isHistogram, commit: isHistogram })
const countedHere = ({ context }: FrontEndServices, counters: Counters): Counts =>
  countedBy(context.cluster.brokerId, counters)

export const askNow: BrokerQuery<Nothing, BrokerNow> = {
  subject: 'figures.now',
  isRequest: isNothing,
  isAnswer: objectOf({ sample: isSample, storedBytes: isNumber }),
  answer: ({ context: { figures } }) => figures.totals.ownNow(),
}

/**
 * Returns at most one row per topic. If the requesting broker has a copy of everything, only topics that are being read
 * appear.
 */
export const askTopics: BrokerQuery<Counters, readonly (FiguresOfTopic & { readonly topicId: string })[]> = {
  subject: 'figures.topics',
  isRequest: listOf(isNumber),
  isAnswer: listOf(objectOf({ topicId: isText, ...numbers(topicFigureNames) })),
  async answer(services, _principal, counters) {
    const { topics } = services.context.figures
    await topics.refresh()
    return topics.all(countedHere(services, counters))
  },
}

/** Returns the history's newest sample, or null if the broker has just started. */
export const askSample: BrokerQuery<Counters, { sample: BrokerSample; traffic: Traffic } | null> = {
  subject: 'figures.sample',
  isRequest: listOf(isNumber),
  isAnswer: (value) => value === null || objectOf({ sample: isSample, traffic: listOf(isTraffic) })(value),
  answer: (services, _principal, counters) =>
    services.context.figures.totals.ownSample(countedHere(services, counters)) ?? null,
}

/** Only the broker that is named answers with its history. `timeMs` is its clock. */
export const askPast: BrokerQuery<{ brokerId: number }, (Past & { readonly timeMs: number }) | null> = {
  subject: 'figures.past',
  isRequest: objectOf({ brokerId: isNumber }),
  isAnswer: (value) => value === null || isPast(value),
  answer({ context: { cluster, figures, loop } }, _principal, { brokerId }) {
    return brokerId === cluster.brokerId ? { ...figures.history.past(inheritedTopics), timeMs: loop.timeMs() } : null
  },
}

const isPast = objectOf({
  timeMs: isNumber,
  samples: listOf(objectOf({ sample: objectOf(sampleFields), traffic: listOf(isTraffic) })),
  events: listOf(isEvent),
})

/** Announces an event on the sending broker. It is stamped with this broker's time, because clocks may differ. */
export const announceEvent: BrokerQuery<BrokerEvent, null> = {
  subject: 'figures.event',
  isRequest: isEvent,
  isAnswer: () => true,
  answer({ context: { figures, loop } }, _principal, event) {
    figures.history.learned({ ...event, timeMs: loop.timeMs() })
    return null
  },
}

export const totalQueries: readonly BrokerQuery[] = [askNow, askTopics, askSample, askPast, announceEvent]
