/**
 * Reads the pending letters of a dead-letter topic, leaving out those that were sent back. Counts them by cause, and
 * sends them back.
 * Runs on: main thread of clients, browsers. Touches: consumers of its own.
 *
 * A letter is pending until a mark covers it; see dead-letter-headers.ts. A record that fails again gets a new letter.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import { Api, readSendBackResponse, writeSendBackRequest } from '#core/wire/protocol/codecs.generated.js'
import {
  againHeader,
  coveredBelow,
  deadLetterPrefix,
  letterFactsOf,
  queueIsFull,
} from '#core/wire/protocol/dead-letter-headers.js'
import { sendBackProtocolVersion } from '#core/wire/protocol/protocol-version.js'
import { call } from '../call.js'
import type { ConsumedRecord } from '../consumed-record.js'
import type { Consumer } from '../consumer.js'
import type { ConsumerOptions } from '../consumer-options.js'
import type { Connection } from '../connection.js'

export interface DeadLetter {
  /** The record as it is stored in the dead-letter topic. */
  readonly record: ConsumedRecord
  /** Where the original record came from. */
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** The group that failed to process it, or empty if the consumer had no group. */
  readonly group: string
  readonly attempts: number
  readonly reason: string
  /** Why the letter lacks its record's key, value and headers. Empty if it has them. */
  readonly omitted: string
  /** The same for all letters and marks of one record and group. */
  readonly id: string
}

/** Returns undefined if the record is not a dead letter, or is the mark of one that was sent back. */
export function deadLetterOf(record: ConsumedRecord): DeadLetter | undefined {
  const facts = letterFactsOf(record.headers)
  if (facts === undefined || facts.isMark) return undefined
  const { topic, partition, offset, group, attempts, reason, omitted, id } = facts
  return { record, topic, partition, offset, group, attempts, reason, omitted, id }
}

/** The marks of a dead-letter topic, as far as they have been read. */
class Marks {
  private readonly client: ReadingClient
  private readonly topic: string
  /** By partition and id: the offset below which letters are covered. */
  private readonly covered = new Map<string, number>()
  /** The same for where a mark is that announces a new job, and that no final mark has followed. */
  private readonly announced = new Map<string, number>()
  private positions: Record<number, number> | undefined

  constructor(client: ReadingClient, topic: string) {
    this.client = client
    this.topic = topic
  }

  async readOn(signal: AbortSignal | undefined): Promise<void> {
    const { client, topic, positions: offsets, covered, announced } = this
    const from = offsets === undefined ? 'earliest' : { offsets }
    const marks = client.consumer({ topic, from, untilEnd: true, signal, filter: `"${againHeader}" in headers` })
    for await (const { headers, partition, offset } of marks.records()) {
      const facts = letterFactsOf(headers)
      if (facts === undefined) continue
      const key = `${partition} ${facts.id}`
      covered.set(key, Math.max(covered.get(key) ?? 0, coveredBelow(facts, offset)))
      if (facts.addsFrom === undefined) announced.delete(key)
      else if (!announced.has(key)) announced.set(key, offset)
    }
    this.positions = Object.fromEntries(Object.entries(marks.positions()).filter(([, offset]) => offset >= 0))
  }

  cover({ record, id }: DeadLetter): boolean {
    return record.offset < (this.covered.get(`${record.partition} ${id}`) ?? 0)
  }

  /** Before the result, there is no mark that concerns the letter. */
  readOffsetOf({ record: { partition }, id }: DeadLetter): number {
    return this.announced.get(`${partition} ${id}`) ?? this.positions?.[partition] ?? 0
  }
}

export interface DeadLetterQuery {
  /** A filter in the language of docs/using/filters.md. */
  readonly filter?: string | undefined
  /** Only the letters of this group. */
  readonly group?: string | undefined
  readonly signal?: AbortSignal | undefined
}

/** The part of the client that the reader needs. */
interface ReadingClient {
  consumer(options: ConsumerOptions): Consumer
}

/**
 * Returns those of a group's topics that hold its dead letters, judging by their newest records. A group that reads
 * only dead letters, for example to raise alarms, has none, because they are its input.
 */
