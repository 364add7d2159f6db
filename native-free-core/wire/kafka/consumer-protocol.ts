/**
 * The subscriptions and assignments that Kafka's consumers exchange in classic groups. Clients may put anything there,
 * so the readers return undefined for bytes that they don't understand.
 * Runs on: the Kafka thread and shard workers. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { KafkaReader, KafkaWriter } from './kafka-wire.js'

export const consumerProtocolType = 'consumer'

export interface NamedPartitions {
  readonly topic: string
  readonly partitions: readonly number[]
}

export interface Subscription {
  readonly topics: readonly string[]
  readonly hasUserData: boolean
  /** What a cooperative member keeps reading during the rebalance. */
  readonly owned: readonly NamedPartitions[]
}

export interface Assignment {
  readonly assigned: readonly NamedPartitions[]
  readonly hasUserData: boolean
}

export function readSubscription(bytes: Uint8Array): Subscription | undefined {
  return tryReading(bytes, (reader) => {
    const version = reader.int16()
    const topics = readList(reader, () => reader.string(false))
    const hasUserData = skipUserData(reader)
    // kafkajs writes the assignor's version here, and never the later fields.
    const owned = version >= 1 && reader.at < bytes.length ? readPartitions(reader) : []
    return { topics, hasUserData, owned }
  })
}

export function readAssignment(bytes: Uint8Array): Assignment | undefined {
  if (bytes.length === 0) return { assigned: [], hasUserData: false }
  return tryReading(bytes, (reader) => {
    reader.int16()
    return { assigned: readPartitions(reader), hasUserData: reader.at < bytes.length && skipUserData(reader) }
  })
}

export function encodeSubscription(topics: readonly string[], owned: readonly NamedPartitions[]): Uint8Array {
  const writer = new KafkaWriter(64)
  writer.int16(1)
  writer.array(topics, false, (topic) => writer.string(topic, false))
  writer.bytes(null, false)
  writePartitions(writer, owned)
  return writer.take()
}

export function encodeAssignment(assigned: readonly NamedPartitions[]): Uint8Array {
  const writer = new KafkaWriter(64)
  writer.int16(0)
  writePartitions(writer, assigned)
  writer.bytes(null, false)
  return writer.take()
}

function tryReading<Value>(bytes: Uint8Array, read: (reader: KafkaReader) => Value): Value | undefined {
  try {
    return read(new KafkaReader(bytes))
  } catch (error) {
    if (StreamBusError.is(error)) return undefined
    throw error
  }
}

function skipUserData(reader: KafkaReader): boolean {
  return (reader.nullableBytes(false)?.length ?? 0) > 0
}

function readList<Item>(reader: KafkaReader, read: () => Item): Item[] {
  const count = reader.int32()
  if (count > fixedLimits.requestElements) throw new StreamBusError('MALFORMED_FRAME', `a list of ${count} items`)
  const items: Item[] = []
  while (items.length < count) items.push(read())
  return items
}

function readPartitions(reader: KafkaReader): NamedPartitions[] {
  return readList(reader, () => ({ topic: reader.string(false), partitions: readList(reader, () => reader.int32()) }))
}

function writePartitions(writer: KafkaWriter, rows: readonly NamedPartitions[]): void {
  writer.array(rows, false, ({ topic, partitions }) => {
    writer.string(topic, false)
    writer.array(partitions, false, (partition) => writer.int32(partition))
  })
}
