/**
 * Moves records that a program could not process to a separate topic, with their origin and the reason, and reads back
 * those that are sent back.
 * Runs on: main thread of clients, browsers. Touches: a producer of its own.
 *
 * A letter is sent back by copying it within the same topic, with a header that names the group. Only that group's
 * consumers read the copy. The original topic is not written to, so its other readers see nothing.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api, writeKeepDeadLettersRequest } from '#core/wire/protocol/codecs.generated.js'
import {
  againHeader,
  deadLetterPrefix,
  isDroppedFromLetter,
  isRefusalOfContent,
  letterFactsOf,
  letterHeaders,
  letterTopicConfigs,
  maxLetterBytes,
  omission,
} from '#core/wire/protocol/dead-letter-headers.js'
import { keptLettersProtocolVersion } from '#core/wire/protocol/protocol-version.js'
import type { NewTopic } from '../admin-types.js'
import { call } from '../call.js'
import type { Connection } from '../connection.js'
import type { ConsumedRecord } from '../consumed-record.js'
import type { Producer } from '../producer.js'
import type { ProducerRecord } from '../producer-options.js'
import { reasonOf } from './failure-reason.js'

export { againHeader, deadLetterPrefix }
export { maxReasonLength, reasonOf } from './failure-reason.js'
/** No topic takes a record with more. */
const maxHeaders = 10_000

/** The part of the client that dead letters need. */
export interface DeadLetterClient {
  /** The broker's address. */
  readonly server: string
  readonly connection: Connection
  producer(): Producer
  admin(): { createTopic(topic: NewTopic): Promise<unknown> }
}

/** Creates the topic if it is missing, rather than waiting for the first record to fail. */
export async function prepareLetterTopic(client: DeadLetterClient, name: string): Promise<void> {
  await client.admin().createTopic({ name, ifNotExists: true, configs: letterTopicConfigs })
  await keepRecords(client.connection, name)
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

  /** Resolves when the letters are stored. One that the topic refuses for its content is stored without that. */
  async add(records: Iterable<ConsumedRecord>, error: unknown, attempts: number): Promise<void> {
    const producer = (this.producer ??= this.client.producer())
    const stores: Promise<unknown>[] = []
    for (const record of records) {
      const letter = deadLetterOf(this, record, error, attempts)
      const stored = store(producer, letter)
      // The promise is awaited below.
      stored.catch(() => {})
      stores.push(stored)
      await producer.ready()
    }
    await Promise.all(stores)
  }

  async close(): Promise<void> {
    await this.producer?.close()
  }
}

async function store(producer: Producer, letter: Letter): Promise<void> {
  const isRefused = (error: unknown): error is StreamBusError => StreamBusError.is(error) && isRefusalOfContent(error)
  try {
    await producer.send(letter)
  } catch (error) {
    if (!isRefused(error)) throw error
    const bare = withoutContent(letter, error.message)
    await producer.send(bare).catch((again: unknown) => {
      if (!isRefused(again)) throw again
      // A compacted topic needs a key that no other letter has, and would delete a record without a value.
      const origin = factsOf(letter).slice(0, 5)
      return producer.send({ ...bare, key: origin.map(([, fact]) => fact).join(' '), value: '' })
    })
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

/** The record's own headers are objects. Those that say where it came from and why it failed are pairs. */
type Letter = ProducerRecord & { readonly headers: readonly (ConsumedRecord['headers'][number] | Fact)[] }
type Fact = readonly [name: string, value: string]

export function deadLetterOf(
  to: Pick<DeadLetters, 'topic' | 'group'>,
  record: FailedRecord,
  error: unknown,
  attempts: number,
): Letter {
  const { topic, partition, offset, timestampMs, key, value, headers } = record
  const own = headers.filter((header) => !isDroppedFromLetter(header.key))
  const facts = letterHeaders(
    { topic, partition, offset, timestampMs, group: to.group ?? '' },
    attempts,
    reasonOf(error),
  )
  return { topic: to.topic, key, value, headers: [...own, ...facts] }
}

const factsOf = ({ headers }: Letter): Fact[] => headers.filter((header): header is Fact => Array.isArray(header))

function withoutContent(letter: Letter, why: string): Letter {
  return { topic: letter.topic, key: null, value: null, headers: [...factsOf(letter), omission(why)] }
}

/**
 * Leaves out the content of a letter that no topic would take. It is for transactions, where a refusal is too late. The
 * record must still be in the topic that the letter names.
 */
export function fitted(letter: Letter, compression = 'none'): Letter {
  const { key, value, headers } = letter
  if (headers.length > maxHeaders) return withoutContent(letter, 'the letter would have more than 10,000 headers')
  if (compression !== 'none') return letter
  // A batch of one record needs less than 100 bytes besides, and a header up to 8.
  let sizeBytes = 100 + sizeOf(key) + sizeOf(value)
  for (const header of headers) {
    const [name, text] = 'key' in header ? [header.key, header.value] : header
    sizeBytes += 8 + sizeOf(name) + sizeOf(text)
  }
  return sizeBytes <= maxLetterBytes ? letter : withoutContent(letter, `the letter would have ${sizeBytes} bytes`)
}

const sizeOf = (field: ProducerRecord['key']): number =>
  (typeof field === 'string' ? encodeUtf8(field) : field)?.length ?? 0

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
  const facts = letterFactsOf(letter.headers)
  if (facts?.againGroup !== group) return undefined
  const { topic, partition, offset, timestampMs } = facts
  const place = { topic, partition, offset, nextOffset: offset + 1, timestampMs, storedOffset: letter.offset }
  const fields = Object.entries(place).map(([name, value]) => [name, { value, enumerable: true }])
  return Object.create(letter, Object.fromEntries(fields) as PropertyDescriptorMap) as SentBackRecord
}