export async function deadLetterTopicsOf(
  client: ReadingClient,
  topics: readonly string[],
  signal?: AbortSignal,
): Promise<readonly string[]> {
  if (topics.length < 2) return []
  const found: string[] = []
  for (const topic of topics) {
    // A record that can't be read must not prevent the reset that skips it.
    if (await hasDeadLetters(client, topic, signal).catch(() => false)) found.push(topic)
  }
  return found.length === topics.length ? [] : found
}

export async function hasDeadLetters(client: ReadingClient, topic: string, signal?: AbortSignal): Promise<boolean> {
  let isLetter = false
  // The last offsets may be taken by the markers of transactions.
  for await (const record of client.consumer({ topic, from: { last: 16 }, untilEnd: true, signal }).records()) {
    const origin = record.header(`${deadLetterPrefix}topic`)
    // Someone may have copied a letter back to its original topic, headers and all.
    isLetter = origin !== undefined && new TextDecoder().decode(origin) !== topic
  }
  return isLetter
}

/** Yields the pending letters, in order within each partition. Copy a record if you keep it. */
export function pendingDeadLetters(
  client: ReadingClient,
  topic: string,
  query: DeadLetterQuery = {},
): AsyncGenerator<DeadLetter, void, undefined> {
  return lettersWithout(new Marks(client, topic), client, topic, query)
}

async function* lettersWithout(
  marks: Marks,
  client: ReadingClient,
  topic: string,
  { filter, group, signal }: DeadLetterQuery,
): AsyncGenerator<DeadLetter, void, undefined> {
  await marks.readOn(signal)
  const letters = client.consumer({ topic, untilEnd: true, signal, filter })
  for await (const record of letters.records()) {
    const letter = deadLetterOf(record)
    if (letter === undefined || (group !== undefined && letter.group !== group)) continue
    if (!marks.cover(letter)) yield letter
  }
}

/** Returns the letter's position in the dead-letter topic, in the form that `consume --from` takes. */
export function placeOfDeadLetter({ record }: DeadLetter): string {
  return `${record.partition}:${record.offset}`
}

/** The letters of one group and topic that failed in the same way. */
export interface DeadLetterCause {
  readonly group: string
  readonly topic: string
  /** `reason`, `place` and `newestMs` are those of the newest letter. */
  readonly reason: string
  readonly place: string
  readonly newestMs: number
  readonly count: number
}

const maxCauses = 1000
/** These match numbers that say what went wrong, such as an HTTP status or an exit code. */
const codes = [
  /"?\b(?:status|errno|sqlstate|(?:status|error|exit)[_ ]?code)["']?[\s:=(]+-?\d{1,5}\b/,
  /\b(?:code|error|signal|exited with) \d{1,3}\b/,
  /\b(?:https?(?:\/[\d.]+)?:?|answered|responded|returned|got|with) [3-5]\d\d\b/,
  /\b[45]\d\d \(?(?:bad|unauth|payment|forbid|not|method|request|conflict|gone|unproc|too|internal|service|gateway)/,
]
/**
 * Matches the parts that vary between errors with the same cause: numbers, hexadecimal ids, quoted data and single
 * characters.
 */
const details = /"[^"]*"|'.'|\b[\da-f]{8,}(?:-[\da-f]+)*\b|\d+/
const codesOrDetails = new RegExp(`(${codes.map(({ source }) => source).join('|')})|${details.source}`, 'gi')

export class DeadLetterCauses {
  count = 0
  private readonly causes = new Map<string, DeadLetterCause>()

  add(letter: DeadLetter): void {
    const { group, topic, reason, record } = letter
    this.count++
    const wanted = `${group}\n${topic}\n${reason.replace(codesOrDetails, (_, code?: string) => code ?? '#')}`
    // Limit the number of causes, because unrelated reasons would fill the screen and the memory.
    const isKept = this.causes.has(wanted) || this.causes.size < maxCauses
    const key = isKept ? wanted : `${group}\n${topic}`
    const before = this.causes.get(key)
    const count = (before?.count ?? 0) + 1
    const isNewest = before === undefined || record.timestampMs >= before.newestMs
    const text = isKept ? reason : `other causes than the first ${maxCauses}, such as: ${reason}`
    const newest = { group, topic, reason: text, place: placeOfDeadLetter(letter), newestMs: record.timestampMs }
    this.causes.set(key, { ...(isNewest ? newest : before), count })
  }

