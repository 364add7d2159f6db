/**
 * Compares gRPC's transcoder with the protobuf library, in both directions, on one random case.
 * Runs on: the test process, or the fuzzer's.
 */
import assert from 'node:assert/strict'
import { create, fromBinary, toBinary } from '@bufbuild/protobuf'
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import * as api from '#src/broker/grpc/generated/streambus.generated.js'
import { BatchWriter, recordGrowthBytes } from '#src/broker/grpc/records/batch-writer.js'
import { memoryOf } from '#src/broker/grpc/records/protobuf.js'
import { decode } from '#src/broker/grpc/records/decode.js'
import { parseAppend, parseSend } from '#src/broker/grpc/records/parse-records.js'
import { recycleRecords } from '#src/broker/grpc/records/sent-records.js'
import { appendedMessage, DeliveryWriter } from '#src/broker/grpc/records/write-records.js'
import { Random } from '../../bench/support/random.js'

const hex = (bytes?: Uint8Array | null) => (bytes ? Buffer.from(bytes).toString('hex') : null)
const some = <Item>(random: Random, most: number, make: () => Item) =>
  Array.from({ length: random.below(most + 1) }, make)
const maybe = <Item>(random: Random, item: Item) => (random.chance(0.7) ? item : undefined)
/** Close to a power of two, where encodings change their length. */
const numberOf = (random: Random, bits: number) =>
  Math.max(0, 2 ** random.below(bits + 1) - random.between(1, 3)) + (bits < 32 ? random.below(3) : 0)
const bytesOf = (random: Random) => random.bytes(numberOf(random, random.chance(0.02) ? 15 : 8))

function recordOf(random: Random) {
  return create(api.RecordSchema, {
    key: maybe(random, bytesOf(random)),
    value: maybe(random, bytesOf(random)),
    headers: some(random, 3, () => ({
      key: random.pick(['', 'a', 'é中😀', 'k'.repeat(130)]),
      value: maybe(random, bytesOf(random)),
    })),
    timestampMs: maybe(random, BigInt(numberOf(random, 50))),
    partition: maybe(random, numberOf(random, 32)),
    offset: BigInt(numberOf(random, 53)),
    origin: maybe(random, { topic: 't', partition: 1, offset: 2n }),
  })
}

/** Gives the records that were stored and those that were delivered one form. */
function plain({ key, value, headers, timestampMs = -1, partition = -1 }: any) {
  const pairs = headers.map((header) => [
    typeof header.key === 'string' ? header.key : new TextDecoder().decode(header.key),
    hex(header.value),
  ])
  return [hex(key), hex(value), pairs, Number(timestampMs), partition]
}

/** Our records lie in their message, and go through BatchWriter. The library's go through the usual builder. */
function batchOf(records: any, message: Buffer | undefined) {
  const [identity, nowMs] = [{ producerId: 2 ** 40, producerEpoch: 3, isTransactional: records.length > 2 }, 1.8e12]
  const indexes = Array.from({ length: records.length }, (_, index) => index)
  const partitions = indexes.map((index) => (message ? records.partitionOf(index) : (records[index].partition ?? -1)))
  if (records.length === 0) return []
  if (message !== undefined) {
    const limit = indexes.reduce((sum, index) => sum + records.sizeOf(index) + recordGrowthBytes, 70)
    const writer = new BatchWriter(memoryOf(message), memoryOf(Buffer.alloc(limit, 0xee)), 9, limit)
    for (const index of indexes) writer.add(records, index, nowMs)
    // The next case finds these rows in its table.
    recycleRecords(records)
    return [partitions, hex(writer.finish(identity, 7))]
  }
  const builder = new RecordBatchBuilder(0)
  for (const { key = null, value = null, timestampMs = nowMs, headers } of records) {
    builder.append(
      key,
      value,
      Number(timestampMs),
      headers.map((one) => ({ key: Buffer.from(one.key), value: one.value ?? null })),
    )
  }
  return [partitions, hex(builder.finish({ ...identity, baseSequence: 7 }))]
}

/** Encodes as any library may: in parts that are merged, and with fields that we don't know. */
function encoded(random: Random, schema, make: () => object): Buffer {
  const unknown = new BinaryWriter().tag(20, WireType.Varint).int64(-1).tag(3000, WireType.Bit32).fixed32(1)
  unknown.tag(21, WireType.Bit64).double(1).tag(22, WireType.LengthDelimited).bytes(bytesOf(random))
  const part = () => toBinary(schema, create(schema, make()))
  return Buffer.concat([part(), ...(random.chance(0.3) ? [unknown.finish()] : []), ...some(random, 1, part)])
}

function damaged(random: Random, bytes: Buffer): Buffer {
  const at = random.below(Math.min(bytes.length, random.pick([16, 200, bytes.length])) + 1)
  const inserted = random.chance(0.2)
    ? Buffer.alloc(random.below(12), random.pick([0x80, 0xff]))
    : random.bytes(random.pick([0, 1, 1, 1, 2]))
  return Buffer.concat([
    bytes.subarray(0, at),
    inserted,
    bytes.subarray(at + random.pick([0, inserted.length, inserted.length, bytes.length])),
  ])
}

