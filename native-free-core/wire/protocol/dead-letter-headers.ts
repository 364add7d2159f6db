/**
 * The headers of dead letters, and of the marks that follow those that were sent back. Clients and the broker write and
 * read them in the same way.
 * Runs on: every thread, and browsers. Touches: nothing.
 *
 * A letter is pending until a mark with its `id` covers it. The mark is in the letter's partition. For a consumer group
 * it is a copy of the letter, which the group reads. For a queue it has only headers.
 */
import { textOfUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { delayHeader } from './delay-header.js'

/** The name prefix of the headers that a dead letter has in addition to the record's own. */
export const deadLetterPrefix = 'dead-letter-'
/** The prefix of Kafka's headers, which the letters of queues have too. */
export const kafkaLetterPrefix = '__dlq.errors.'
/** Makes a record a mark, and names the group that should try again. */
export const againHeader = 'dead-letter-again'
/** The last offset that a mark covers. Without it, a mark covers everything before itself. */
export const coversHeader = 'dead-letter-again-offset'
/** Announces that a letter's copy is being added to the original topic, at or after this PARTITION:OFFSET. */
export const addsHeader = 'dead-letter-again-from'
/** Says why a letter lacks its record's key, value and headers. */
export const omittedHeader = 'dead-letter-omitted'

/**
 * The highest limit that a topic may have. The original topic's limit is not enough, because a letter has more headers
 * and the record may have been compressed there.
 */
export const maxLetterBytes = 16_777_216
/** The settings of a new dead-letter topic. A letter is unfinished work, so it does not expire. */
export const letterTopicConfigs = { 'retention.ms': -1, 'max.message.bytes': maxLetterBytes }

/** No name is longer, so more would only take memory. */
const maxFactBytes = 32_767

export interface LetterFacts {
  /** The same for all letters and marks of one record and group. The timestamp tells a recreated topic's apart. */
  readonly id: string
  /** These four describe the original record. */
  readonly topic: string
  readonly partition: number
  readonly offset: number
  readonly timestampMs: number
  /** Empty if the consumer had no group. */
  readonly group: string
  readonly attempts: number
  readonly reason: string
  /** Empty if the letter has its content. */
  readonly omitted: string
  readonly isOfQueue: boolean
  readonly isMark: boolean
  /** These three are a mark's `againHeader`, `coversHeader` and `addsHeader`. */
  readonly againGroup: string | undefined
  readonly coveredOffset: number | undefined
  readonly addsFrom: string | undefined
}

export type LetterOrigin = Pick<LetterFacts, 'topic' | 'partition' | 'offset' | 'timestampMs' | 'group'>

export function isLetterHeader(name: string): boolean {
  return name.startsWith(deadLetterPrefix) || name.startsWith(kafkaLetterPrefix)
}

/** A record that was sent back has old dead-letter headers, and a letter is never delayed. */
export function isDroppedFromLetter(name: string): boolean {
  return name.startsWith(deadLetterPrefix) || name === delayHeader
}

/** Returns undefined for a record that is neither a letter nor a mark. */
export function letterFactsOf(
  headers: readonly { readonly key: string; readonly value: Uint8Array | null }[],
): LetterFacts | undefined {
  const texts = new Map<string, string>()
  for (const { key, value } of headers) {
    if (value !== null && isLetterHeader(key))
      texts.set(key, textOfUtf8(value, 0, Math.min(value.length, maxFactBytes)))
  }
  const textOf = (name: string): string => texts.get(deadLetterPrefix + name) ?? ''
  const numberOf = (name: string): number => Number(textOf(name))
  const [topic, group] = [textOf('topic'), textOf('group')]
  if (topic === '') return undefined
  const [partition, offset, timestampMs] = [numberOf('partition'), numberOf('offset'), numberOf('timestamp-ms')]
  return {
    id: `${partition} ${offset} ${timestampMs} ${topic} ${group}`,
    topic,
    partition,
    offset,
    timestampMs,
    group,
    attempts: numberOf('attempts'),
    reason: textOf('reason'),
    omitted: textOf('omitted'),
    isOfQueue: texts.get(`${kafkaLetterPrefix}group`) === group,
    isMark: texts.has(againHeader),
    againGroup: texts.get(againHeader),
    coveredOffset: texts.has(coversHeader) ? Number(texts.get(coversHeader)) : undefined,
    addsFrom: texts.get(addsHeader),
  }
}

/** The mark at `markOffset` covers the letters with its id below the result. */
export function coveredBelow({ coveredOffset }: LetterFacts, markOffset: number): number {
  return coveredOffset !== undefined && coveredOffset < markOffset ? coveredOffset + 1 : markOffset
}

/** The headers that every letter and every mark has. */
export function originHeaders({ topic, partition, offset, timestampMs, group }: LetterOrigin): [string, string][] {
  return headersOf(deadLetterPrefix, { topic, partition, offset, 'timestamp-ms': timestampMs, group })
}

/** The headers that a letter has in addition to its record's. */
export function letterHeaders(origin: LetterOrigin, attempts: number, reason: string): [string, string][] {
  return [...originHeaders(origin), ...headersOf(deadLetterPrefix, { attempts, reason })]
}

/** A queue's letters also have the headers that Kafka gives the letters of a share group. */
export function queueLetterHeaders(origin: LetterOrigin, attempts: number, reason: string): [string, string][] {
  const { topic, partition, offset, group } = origin
  const facts = { topic, partition, offset, group, 'delivery.count': attempts, message: reason }
  return [...letterHeaders(origin, attempts, reason), ...headersOf(kafkaLetterPrefix, facts)]
}

export function omission(why: string): [string, string] {
  return [omittedHeader, why.slice(0, 300)]
}

function headersOf(prefix: string, facts: Readonly<Record<string, string | number>>): [string, string][] {
  return Object.entries(facts).map(([name, fact]) => [prefix + name, String(fact)])
}

/** Whether a topic has refused a record for what it holds, so that sending it again is useless. */
export function isRefusalOfContent({ name }: { readonly name: string }): boolean {
  return name === 'MESSAGE_TOO_LARGE' || name === 'INVALID_RECORD'
}

export function queueIsFull(group: string): StreamBusError {
  return new StreamBusError('GROUP_MAX_SIZE_REACHED', `queue ${group} has no space for more of its dead letters now`, {
    remedy: 'Let its workers finish some jobs, and send the rest back then.',
  })
}
