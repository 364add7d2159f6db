/**
 * Everything that was written to a compacted partition, and the judge of what is left of it.
 * Runs on: the test process. Touches: segment files (reads).
 */
import { deepStrictEqual, ok } from 'node:assert'
import { readdirSync, readFileSync } from 'node:fs'
import { forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import type { Client, ConsumerOptions } from '#src/client/index.js'
import { unpack } from '#workers/shared/unpack.js'

export interface KeyedRecord {
  readonly offset: number
  readonly key: string | null
  readonly value: string | null
}

const textOf = (bytes: Uint8Array | null): string | null => bytes && Buffer.from(bytes).toString()

export function recordsIn(bytes: Uint8Array): KeyedRecord[] {
  const records: KeyedRecord[] = []
  forEachBatch(bytes, 0, bytes.length, (batch) => {
    ok(batch.crcMatches(), `the batch at offset ${batch.baseOffset} fails its CRC`)
    for (const reader = new RecordReader().over(batch, unpack); reader.next();) {
      records.push({ offset: reader.offset, key: textOf(reader.key), value: textOf(reader.value) })
    }
  })
  return records
}

/** Of a partition's folder. Undefined: a file went away meanwhile. */
export function recordsOnDisk(folder: string): KeyedRecord[] | undefined {
  try {
    const names = readdirSync(folder).filter((name) => name.endsWith('.log'))
    return names.sort().flatMap((name) => recordsIn(readFileSync(`${folder}/${name}`)))
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

export async function consumeAll(client: Client, options: ConsumerOptions): Promise<KeyedRecord[]> {
  const records: KeyedRecord[] = []
  for await (const { offset, key, value } of client
    .consumer({ from: 'earliest', untilEnd: true, ...options })
    .records()) {
    records.push({ offset, key: textOf(key), value: textOf(value) })
  }
  return records
}

function latestOf(records: readonly KeyedRecord[]): KeyedRecord[] {
  const latest = new Map(records.map((record) => [record.key, record]))
  return records.filter((record) => latest.get(record.key) === record)
}

export class KeyedHistory {
  readonly all: KeyedRecord[] = []

  add(key: string | null, value: string | null): KeyedRecord {
    this.all.push({ offset: this.all.length, key, value })
    return this.all.at(-1)!
  }

  /** What a complete pass leaves, tombstones included. */
  get latest(): KeyedRecord[] {
    return latestOf(this.all)
  }

  /** What is left once the tombstones have expired. */
  get live(): KeyedRecord[] {
    return this.latest.filter(({ value }) => value !== null)
  }

  /** Throws unless the records are unchanged, in order, and give every key its last value. */
  check(records: readonly KeyedRecord[]): void {
    for (const [index, record] of records.entries()) {
      deepStrictEqual(record, this.all[record.offset])
      ok(record.offset > (records[index - 1]?.offset ?? -1), `offset ${record.offset} is out of order`)
    }
    const found = new Set(latestOf(records).flatMap(({ offset, value }) => (value === null ? [] : offset)))
    for (const { offset, key } of this.live) ok(found.delete(offset), `${key} at offset ${offset} is lost`)
    ok(found.size === 0, `deleted keys came back, at offsets ${[...found].slice(0, 10).join(', ')}`)
  }
}