/** Valid input must be accepted. Damaged input is either refused with our own error, or read as the library does. */
function compare(
  random: Random,
  valid: Buffer,
  ours: (bytes: Buffer) => unknown,
  library: (bytes: Buffer) => unknown,
): number {
  assert.deepEqual(ours(valid), library(valid))
  let refusedCount = 0
  for (let round = 0; round < 10; round++) {
    const bytes = damaged(random, valid)
    let parsed: unknown
    try {
      parsed = ours(bytes)
    } catch (error) {
      if (!StreamBusError.is(error)) throw error
      refusedCount++
      continue
    }
    assert.deepEqual(parsed, library(bytes))
  }
  return refusedCount
}

function compareRequests(random: Random): number {
  const records = () => some(random, 4, () => recordOf(random))
  const ofSend = (request, bytes?) => [request.topic, batchOf(request.records, bytes)]
  const ofAppend = (append, bytes?) =>
    append && [Number(append.number), append.partitionCount, batchOf(append.records, bytes)]
  const send = encoded(random, api.SendRequestSchema, () => ({ topic: 'orders', records: records() }))
  const append = encoded(random, api.ProduceRequestSchema, () => ({
    kind: {
      case: 'append',
      value: { number: BigInt(numberOf(random, 53)), partitionCount: numberOf(random, 32), records: records() },
    },
  }))
  const other = encoded(random, api.SubscribeRequestSchema, () => ({
    topic: 't',
    partitions: [1, 300],
    ends: { 7: 9n },
    start: { kind: { case: 'from', value: '-5' } },
  }))
  return (
    compare(
      random,
      send,
      (bytes) => ofSend(parseSend(bytes), bytes),
      (bytes) => ofSend(fromBinary(api.SendRequestSchema, bytes)),
    ) +
    compare(
      random,
      append,
      (bytes) => ofAppend(parseAppend(bytes), bytes),
      (bytes) => ofAppend(fromBinary(api.ProduceRequestSchema, bytes).kind.value),
    ) +
    compare(
      random,
      other,
      (bytes) => decode(api.SubscribeRequestSchema, bytes),
      (bytes) => fromBinary(api.SubscribeRequestSchema, bytes, { readUnknownFields: false }),
    )
  )
}

function unframed(schema, message: Uint8Array): any {
  assert.deepEqual([message[0], Buffer.from(message).readUInt32BE(1)], [0, message.length - 5])
  return fromBinary(schema, message.subarray(5))
}

function compareDelivery(random: Random): void {
  const records = [recordOf(random), ...some(random, 4, () => recordOf(random))].map((record) => ({
    key: record.key ?? null,
    value: record.value ?? null,
    timestampMs: Number(record.timestampMs ?? -1),
    headers: record.headers.map(({ key, value = null }) => ({
      key: random.chance(0.1) ? random.bytes(2) : Buffer.from(key),
      value,
    })),
  }))
  const builder = new RecordBatchBuilder(0)
  for (const { key, value, timestampMs, headers } of records) builder.append(key, value, timestampMs, headers)
  const [batch, baseOffset] = [Buffer.from(builder.finish()), numberOf(random, 52)]
  batch.writeBigInt64BE(BigInt(baseOffset))
  const [reader, writer] = [new RecordReader().over(new RecordBatchView(batch)), new DeliveryWriter(random.below(500))]
  while (reader.next()) assert.ok(writer.add(reader, memoryOf(reader.bytes)))
  const facts = {
    partition: numberOf(random, 32),
    nextOffset: numberOf(random, 53),
    endOffset: numberOf(random, 53),
    lease: random.pick([0, numberOf(random, 53)]),
  }
  const delivery = unframed(
    facts.lease === 0 ? api.SubscribeResponseSchema : api.ConsumeResponseSchema,
    writer.finish(facts),
  ).kind.value
  assert.deepEqual(delivery.records.map(plain), records.map(plain))
  assert.deepEqual(
    delivery.records.map(({ offset }) => Number(offset) - baseOffset),
    [...records.keys()],
  )
  for (const [name, fact] of Object.entries(facts)) assert.equal(Number(delivery[name]), fact)
}

function compareAppended(random: Random): void {
  const partitions = some(random, 200, () => numberOf(random, 32))
  const offsets = partitions.map(() => numberOf(random, 53) - 1)
  const marks = new Map(some(random, 20, () => [numberOf(random, 32), numberOf(random, 46)] as const))
  const [number, limits] = [
    numberOf(random, 53),
    { partitionCount: numberOf(random, 32), maxAppendBytes: numberOf(random, 32) },
  ]
  const expected = create(api.ProduceResponseSchema, {
    kind: { case: 'appended', value: { number: BigInt(number), places: { partitions, offsets: offsets.map(BigInt) } } },
    marks: Object.fromEntries([...marks].map(([id, mark]) => [id, BigInt(mark)])),
    ...limits,
  })
  assert.deepEqual(
    unframed(api.ProduceResponseSchema, appendedMessage(number, { partitions, offsets }, { marks, ...limits })),
    expected,
  )
}

/** Returns how many of its 30 damaged requests were refused. */
export function compareTranscoder(seed: number): number {
  const random = new Random(seed)
  try {
    compareDelivery(random)
    compareAppended(random)
    return compareRequests(random)
  } catch (cause) {
    throw new Error(`replay: npm run fuzz -- grpc --seeds 1 --seed ${seed}`, { cause })
  }
}