  /** The most frequent first. */
  sorted(): readonly DeadLetterCause[] {
    return Array.from(this.causes.values()).sort((a, b) => b.count - a.count)
  }
}

/** The letters of a request stay in memory until it is answered. */
const bytesPerRequest = 16 << 20
/** Each request makes the broker read the marks that the client hasn't. The client reads on once that sums to this. */
const maxRereadMarks = 200
const sendBackCall = call(Api.SendBack, writeSendBackRequest, readSendBackResponse)

export interface SendBackOptions extends DeadLetterQuery {
  /** Called and awaited before each letter is sent. */
  readonly pace?: (() => Promise<void>) | undefined
  /** Called when this call has sent the letter back, or at once if it can't be because its consumer had no group. */
  onDone(letter: DeadLetter): void
  /** Called for a letter that stays, because it needs its original record and the topic has deleted that. */
  onMissing?(letter: DeadLetter): void
  /** Adds a queue's deleted job to its topic again. */
  readonly toTopic?: boolean | undefined
  /** Checked between letters. Return true to stop. */
  isEnough(): boolean
}

/**
 * Sends the pending letters back to the groups that failed on them. The broker lets each go back once, so calls may
 * overlap, and the next call after an interruption continues with the rest.
 */
export async function sendBack(
  client: ReadingClient & { readonly connection: Connection },
  topic: string,
  options: SendBackOptions,
): Promise<void> {
  const { pace, onDone, onMissing, isEnough, signal, toTopic = false } = options
  const marks = new Marks(client, topic)
  const page: DeadLetter[] = []
  let [sizeBytes, unreadCount, rereadCount, refusedCount, problem] = [0, 0, 0, 0, '']
  const send = async (): Promise<void> => {
    if (page.length === 0) return
    rereadCount += unreadCount
    if (rereadCount >= maxRereadMarks) {
      await marks.readOn(signal)
      unreadCount = rereadCount = 0
    }
    unreadCount += page.length
    const letters = page.splice(0).filter((letter) => !marks.cover(letter))
    sizeBytes = 0
    if (letters.length === 0) return
    requireSendBack(client.connection)
    const { partition } = letters[0]!.record
    const offsets = letters.map(({ record }) => record.offset)
    const readOffset = Math.min(...letters.map((letter) => marks.readOffsetOf(letter)))
    const request = sendBackCall({ topic, partition, offsets, readOffset, toTopic })
    const answer = await client.connection.request(request, { signal })
    for (const [index, outcome] of answer.outcomes.entries()) {
      if (outcome === 'sent') onDone(letters[index]!)
      if (outcome === 'missing') onMissing?.(letters[index]!)
      if (outcome === 'refused') refusedCount++
    }
    problem ||= answer.problem
    if (answer.outcomes.includes('full')) throw queueIsFull(letters[answer.outcomes.indexOf('full')]!.group)
  }
  for await (const letter of lettersWithout(marks, client, topic, options)) {
    if (isEnough()) break
    if (letter.group === '') {
      onDone(letter)
      continue
    }
    await pace?.()
    const record = letter.record.copy()
    if (page[0]?.record.partition !== record.partition) await send()
    page.push({ ...letter, record })
    sizeBytes += record.value?.length ?? 0
    if (page.length === queueLimits.lettersPerRequest || sizeBytes >= bytesPerRequest || pace !== undefined)
      await send()
  }
  await send()
  if (refusedCount === 0) return
  const stay =
    refusedCount === 1
      ? 'a letter stays, because its copy was'
      : `${refusedCount} letters stay, because their copies were`
  throw new StreamBusError('INVALID_RECORD', `${stay} refused: ${problem}`, {
    remedy: 'All others went back. Change what refuses the copy, or handle the original record by hand.',
  })
}

function requireSendBack({ hello }: Connection): void {
  if (hello!.protocolVersion >= sendBackProtocolVersion) return
  throw new StreamBusError('UNSUPPORTED_VERSION', 'this broker is too old to send each dead letter back only once', {
    remedy: 'Upgrade it to release 0.28 or later.',
  })
}
