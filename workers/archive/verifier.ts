/**
 * Reads everything that a point names, and checks its hashes, checksums and offsets.
 * Runs on: the archivist. Touches: the store (reads).
 */
import type { Verification } from '#core/archive/archive-api.js'
import {
  bytesOf,
  type Catalog,
  type OffsetRange,
  type PartitionEntry,
  type Row,
  summaryOf,
} from '#core/archive/catalog.js'
import { mergedRanges } from '#core/archive/damaged-ranges.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { batchCrcMatches } from '#core/storage/log/record-batch.js'
import { batchesIn, hasRecords } from './batches.js'
import type { Verdict } from './found-damage.js'
import type { Objects } from './objects.js'
import { eachOf } from './tasks.js'

const maxFaults = 100

export class Verifier {
  readonly progress: { -readonly [Key in keyof Verification]: Verification[Key] } & { faults: string[] }
  isCancelled = false
  /** A failure of the store or a missing key, which says nothing about the backup. */
  failure: StreamBusError | undefined
  private readonly ranges = new Map<PartitionEntry, OffsetRange[]>()
  private readonly objects: Objects
  private readonly catalog: Catalog

  constructor(objects: Objects, catalog: Catalog, id: number) {
    const entries = [...catalog.topics.values()].flatMap(({ partitions }) => partitions)
    const totalBytes = entries.reduce(
      (sum, { pages, chunks, tail }) => sum + bytesOf([...pages, ...chunks, ...tail]),
      0,
    )
    this.objects = objects
    this.catalog = catalog
    this.progress = {
      id,
      point: summaryOf(catalog.head),
      isDone: false,
      totalBytes,
      doneBytes: 0,
      records: 0,
      faults: [],
    }
  }

  /** `onVerdict` is called unless the check was cancelled. */
  async run(onVerdict: (verdict: Verdict) => Promise<void>): Promise<void> {
    const partitions = [...this.catalog.topics.values()].flatMap(({ name, partitions: entries, isInternal }) =>
      entries.map((entry, partition) => ({ where: `${name}-${partition}`, entry, isInternal })),
    )
    await eachOf(partitions, 2, ({ where, entry, isInternal }) => this.checkPartition(where, entry, isInternal))
    const tables: string[] = []
    for (const [table, { name }] of Object.entries(this.catalog.head.tables ?? {})) {
      if (name === undefined || this.isCancelled) continue
      await this.objects.json(name).catch((error: unknown) => {
        tables.push(name)
        this.fault(table, error)
      })
    }
    if (!this.isCancelled) await onVerdict({ catalog: this.catalog, ranges: this.ranges, tables })
    this.progress.doneBytes = this.progress.totalBytes
    this.progress.isDone = true
  }

  private async checkPartition(where: string, entry: PartitionEntry, isInternal: boolean): Promise<void> {
    if (this.isCancelled) return
    let offset = entry.start
    const fail = (row: Row, error: unknown): undefined => {
      this.ranges.set(entry, mergedRanges([...(this.ranges.get(entry) ?? []), row]))
      this.fault(where, error, ` (offsets ${row.baseOffset} to ${row.endOffset - 1})`)
      offset = Math.max(offset, row.endOffset)
    }
    const check = async (row: Row): Promise<void> => {
      if (this.isCancelled || row.endOffset <= entry.start) return
      if (row.baseOffset > offset) this.fault(where, `the offsets ${offset} to ${row.baseOffset - 1} are missing`)
      const records = await this.checkRow(row, offset).catch((error: unknown) => fail(row, error))
      if (!isInternal) this.progress.records += records ?? 0
      this.progress.doneBytes += row.sizeBytes
      offset = Math.max(offset, row.endOffset)
    }
    for (const page of entry.pages) {
      const rows = this.isCancelled ? [] : await this.objects.page(page).catch((error: unknown) => fail(page, error))
      for (const row of rows ?? []) await check(row)
    }
    for (const row of [...entry.chunks, ...entry.tail]) await check(row)
    if (offset < entry.end && !this.isCancelled)
      this.fault(where, `the offsets ${offset} to ${entry.end - 1} are missing`)
  }

  /** Returns the number of records in the batches from `fromOffset` on. */
  private async checkRow(row: Row, fromOffset: number): Promise<number> {
    const bytes = await this.objects.payload(row)
    let [records, nextOffset] = [0, -1]
    for (const batch of batchesIn(bytes)) {
      const isSound =
        batchCrcMatches(bytes, batch.view, batch.position, batch.sizeBytes) && batch.baseOffset >= nextOffset
      if (!isSound) throw new Error(`${row.name} has a bad batch at offset ${batch.baseOffset}`)
      nextOffset = batch.lastOffset + 1
      if (hasRecords(batch) && nextOffset > fromOffset && batch.baseOffset < row.endOffset) records += batch.recordCount
    }
    if (nextOffset >= row.endOffset) return records
    throw new Error(`${row.name} ends at offset ${nextOffset}, not at ${row.endOffset}`)
  }

  private fault(text: string, error: unknown, offsets = ''): undefined {
    const known = StreamBusError.from(error)
    if (known.name === 'ARCHIVE_UNAVAILABLE' || known.name === 'DATA_FORMAT_TOO_NEW') {
      this.failure ??= known
      this.isCancelled = true
      return
    }
    if (this.progress.faults.length < maxFaults) this.progress.faults.push(`${text}: ${known.message}${offsets}`)
  }
}
