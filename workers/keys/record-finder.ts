/**
 * Reads the records that the index selected for one page. It makes one pass over the log in offset order, and fetches
 * neighbouring records together.
 * Runs on: keys worker. Touches: the log (reads).
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type KeyQuery, noBytes } from '#core/frontend/keys/key-query.js'
import { type Sliced, sliceBytes } from '#core/base/queues/sliced.js'
import type { RunningQuery } from './waiters.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { assignBatch, forEachBatch, RecordBatchView } from '#core/storage/log/record-batch.js'
import { KeyedRecords } from './keyed-records.js'
import type { Logs } from './logs.js'

export interface WantedRecord {
  readonly name: string
  readonly offset: number
}

export interface Found extends WantedRecord {
  /** Undefined if retention or compaction has removed the record. Empty if an earlier record has the same batch. */
  batch: Uint8Array | undefined
}

interface Ranked extends Found {
  readonly rank: number
}

/** Thrown if the key at an offset in the log differs from the index's. */
export class WrongEntry extends Error {}

/** Reading across a gap up to this size is cheaper than another fetch. */
const gapBytes = 32 * 1024
const spanBytes = 256 * 1024
const smallRecordBytes = 16 * 1024
const recordsPerSlice = 4096
const smallBuilder = new RecordBatchBuilder(smallRecordBytes)

export class RecordFinder {
  /** The wanted records that fit into the query's bytes, in their order. */
  readonly page: Ranked[]
  highWatermark = 0
  largestFetchBytes = 0
  private readonly query: KeyQuery
  /** In descending order, so the lowest offset is last. */
  private readonly unread: Ranked[]
  private sizeBytes = 0
  private bytesPerOffset = Number.POSITIVE_INFINITY

  constructor(query: KeyQuery, wanted: readonly WantedRecord[]) {
    this.query = query
    this.page = wanted.map(({ name, offset }, rank) => ({ name, offset, rank, batch: undefined }))
    this.unread = [...this.page].sort((one, other) => other.offset - one.offset)
  }

  async read(logs: Logs, partitionId: number, sender: RunningQuery): Promise<void> {
    const { turns } = logs
    for (let next = this.next(); next !== undefined; next = this.next()) {
      const fetch = logs.fetch(partitionId, next.offset, this.span(), 0, sender)
      const { code, bytes, highWatermark, logStartOffset } = await fetch.result
      this.highWatermark = highWatermark
      if (code !== 0 && code !== errorTable.OFFSET_OUT_OF_RANGE.code) throw StreamBusError.fromCode(code, '')
      this.skipBelow(logStartOffset)
      this.largestFetchBytes = Math.max(this.largestFetchBytes, bytes.length)
      if (bytes.length > sliceBytes) await turns.next(sender.account, 'keys')
      await turns.finish(sender.account, 'keys', this.takeAll(bytes))
      if (this.next() === next) throw new WrongEntry(`the log ends before offset ${next.offset}`)
    }
  }

  private next(): Ranked | undefined {
    while (this.unread.length > 0 && this.unread.at(-1)!.rank >= this.page.length) this.unread.pop()
    return this.unread.at(-1)
  }

  private skipBelow(offset: number): void {
    while ((this.next()?.offset ?? offset) < offset) this.unread.pop()
  }

  private span(): number {
    const { unread, bytesPerOffset } = this
    let sizeBytes = 0
    for (let index = unread.length - 1; index > 0 && sizeBytes < spanBytes; index--) {
      const gap = (unread[index - 1]!.offset - unread[index]!.offset) * bytesPerOffset
      if (gap > gapBytes) break
      sizeBytes += gap
    }
    return sizeBytes === 0 ? 1 : Math.ceil(1.25 * (sizeBytes + bytesPerOffset))
  }

  private *takeAll(bytes: Uint8Array): Sliced<void> {
    const batch = new RecordBatchView()
    const positions: number[] = []
    forEachBatch(bytes, 0, bytes.length, ({ position }) => positions.push(position))
    let offsetCount = 0
    for (const at of positions) {
      offsetCount += batch.over(bytes, at).lastOffsetDelta + 1
      yield* this.take(batch)
    }
    if (offsetCount > 0) this.bytesPerOffset = bytes.length / offsetCount
  }

  private *take(batch: RecordBatchView): Sliced<void> {
    const endOffset = batch.lastOffset + 1
    const isWanted = (): boolean => (this.next()?.offset ?? endOffset) < endOffset
    if (!isWanted()) return
    let first: Ranked | undefined
    const records = new KeyedRecords(batch)
    for (let sliceEndOffset = 0; isWanted() && records.nextToward(this.next()!.offset, recordsPerSlice);) {
      if (records.offset >= sliceEndOffset) {
        sliceEndOffset = records.offset + recordsPerSlice
        yield
      }
      this.skipBelow(records.offset)
      if (this.next()?.offset !== records.offset) continue
      const found = this.unread.pop()!
      if (records.name !== found.name) throw new WrongEntry(`the record at offset ${found.offset} has another key`)
      this.keep(found, this.query.kind === 'batches' ? noBytes : this.batchOfOne(records, batch))
      if (first === undefined || found.rank < first.rank) first = found
    }
    this.skipBelow(endOffset)
    if (this.query.kind !== 'batches' || first === undefined) return
    this.keep(first, Buffer.from(batch.bytes.subarray(batch.position, batch.position + batch.sizeBytes)))
  }

  private keep(found: Ranked, batch: Uint8Array): void {
    found.batch = batch
    this.sizeBytes += batch.length
    while (this.sizeBytes > this.query.maxBytes && this.page.length > 1) {
      const dropped = this.page.pop()!
      this.sizeBytes -= dropped.batch?.length ?? 0
      dropped.batch = undefined
    }
  }

  private batchOfOne(record: KeyedRecords, { partitionLeaderEpoch }: RecordBatchView): Uint8Array {
    const { key, offset } = record
    const value = this.query.omitsValues && record.valueStart >= 0 ? noBytes : record.value
    const headers = record.headers.map((header) => ({ key: encodeUtf8(header.key), value: header.value }))
    const sizeBytes = smallBuilder.reset().sizeWith(key, value, headers)
    if (sizeBytes > fixedLimits.keyRecordBytes) {
      const limit = `at most ${fixedLimits.keyRecordBytes} can be read by key`
      throw new StreamBusError('MESSAGE_TOO_LARGE', `the record at offset ${offset} has ${sizeBytes} bytes; ${limit}`)
    }
    const builder = sizeBytes <= smallRecordBytes ? smallBuilder : new RecordBatchBuilder(sizeBytes)
    builder.append(key, value, record.timestamp, headers)
    const batch = builder === smallBuilder ? Buffer.from(builder.finish()) : builder.finish()
    assignBatch(new DataView(batch.buffer, batch.byteOffset), 0, offset, partitionLeaderEpoch)
    return batch
  }
}
