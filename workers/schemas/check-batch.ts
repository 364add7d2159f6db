/**
 * Finds the records of a batch whose values don't fit their topic's schemas.
 * Runs on: the schemas worker. Touches: the batch.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { RecordSchema } from '#core/frontend/schemas/record-schema.js'
import { type BadRecord, plainKey, type ResultOf, type TaskOf } from '#core/frontend/workers/schema-messages.js'
import { RecordBatchView, RecordReader } from '#core/storage/log/record-batch.js'
import type { SchemaKey } from '#core/wire/schemas/framing.js'
import type { ValueReader } from './format.js'
import { readerOf, reasonOf } from './readers.js'
import { unpackedAhead } from './unpack-ahead.js'

const place = new RecordSchema('value')

export function checkBatch(task: TaskOf<'check'>): ResultOf<'check'> {
  if (task.batches.length === 0) return { bad: [] }
  const record = new RecordReader().over(new RecordBatchView(task.batches), unpackedAhead)
  const readers = new Map<SchemaKey, ValueReader | null | undefined>()
  const bad: BadRecord[] = []
  let isComplete = true
  for (let index = 0; bad.length < fixedLimits.refusedRecords && record.next(); index++) {
    const key = place.keyOf(record) ?? plainKey
    if (place.start < 0) continue
    let reader = readers.get(key)
    if (reader === undefined && !readers.has(key)) {
      if (readers.size === schemaLimits.schemasPerBatch) {
        if (!isComplete) break
        // Without the bad records so far, the rest may keep to the limit.
        if (bad.length > 0) return { bad }
        return { bad: [{ index, key, problem: `a batch may use at most ${readers.size} schemas` }] }
      }
      readers.set(key, (reader = readerOf(task, 'value', key)))
    }
    isComplete &&= reader !== undefined
    if (!isComplete) continue
    const problem = reader && task.checksValues ? problemOf(reader, record.bytes) : undefined
    if (reader === null || problem !== undefined) bad.push({ index, key, problem })
  }
  return isComplete ? { bad } : { needs: { key: [], value: [...readers.keys()] } }
}

function problemOf(reader: ValueReader, bytes: Uint8Array): string | undefined {
  const sizeBytes = place.end - place.start
  if (sizeBytes > schemaLimits.valueBytes)
    return `it has ${sizeBytes} bytes; at most ${schemaLimits.valueBytes} are checked`
  try {
    reader.check(bytes, place)
    return undefined
  } catch (error) {
    return reasonOf(error)
  }
}
