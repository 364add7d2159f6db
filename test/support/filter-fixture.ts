/**
 * Record batches, and what a filter finds in them.
 * Runs on: the test process. Touches: nothing.
 */
import { headroomBytes } from '#core/base/bytes/block-pool.js'
import { RecordBatchView, RecordReader, validateBatch } from '#core/storage/log/record-batch.js'
import { type BatchOptions, RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { BatchSearch } from '#workers/filter/batch-search.js'
import { compileFilter } from '#workers/filter/compile-filter.js'
import { FoundBatches } from '#workers/filter/found-batches.js'
import { UnpackedBatches } from '#workers/filter/unpacked-batches.js'

export interface TestRecord {
  readonly key?: string | null
  /** Objects become JSON. */
  readonly value?: unknown
  readonly headers?: Readonly<Record<string, string>>
  readonly timestampMs?: number
}

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)

export function batchOf(records: readonly TestRecord[], options: BatchOptions = {}, baseOffset = 0): RecordBatchView {
  const builder = new RecordBatchBuilder()
  for (const { key = null, value = null, headers = {}, timestampMs = 0 } of records) {
    const text = typeof value === 'string' || value === null ? value : JSON.stringify(value)
    const headerBytes = Object.entries(headers).map(([name, one]) => ({ key: bytesOf(name), value: bytesOf(one) }))
    builder.append(key === null ? null : bytesOf(key), text === null ? null : bytesOf(text), timestampMs, headerBytes)
  }
  const batch = new RecordBatchView(new Uint8Array(builder.finish(options)))
  batch.baseOffset = baseOffset
  return batch
}

const place = { partitionId: 1, partition: 3 }

/** The offsets of the records that match. */
export function offsetsOf(text: string, batch: RecordBatchView, fromOffset = batch.baseOffset): number[] {
  const found = new FoundBatches()
  const search = new BatchSearch(compileFilter(text), place, new UnpackedBatches())
  search.search(batch, fromOffset, found, () => false)
  return readFound(found).offsets
}

export interface ReadFound {
  readonly offsets: number[]
  /** Ranges of batches that can't be read. */
  readonly unreadable: (readonly [number, number])[]
  /** Below it everything is covered. */
  readonly nextOffset: number
}

/** As a subscriber reads it. */
export function readFound(found: FoundBatches): ReadFound {
  const { memory, end } = found.take()
  const bytes = new Uint8Array(memory, 0, end)
  const view = new DataView(memory)
  const offsets: number[] = []
  const unreadable: [number, number][] = []
  let nextOffset = 0
  const batch = new RecordBatchView(bytes, headroomBytes)
  while (batch.position < end) {
    nextOffset = batch.lastOffset + 1
    if (validateBatch(bytes, view, batch.position, end - batch.position) === 'ok') {
      const reader = new RecordReader().over(batch)
      while (reader.next()) offsets.push(reader.offset)
    } else unreadable.push([batch.baseOffset, batch.lastOffset])
    batch.over(bytes, batch.position + batch.sizeBytes)
  }
  return { offsets, unreadable, nextOffset }
}
