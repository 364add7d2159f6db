/**
 * All that a simulated cluster has agreed on, and a model of the key index over it, whose answers arrive late.
 * Runs on: the test process.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { keyRecordsIn, type ListOptions, type RangeOptions } from '#core/frontend/keys/key-index.js'
import { noBytes } from '#core/frontend/keys/key-query.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { StreamIndex } from '#core/frontend/streams/look-up-stream.js'
import { keyOfStreamBatch } from '#core/coordinators/streams/stream-record.js'

interface Stored {
  readonly key: string
  readonly batch: RecordBatchView
}

export class AgreedLogs implements StreamIndex {
  private readonly logs: Stored[][] = []
  private readonly delay: () => Promise<void>

  constructor(delay: () => Promise<void>) {
    this.delay = delay
  }

  endOf(partitionId: number): number {
    return (this.logOf(partitionId).at(-1)?.batch.lastOffset ?? -1) + 1
  }

  add(partitionId: number, { bytes, position, sizeBytes }: RecordBatchView): RecordBatchView {
    const batch = new RecordBatchView(new Uint8Array(bytes.subarray(position, position + sizeBytes)))
    batch.baseOffset = this.endOf(partitionId)
    this.logOf(partitionId).push({ key: keyOfStreamBatch(batch), batch })
    return batch
  }

  async fetch(partitionId: number, offset: number): Promise<Uint8Array> {
    const stored = this.logOf(partitionId).filter(({ batch }) => batch.lastOffset >= offset)
    return joined(stored.slice(0, 40))
  }

  latest(partitionId: number, key: Uint8Array, options: RangeOptions = {}) {
    const last = this.ofKey(partitionId, key).at(-1)
    return this.answer(partitionId, options, { record: last && keyRecordsIn(lastRecordOf(last))[0] })
  }

  batches(partitionId: number, key: Uint8Array, options: RangeOptions = {}) {
    const { fromOffset = 0, belowOffset = Number.POSITIVE_INFINITY } = options
    const isWanted = ({ batch }: Stored) => batch.lastOffset >= fromOffset && batch.baseOffset < belowOffset
    const all = this.ofKey(partitionId, key).filter(isWanted)
    const page = { batches: joined(all.slice(0, 8)), nextOffset: all[8]?.batch.baseOffset ?? -1 }
    return this.answer(partitionId, options, page)
  }

  list(partitionId: number, _prefix: Uint8Array, options: ListOptions = {}) {
    const latest = new Map(this.logOf(partitionId).map((stored) => [stored.key, stored]))
    const keys = [...latest.keys()].sort().filter((key) => key >= decodeUtf8(options.cursor ?? noBytes))
    const records = keys.slice(0, 4).map((key) => lastRecordOf(latest.get(key)!))
    const batches = Buffer.concat(records.filter((record) => keyRecordsIn(record)[0]!.value !== null))
    return this.answer(partitionId, options, { batches, names: [], cursor: encodeUtf8(keys[4] ?? '') })
  }

  private async answer<Answer>(partitionId: number, { coverOffset = 0 }: RangeOptions, answer: Answer) {
    const endOffset = this.endOf(partitionId)
    await this.delay()
    if (coverOffset > endOffset) throw new StreamBusError('KEY_INDEX_BUILDING', 'the index is behind')
    return { ...answer, endOffset, logStartOffset: 0 }
  }

  private logOf(partitionId: number): Stored[] {
    return (this.logs[partitionId] ??= [])
  }

  private ofKey(partitionId: number, key: Uint8Array): Stored[] {
    const name = decodeUtf8(key)
    return this.logOf(partitionId).filter((stored) => stored.key === name)
  }
}

function joined(stored: readonly Stored[]): Uint8Array {
  return Buffer.concat(stored.map(({ batch }) => batch.bytes))
}

function lastRecordOf({ batch }: Stored): Uint8Array {
  const reader = new RecordReader().over(batch)
  while (reader.next());
  const builder = new RecordBatchBuilder(256)
  const headers = reader.headers.map(({ key, value }) => ({ key: encodeUtf8(key), value }))
  builder.append(reader.key, reader.value && noBytes, reader.timestamp, headers)
  const alone = new RecordBatchView(builder.finish())
  alone.baseOffset = reader.offset
  return alone.bytes
}
