/**
 * Random logs as Kafka holds them: all codecs, transactions that commit or abort, append times, and compacted gaps.
 * Runs on: the test process. Touches: nothing.
 */
import { writeInt64 } from '#core/base/bytes/int64.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import {
  BatchAttribute,
  BatchLayout,
  correctMaxTimestamp,
  forEachBatch,
  RecordBatchView,
  RecordReader,
} from '#core/storage/log/record-batch.js'
import { compressWith } from '#src/client/compression.js'
import { nodePlatform } from '#src/client/platform/node-platform.js'
import { decompress } from '#src/tools/migrate/records.js'
import { batchAround, type RawRecord, recordsOf } from './faulty-batches.js'
import type { Random } from '../../bench/support/random.js'

export interface SeenRecord {
  readonly offset: number
  /** Time, key, value and headers. */
  readonly content: string
}

export interface ForeignBatch {
  readonly baseOffset: number
  readonly records: readonly RawRecord[]
  readonly offsetCount?: number
  readonly codec?: number
  readonly attributes?: number
  readonly producerId?: number
  /** Default: five seconds ago. */
  readonly timestamp?: number
}

export function foreignBatch({
  baseOffset,
  records,
  offsetCount = records.length,
  codec = 0,
  attributes = 0,
  producerId,
  timestamp,
}: ForeignBatch): Uint8Array {
  const plain = recordsOf(records)
  const packed = codec === 0 ? plain : compressWith(nodePlatform, codec)(codec, plain, 0, plain.length)!
  const nowMs = Date.now()
  const bytes = batchAround(packed, {
    count: records.length,
    codec: codec | attributes,
    baseTimestamp: timestamp ?? nowMs - 5000,
  })
  const view = new DataView(bytes.buffer)
  writeInt64(view, 0, baseOffset)
  view.setInt32(BatchLayout.lastOffsetDeltaAt, offsetCount - 1)
  if (producerId !== undefined) {
    bytes.fill(0, BatchLayout.producerIdAt, BatchLayout.recordCountAt)
    writeInt64(view, BatchLayout.producerIdAt, producerId)
  }
  correctMaxTimestamp(bytes, view, 0, nowMs)
  return bytes
}

/** As a consumer reads them. */
export function recordsIn(bytes: Uint8Array): SeenRecord[] {
  const seen: SeenRecord[] = []
  const text = (field: Uint8Array | null) => (field === null ? null : Buffer.from(field).toString('latin1'))
  forEachBatch(bytes, 0, bytes.length, (batch) => {
    for (const reader = new RecordReader().over(batch, decompress); reader.next();) {
      const headers = reader.headers.map(({ key, value }) => [key, text(value)])
      seen.push({
        offset: reader.offset,
        content: JSON.stringify([reader.timestamp, text(reader.key), text(reader.value), headers]),
      })
    }
  })
  return seen
}

export class ForeignLog {
  readonly startOffset: number
  endOffset: number
  /** What a read_committed consumer gets. */
  readonly committed: SeenRecord[] = []
  private readonly batches: Uint8Array[] = []
  private readonly aborts: { producerId: number; firstOffset: number; lastOffset: number }[] = []
  private readonly open = new Map<number, Uint8Array[]>()

  constructor(random: Random, batchCount: number) {
    this.endOffset = random.pick([0, 0, 77, 2 ** 33])
    // It may be in the middle of the first batch.
    this.startOffset = this.endOffset + random.below(2)
    for (let count = 0; count < batchCount; count++) {
      const producerId = random.below(4)
      if (this.open.has(producerId) && random.chance(0.4)) this.end(producerId, random)
      else this.append(producerId, random)
      if (random.chance(0.1) && count < batchCount - 1) this.endOffset += random.pick([1, 5, 2 ** 30 + 3])
    }
    for (const producerId of this.open.keys()) this.end(producerId, random)
    this.committed.sort((one, other) => one.offset - other.offset)
  }

  private append(producerId: number, random: Random): void {
    const offsetCount = random.between(1, 6)
    const isCompacted = random.chance(0.3)
    const deltas = Array.from({ length: offsetCount }, (_, delta) => delta).filter(
      () => !isCompacted || random.chance(0.5),
    )
    const records = deltas.map(
      (offsetDelta): RawRecord => ({
        offsetDelta,
        timestampDelta: random.between(-300, 300),
        ...(random.chance(0.7) ? { key: { text: random.hex(random.below(3)) } } : {}),
        value: random.chance(0.1) ? { length: -1, text: '' } : { text: random.hex(random.below(40)) },
        headers: random.chance(0.3) ? [{ name: { text: 'a' } }, { name: { text: 'ü' }, value: { text: 'b' } }] : [],
      }),
    )
    const isTransactional = producerId >= 2
    const flags = random.pick([0, 0, BatchAttribute.logAppendTime, BatchAttribute.deleteHorizon])
    const attributes = flags | (isTransactional ? BatchAttribute.transactional : 0)
    const codec = records.length === 0 ? 0 : random.pick([0, 0, 1, 2, 3, 4])
    const bytes = foreignBatch({
      baseOffset: this.endOffset,
      records,
      offsetCount,
      codec,
      attributes,
      ...(producerId > 0 && { producerId }),
    })
    this.batches.push(bytes)
    this.endOffset += offsetCount
    if (isTransactional) this.open.set(producerId, [...(this.open.get(producerId) ?? []), bytes])
    else this.commit(bytes)
  }

  private commit(bytes: Uint8Array): void {
    this.committed.push(...recordsIn(bytes).filter(({ offset }) => offset >= this.startOffset))
  }

  private end(producerId: number, random: Random): void {
    const batches = this.open.get(producerId)!
    const isCommit = random.chance(0.5)
    const attributes = BatchAttribute.control | BatchAttribute.transactional
    const records = [{ key: { text: [0, 0, 0, isCommit ? 1 : 0] } }]
    this.batches.push(foreignBatch({ baseOffset: this.endOffset, records, attributes, producerId }))
    if (isCommit) for (const bytes of batches) this.commit(bytes)
    else
      this.aborts.push({
        producerId,
        firstOffset: new RecordBatchView(batches[0]).baseOffset,
        lastOffset: this.endOffset,
      })
    this.open.delete(producerId)
    this.endOffset++
  }

  /** A few batches, of which the last may be cut off. */
  fetch(offset: number, random: Random): kafka.FetchResponsePartitionData {
    const some = this.batches
      .filter((bytes) => new RecordBatchView(bytes).lastOffset >= offset)
      .slice(0, random.between(1, 9))
    const all = Buffer.concat(some)
    return {
      ...kafka.defaultFetchResponsePartitionData(),
      lastStableOffset: this.endOffset,
      abortedTransactions: this.aborts.filter(({ lastOffset }) => lastOffset >= offset),
      records: all.subarray(
        0,
        all.length - (some.length > 1 && random.chance(0.5) ? random.below(some.at(-1)!.length) : 0),
      ),
    }
  }
}
