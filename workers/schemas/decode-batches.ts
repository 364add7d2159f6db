/**
 * Copies batches with JSON in place of each key and value that fits the schema which it names.
 * Runs on: the schemas worker. Touches: the batches, its own memory.
 */
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { RecordSchema } from '#core/frontend/schemas/record-schema.js'
import type { NeededSchemas, ResultOf, TaskOf } from '#core/frontend/workers/schema-messages.js'
import { maxRecordHeaders, RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { SchemaKey } from '#core/wire/schemas/framing.js'
import { DecodedBatches, type DecodedPart } from './decoded-batches.js'
import { readerOf } from './readers.js'
import { fullBytes, hasRecordsFrom, turnMs, unpackedAhead } from './unpack-ahead.js'

const places = [new RecordSchema('key'), new RecordSchema('value')] as const

class WholeRecord extends RecordReader {
  protected override maxHeaders = maxRecordHeaders

  get end(): number {
    return this.cursor.position
  }
}

/** It stops before a batch that can't be read, so the result is empty if that is the first. */
export function decodeBatches(task: TaskOf<'decode'>): ResultOf<'decode'> {
  const output = new DecodedBatches()
  let endMs: number | undefined
  for (const [batch, record] of readable(task)) {
    output.begin(batch)
    for (let count = 0; record?.next();) {
      if (record.offset < task.fromOffset) continue
      const isOver = output.sizeBytes >= fullBytes || (count++ % 16 === 0 && performance.now() > (endMs ?? Infinity))
      const key = isOver ? null : decodePart(task, record, places[0])
      const value = key === null ? null : decodePart(task, record, places[1])
      if (key === null || value === null) {
        output.cut()
        return output.sizeBytes === 0 ? needsOf(task) : { decoded: output.take() }
      }
      output.add(record, key, value)
      endMs ??= performance.now() + turnMs
    }
    output.close()
  }
  return { decoded: output.take() }
}

/** Markers, empty batches and those before the offset come without a reader. */
function* readable({ batches, fromOffset }: TaskOf<'decode'>): Generator<[RecordBatchView, WholeRecord | undefined]> {
  const record = new WholeRecord()
  for (const batch = new RecordBatchView(batches); batch.position < batches.length; batch.position += batch.sizeBytes) {
    const hasRecords = hasRecordsFrom(batch, fromOffset)
    try {
      if (hasRecords && !batch.crcMatches()) return
      if (hasRecords) for (record.over(batch, unpackedAhead); record.next(););
    } catch {
      return
    }
    const { bytes } = record
    yield [batch, hasRecords ? record.over(batch, () => bytes) : undefined]
  }
}

/** Returns undefined if the bytes stay as they are, and null if main has to send the schema. */
function decodePart(task: TaskOf<'decode'>, record: RecordReader, place: RecordSchema): DecodedPart | undefined | null {
  const key = place.keyOf(record)
  if (key === undefined || place.end - place.start > schemaLimits.valueBytes) return undefined
  try {
    const reader = readerOf(task, place.side, key)
    if (reader === undefined) return null
    return reader === null
      ? undefined
      : { id: task.schemas[place.side].get(key)!.id, json: reader.json(record.bytes, place) }
  } catch {
    return undefined
  }
}

function needsOf(task: TaskOf<'decode'>): NeededSchemas {
  const keys = { key: new Set<SchemaKey>(), value: new Set<SchemaKey>() }
  let sizeBytes = 0
  for (const [batch, record] of readable(task)) {
    while (keys.key.size + keys.value.size < schemaLimits.schemasPerBatch && record?.next()) {
      for (const place of record.offset < task.fromOffset ? [] : places) {
        const key = place.keyOf(record)
        if (key !== undefined) keys[place.side].add(key)
      }
    }
    sizeBytes += batch.codec === 0 ? batch.sizeBytes : (record?.bytes.length ?? 0)
    if (sizeBytes >= fullBytes) break
  }
  return { needs: { key: [...keys.key], value: [...keys.value] } }
}
