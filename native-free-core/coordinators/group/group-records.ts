/**
 * The records that hold a coordinator's state, as rows: Kafka's types and versions. A key is an i16 type and its
 * fields, a value an i16 version and its fields.
 * Runs on: shard workers. Touches: nothing.
 */
import type { MachineRecord } from '../common/machine.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/kafka/group-records.generated.js'
import { KafkaReader, KafkaWriter } from '#core/wire/kafka/kafka-wire.js'

interface Kind<Key, Value> {
  readonly type: number
  /** The version that we write, and the newest that we read. */
  readonly version: number
  readonly readKey: (reader: KafkaReader, version: number) => Key
  readonly writeKey: (writer: KafkaWriter, version: number, key: Key) => void
  readonly readValue: (reader: KafkaReader, version: number) => Value
  readonly writeValue: (writer: KafkaWriter, version: number, value: Value) => void
}

const kind = <Key, Value>(row: Kind<Key, Value>): Kind<Key, Value> => row

export const recordKinds = {
  offset: kind({
    type: 1,
    version: 4,
    readKey: codecs.readOffsetCommitKey,
    writeKey: codecs.writeOffsetCommitKey,
    readValue: codecs.readOffsetCommitValue,
    writeValue: codecs.writeOffsetCommitValue,
  }),
  classic: kind({
    type: 2,
    version: 4,
    readKey: codecs.readGroupMetadataKey,
    writeKey: codecs.writeGroupMetadataKey,
    readValue: codecs.readGroupMetadataValue,
    writeValue: codecs.writeGroupMetadataValue,
  }),
  group: kind({
    type: 3,
    version: 0,
    readKey: codecs.readConsumerGroupMetadataKey,
    writeKey: codecs.writeConsumerGroupMetadataKey,
    readValue: codecs.readConsumerGroupMetadataValue,
    writeValue: codecs.writeConsumerGroupMetadataValue,
  }),
  member: kind({
    type: 5,
    version: 0,
    readKey: codecs.readConsumerGroupMemberMetadataKey,
    writeKey: codecs.writeConsumerGroupMemberMetadataKey,
    readValue: codecs.readConsumerGroupMemberMetadataValue,
    writeValue: codecs.writeConsumerGroupMemberMetadataValue,
  }),
  targetEpoch: kind({
    type: 6,
    version: 0,
    readKey: codecs.readConsumerGroupTargetAssignmentMetadataKey,
    writeKey: codecs.writeConsumerGroupTargetAssignmentMetadataKey,
    readValue: codecs.readConsumerGroupTargetAssignmentMetadataValue,
    writeValue: codecs.writeConsumerGroupTargetAssignmentMetadataValue,
  }),
  target: kind({
    type: 7,
    version: 0,
    readKey: codecs.readConsumerGroupTargetAssignmentMemberKey,
    writeKey: codecs.writeConsumerGroupTargetAssignmentMemberKey,
    readValue: codecs.readConsumerGroupTargetAssignmentMemberValue,
    writeValue: codecs.writeConsumerGroupTargetAssignmentMemberValue,
  }),
  assignment: kind({
    type: 8,
    version: 0,
    readKey: codecs.readConsumerGroupCurrentMemberAssignmentKey,
    writeKey: codecs.writeConsumerGroupCurrentMemberAssignmentKey,
    readValue: codecs.readConsumerGroupCurrentMemberAssignmentValue,
    writeValue: codecs.writeConsumerGroupCurrentMemberAssignmentValue,
  }),
} as const

export type KindName = keyof typeof recordKinds
type KeyOf<Name extends KindName> = ReturnType<(typeof recordKinds)[Name]['readKey']>
/** What a record of this kind holds. */
export type RecordValue<Name extends KindName> = ReturnType<(typeof recordKinds)[Name]['readValue']>

interface RecordOf<Name extends KindName> {
  readonly kind: Name
  readonly key: KeyOf<Name>
  /** Null deletes the key. */
  readonly value: RecordValue<Name> | null
}

/** A record, decoded. */
export type GroupRecord = { [Name in KindName]: RecordOf<Name> }[KindName]

const kindByType = new Map(Object.entries(recordKinds).map(([name, { type }]) => [type, name as KindName]))
const writer = new KafkaWriter()

export function encodeRecord({ kind: name, key, value }: GroupRecord): MachineRecord {
  const row = recordKinds[name] as Kind<unknown, unknown>
  writer.int16(row.type)
  row.writeKey(writer, 0, key)
  const keyBytes = writer.take()
  if (value === null) return { key: keyBytes, value }
  writer.int16(row.version)
  row.writeValue(writer, row.version, value)
  return { key: keyBytes, value: writer.take() }
}

/** Throws for a record that this release can't read: a coordinator never guesses what its log means. */
export function decodeRecord(keyBytes: Uint8Array, valueBytes: Uint8Array | null): GroupRecord {
  const keyReader = new KafkaReader(keyBytes)
  const type = keyReader.int16()
  const name = kindByType.get(type)
  if (name === undefined) throw tooNew(`a record of type ${type}`)
  const row = recordKinds[name] as Kind<unknown, unknown>
  const key = row.readKey(keyReader, 0)
  keyReader.expectEnd(`the key of a record of type ${type}`)
  return { kind: name, key, value: valueBytes === null ? null : decodeValue(row, valueBytes) } as GroupRecord
}

function decodeValue(row: Kind<unknown, unknown>, bytes: Uint8Array): unknown {
  const reader = new KafkaReader(bytes)
  const version = reader.int16()
  if (version < 0 || version > row.version) throw tooNew(`a record of type ${row.type} in version ${version}`)
  const value = row.readValue(reader, version)
  reader.expectEnd(`the value of a record of type ${row.type}`)
  return value
}

function tooNew(what: string): StreamBusError {
  return new StreamBusError('DATA_FORMAT_TOO_NEW', `__consumer_offsets has ${what}, which this release can't read`)
}
