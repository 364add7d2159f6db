/**
 * Reads the pending letters of a dead-letter topic, leaving out those that were sent back. Counts them by cause, and
 * sends them back.
 * Runs on: main thread of clients, browsers. Touches: consumers of its own.
 *
 * Sending a letter back copies it within its partition, with a header that names the group. So a letter is pending
 * until a copy of it appears later in the partition. A record that fails again becomes a new letter.
 * A queue's job is opened again at its original offset, and the copy only marks the letter.
 */
import type { ConsumedRecord } from '../consumed-record.js'
import type { Consumer } from '../consumer.js'
import type { ConsumerOptions } from '../consumer-options.js'
import type { Producer } from '../producer.js'
import type { Connection } from '../connection.js'
import { coversHeader, isOfQueue, reopenJobs } from './job-redrive.js'
import { againHeader, deadLetterPrefix, redriven } from './dead-letters.js'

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
}

/** Returns undefined if the record is not a dead letter, or is a copy that was sent back. */
export function deadLetterOf(record: ConsumedRecord): DeadLetter | undefined {
  const texts = new Map<string, string>()
  const decoder = new TextDecoder()
  for (const { key, value } of record.headers) {
    if (key.startsWith(deadLetterPrefix) && value !== null) texts.set(key, decoder.decode(value))
  }
  const textOf = (name: string) => texts.get(deadLetterPrefix + name) ?? ''
  if (textOf('topic') === '' || texts.has(againHeader)) return undefined
  return {
    record,
    ...placeOf(textOf),
    group: textOf('group'),
    attempts: Number(textOf('attempts')),
    reason: textOf('reason'),
  }
}

function placeOf(textOf: (name: string) => string): Pick<DeadLetter, 'topic' | 'partition' | 'offset'> {
  return { topic: textOf('topic'), partition: Number(textOf('partition')), offset: Number(textOf('offset')) }
}

/** Which letters were sent back, and where the last copy of each is. */
class SentBack {
  /**
   * Maps original offsets to copy offsets, per group and original partition. It holds only numbers, because there may
   * be a million.
   */
  private readonly copies = new Map<string, Map<number, number>>()

  add(copy: ConsumedRecord): void {
    const textOf = (name: string) => new TextDecoder().decode(copy.header(deadLetterPrefix + name))
    const { topic, partition, offset } = placeOf(textOf)
    const key = keyOf(copy.partition, textOf('group'), topic, partition)
    const offsets = this.copies.get(key) ?? new Map<number, number>()
    const covered = copy.header(coversHeader)
    offsets.set(offset, covered === undefined ? copy.offset : Number(new TextDecoder().decode(covered)) + 1)
    this.copies.set(key, offsets)
  }

  has({ record, group, topic, partition, offset }: DeadLetter): boolean {
    const copyOffset = this.copies.get(keyOf(record.partition, group, topic, partition))?.get(offset)
    return copyOffset !== undefined && copyOffset > record.offset
  }
}

function keyOf(storedPartition: number, group: string, topic: string, partition: number): string {
  return `${storedPartition} ${partition} ${topic} ${group}`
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
  for await (const record of client.consumer({ topic, from: { last: 1 }, untilEnd: true, signal }).records()) {
    const origin = record.header(`${deadLetterPrefix}topic`)
    // Someone may have copied a letter back to its original topic, headers and all.
    return origin !== undefined && new TextDecoder().decode(origin) !== topic
  }
  return false
}

