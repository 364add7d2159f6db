/**
 * Moves records that a program could not process to a topic of their own, with where they came from and why, and takes
 * them back.
 * Runs on: main thread of clients, browsers. Touches: a producer of its own.
 *
 * A letter is sent back by a copy of it in the same topic, with a header that names the group. Only the consumers of
 * that group look there: the topic that the record came from gets nothing, and its other readers see nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { NewTopic } from '../admin-types.js'
import type { ConsumedRecord } from '../consumed-record.js'
import type { Producer } from '../producer.js'
import type { ProducerRecord } from '../producer-options.js'
import type { HeaderPair } from '../text-bytes.js'

/** The headers that a dead letter has beside its own; their names begin alike. */
export const deadLetterPrefix = 'dead-letter-'
/** Names the group that should try the record again. */
export const againHeader = `${deadLetterPrefix}again`
/** Stacks and long messages are in the program's log. */
const maxReasonLength = 1000
/**
 * The most that a topic may allow. The limit of the record's own topic is not enough: a letter has more headers, and
 * the record may have been compressed there.
 */
const maxLetterBytes = 16 * 1024 * 1024

/** What of the client is needed. */
export interface DeadLetterClient {
  /** Its address. */
  readonly server: string
  producer(): Producer
  admin(): { createTopic(topic: NewTopic): Promise<unknown> }
}

export class DeadLetters {
  readonly topic: string
  private readonly client: DeadLetterClient
  private readonly group: string | undefined
  private producer: Producer | undefined

  constructor(client: DeadLetterClient, topic: string, group: string | undefined) {
    this.client = client
    this.topic = topic
    this.group = group
  }

  /**
   * Creates the topic if there is none: better now than when the first record fails. A letter is work that somebody has
   * still to do, so it does not expire.
   */
  async prepare(): Promise<void> {
    const configs = { 'retention.ms': -1, 'max.message.bytes': maxLetterBytes }
    await this.client.admin().createTopic({ name: this.topic, ifNotExists: true, configs })
  }

  /** Resolves when they are stored. */
  async add(records: Iterable<ConsumedRecord>, error: unknown, attempts: number): Promise<void> {
    this.producer ??= this.client.producer()
    await this.producer.sendBatch(Array.from(records, (record) => this.deadLetterOf(record, error, attempts)))
  }

  private deadLetterOf(record: ConsumedRecord, error: unknown, attempts: number): ProducerRecord {
    const { topic, partition, offset, timestampMs, key, value, headers } = record
    // One that failed again after it was sent back.
    const own = headers.filter((header) => !header.key.startsWith(deadLetterPrefix))
    const facts = {
      topic,
      partition,
      offset,
      'timestamp-ms': timestampMs,
      group: this.group ?? '',
      attempts,
      reason: reasonOf(error).slice(0, maxReasonLength),
    }
    const added = Object.entries(facts).map(([name, fact]): HeaderPair => [deadLetterPrefix + name, String(fact)])
    return { topic: this.topic, key, value, headers: [...own, ...added] }
  }

  async close(): Promise<void> {
    await this.producer?.close()
  }
}

/** What to send to the dead letters' topic so that the group that failed gets the record again. */
export function redriven({ topic, key, value, headers }: ConsumedRecord, group: string): ProducerRecord {
  const kept = headers.filter((header) => header.key !== againHeader)
  return { topic, key, value, headers: [...kept, { key: againHeader, value: group }] }
}

/** A record that was sent back. It says that it is where it was at first. */
export interface SentBackRecord extends ConsumedRecord {
  /** Where it is now. */
  readonly storedOffset: number
}

/** Whether a consumer gave up on it. Other records may be in the same topic. */
export function isDeadLetter(record: ConsumedRecord): boolean {
  return record.header(`${deadLetterPrefix}topic`) !== undefined
}

/** Undefined: the letter was not sent back to this group. */
export function sentBack(letter: ConsumedRecord, group: string): SentBackRecord | undefined {
  const textOf = (name: string) => new TextDecoder().decode(letter.header(name))
  if (textOf(againHeader) !== group) return undefined
  const numberOf = (name: string) => Number(textOf(deadLetterPrefix + name))
  const offset = numberOf('offset')
  const place = {
    topic: textOf(`${deadLetterPrefix}topic`),
    partition: numberOf('partition'),
    offset,
    nextOffset: offset + 1,
    timestampMs: numberOf('timestamp-ms'),
    storedOffset: letter.offset,
  }
  const fields = Object.entries(place).map(([name, value]) => [name, { value, enumerable: true }])
  return Object.create(letter, Object.fromEntries(fields) as PropertyDescriptorMap) as SentBackRecord
}

/** What a program threw, in one line. */
export function reasonOf(error: unknown): string {
  if (StreamBusError.is(error)) return `${error.name}: ${error.message}`
  return String(error)
}
