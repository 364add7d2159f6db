/**
 * Moves records that a program could not process to a separate topic, with their origin and the reason, and reads back
 * those that are sent back.
 * Runs on: main thread of clients, browsers. Touches: a producer of its own.
 *
 * A letter is sent back by copying it within the same topic, with a header that names the group. Only that group's
 * consumers read the copy. The original topic is not written to, so its other readers see nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api, writeKeepDeadLettersRequest } from '#core/wire/protocol/codecs.generated.js'
import { deadLetterPrefix } from '#core/wire/protocol/dead-letter-headers.js'
import { keptLettersProtocolVersion } from '#core/wire/protocol/protocol-version.js'
import type { NewTopic } from '../admin-types.js'
import { call } from '../call.js'
import type { Connection } from '../connection.js'
import type { ConsumedRecord } from '../consumed-record.js'
import type { Producer } from '../producer.js'
import type { ProducerRecord } from '../producer-options.js'
import type { HeaderPair } from '../text-bytes.js'

export { deadLetterPrefix }
/** Names the group that should try the record again. */
export const againHeader = `${deadLetterPrefix}again`
/** Stacks and long messages are in the program's log. */
export const maxReasonLength = 1000
/**
 * The highest limit that a topic may have. The original topic's limit is not enough, because a letter has more headers
 * and the record may have been compressed there.
 */
export const maxLetterBytes = 16 * 1024 * 1024

/** The part of the client that dead letters need. */
export interface DeadLetterClient {
  /** The broker's address. */
  readonly server: string
  readonly connection: Connection
  producer(): Producer
  admin(): { createTopic(topic: NewTopic): Promise<unknown> }
}

export class DeadLetters {
  readonly topic: string
  private readonly client: DeadLetterClient
  readonly group: string | undefined
  private producer: Producer | undefined

  constructor(client: DeadLetterClient, topic: string, group: string | undefined) {
    this.client = client
    this.topic = topic
    this.group = group
  }

  /**
   * Creates the topic if it is missing, rather than waiting for the first record to fail. A letter is unfinished work,
   * so it does not expire.
   */
  async prepare(): Promise<void> {
    const configs = { 'retention.ms': -1, 'max.message.bytes': maxLetterBytes }
    await this.client.admin().createTopic({ name: this.topic, ifNotExists: true, configs })
    await keepRecords(this.client.connection, this.topic)
  }

  /** Resolves when the letters are stored. */
  async add(records: Iterable<ConsumedRecord>, error: unknown, attempts: number): Promise<void> {
    this.producer ??= this.client.producer()
    await this.producer.sendBatch(Array.from(records, (record) => deadLetterOf(this, record, error, attempts)))
  }

  async close(): Promise<void> {
    await this.producer?.close()
  }
}

/** Lifts the default retention of a topic that existed before. */
export async function keepRecords(connection: Connection, name: string): Promise<void> {
  if (connection.hello!.protocolVersion < keptLettersProtocolVersion) return
  const request = call(Api.KeepDeadLetters, writeKeepDeadLettersRequest, () => {})({ name })
  await connection.request(request).catch((error: unknown) => {
    // A program without this right fails when it has a letter to store.
    if (!StreamBusError.is(error) || error.name !== 'TOPIC_AUTHORIZATION_FAILED') throw error
  })
}

export type FailedRecord = Pick<ConsumedRecord, 'topic' | 'partition' | 'offset' | 'timestampMs' | 'headers'> &
  Pick<ProducerRecord, 'key' | 'value'>

export function deadLetterOf(
  to: Pick<DeadLetters, 'topic' | 'group'>,
  record: FailedRecord,
  error: unknown,
  attempts: number,
): ProducerRecord {
  const { topic, partition, offset, timestampMs, key, value, headers } = record
  // Drop the old dead-letter headers of a record that was sent back and failed again.
  const own = headers.filter((header) => !header.key.startsWith(deadLetterPrefix))
  const facts = {
    topic,
    partition,
    offset,
    'timestamp-ms': timestampMs,
    group: to.group ?? '',
    attempts,
    reason: reasonOf(error).slice(0, maxReasonLength),
  }
  const added = Object.entries(facts).map(([name, fact]): HeaderPair => [deadLetterPrefix + name, String(fact)])
  return { topic: to.topic, key, value, headers: [...own, ...added] }
}

/** Returns the record to send to the dead-letter topic so that the group that failed gets it again. */
export function redriven({ topic, key, value, headers }: ConsumedRecord, group: string): ProducerRecord {
  const kept = headers.filter((header) => header.key !== againHeader)
  return { topic, key, value, headers: [...kept, { key: againHeader, value: group }] }
}

/** A record that was sent back. It reports its original topic, partition and offset. */
export interface SentBackRecord extends ConsumedRecord {
  /** Its offset in the dead-letter topic. */
  readonly storedOffset: number
}

/** Whether a consumer gave up on this record. The topic may hold other records too. */
export function isDeadLetter(record: ConsumedRecord): boolean {
  return record.header(`${deadLetterPrefix}topic`) !== undefined
}

/** Returns undefined if the letter was not sent back to this group. */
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