/** Yields the pending letters, in order within each partition. Copy a record if you keep it. */
export async function* pendingDeadLetters(
  client: ReadingClient,
  topic: string,
  { filter, group, signal }: DeadLetterQuery = {},
): AsyncGenerator<DeadLetter, void, undefined> {
  const sentBack = new SentBack()
  const copies = client.consumer({ topic, untilEnd: true, signal, filter: `"${againHeader}" in headers` })
  for await (const copy of copies.records()) sentBack.add(copy)
  const letters = client.consumer({ topic, untilEnd: true, signal, filter })
  for await (const record of letters.records()) {
    const letter = deadLetterOf(record)
    if (letter === undefined || (group !== undefined && letter.group !== group)) continue
    if (!sentBack.has(letter)) yield letter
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
/**
 * Matches the parts that vary between errors with the same cause: numbers, hexadecimal ids, quoted data and single
 * characters.
 */
const details = /"[^"]*"|'.'|\b[\da-f]{8,}(?:-[\da-f]+)*\b|\d+/gi

export class DeadLetterCauses {
  count = 0
  private readonly causes = new Map<string, DeadLetterCause>()

  add(letter: DeadLetter): void {
    const { group, topic, reason, record } = letter
    this.count++
    const wanted = `${group}\n${topic}\n${reason.replace(details, '#')}`
    // Limit the number of causes, because unrelated reasons would fill the screen and the memory.
    const key = this.causes.has(wanted) || this.causes.size < maxCauses ? wanted : `${group}\n${topic}`
    const before = this.causes.get(key)
    const count = (before?.count ?? 0) + 1
    const isNewest = before === undefined || record.timestampMs >= before.newestMs
    const newest = { group, topic, reason, place: placeOfDeadLetter(letter), newestMs: record.timestampMs }
    this.causes.set(key, { ...(isNewest ? newest : before), count })
  }

  /** The most frequent first. */
  sorted(): readonly DeadLetterCause[] {
    return Array.from(this.causes.values()).sort((a, b) => b.count - a.count)
  }
}

/** Limits the copies in flight, because their bytes stay in memory. */
const maxUnacknowledged = 1000
const jobsPerRequest = 200

export interface SendBackOptions extends DeadLetterQuery {
  /** Called and awaited before each letter is sent. */
  readonly pace?: (() => Promise<void>) | undefined
  /** Called when the letter's copy is stored, or at once if it can't be sent back because its consumer had no group. */
  onDone(letter: DeadLetter): void
  /** Called for a queue's letter that stays, because the topic has deleted its job. */
  onMissing?(letter: DeadLetter): void
  /** Adds such a job to its topic again. */
  readonly toTopic?: boolean | undefined
  /** Checked between letters. Return true to stop. */
  isEnough(): boolean
}

/**
 * Sends the pending letters back to the groups that failed on them. The copies mark them as sent, so the next call
 * after an interruption continues with the rest.
 */
export async function sendBack(
  client: ReadingClient & { producer(): Producer; readonly connection: Connection },
  topic: string,
  options: SendBackOptions,
): Promise<void> {
  const { pace, onDone, isEnough, filter, group: wanted, signal } = options
  const jobs: DeadLetter[] = []
  const reopen = () => reopenJobs(client.connection, producer, jobs.splice(0), options)
  const producer = client.producer()
  let waiting: Promise<unknown>[] = []
  try {
    for await (const letter of pendingDeadLetters(client, topic, { filter, group: wanted, signal })) {
      if (isEnough()) break
      const { record, group } = letter
      if (group === '') {
        onDone(letter)
        continue
      }
      await pace?.()
      if (isOfQueue(letter)) {
        const isOther = jobs.length > 0 && (jobs[0]!.group !== group || jobs[0]!.topic !== letter.topic)
        if (isOther) await reopen()
        if (jobs.push({ ...letter, record: record.copy() }) === jobsPerRequest || pace !== undefined) await reopen()
        continue
      }
      // Write the copy to the letter's own partition, so that it comes after the letter.
      const copy = { ...redriven(record, group), partition: record.partition }
      const sent = producer.send(copy).then(() => onDone(letter))
      // The promise is awaited below.
      sent.catch(() => {})
      waiting.push(sent)
      if (waiting.length < maxUnacknowledged) continue
      await Promise.all(waiting)
      waiting = []
    }
    await Promise.all([...waiting, reopen()])
  } finally {
    await producer.close()
  }
}
