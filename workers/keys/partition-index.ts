/**
 * The key index of one partition: runs that cover the log without gaps, and the newest entries in memory.
 * Runs on: keys worker. Touches: the partition's runs. Searches and merges throw DamagedRun.
 *
 *   log start                            storedOffset     endOffset
 *   ----+-------- run ---------+-- run --+--- memory -----+
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { IndexedPartition } from '#core/frontend/workers/key-messages.js'
import { type EntryCursor, isTombstone, markOf, offsetOf, type SortedEntries } from '../shared/key-runs/entry.js'
import { MemoryRun } from '../shared/key-runs/memory-run.js'
import { MergedEntries } from '../shared/key-runs/merge.js'
import type { RunCache } from '../shared/key-runs/run-cache.js'
import { RunWriter } from '../shared/key-runs/run-writer.js'
import { Run } from '../shared/key-runs/run.js'
import { type Coverage, deleteRun, noteOf, pathOf, type StoredRun } from './stored-runs.js'

/** A run is merged with the newer ones once their total size is this many times its own. */
const mergeRatio = 3
const maxMerged = 16
const entriesPerStep = 2048

export class PartitionIndex {
  endOffset: number
  storedOffset: number
  memory: MemoryRun
  readonly runs: StoredRun[]
  private readonly partition: IndexedPartition
  private readonly cache: RunCache
  private lastBatchCrc = 0
  private merging: Generator<void> | undefined

  constructor(cache: RunCache, partition: IndexedPartition, runs: StoredRun[], logStartOffset: number) {
    this.cache = cache
    this.partition = partition
    this.runs = runs
    this.endOffset = this.storedOffset = runs.at(-1)?.endOffset ?? logStartOffset
    this.memory = this.newMemory()
  }

  add(name: string, mark: number, batchCrc: number): void {
    this.memory.add(name, mark)
    this.advance(offsetOf(mark) + 1, batchCrc)
  }

  advance(endOffset: number, batchCrc: number): void {
    this.endOffset = endOffset
    this.lastBatchCrc = batchCrc
  }

  /** Returns the key's highest mark below `offset`. */
  markBelow(name: string, offset: number): number | undefined {
    let mark = this.memory.markBelow(name, markOf(offset))
    for (let index = this.runs.length - 1; mark === undefined && index >= 0; index--) {
      const { run, startOffset } = this.runs[index]!
      if (startOffset < offset) mark = run.markBelow(name, markOf(offset))
    }
    return mark
  }

  markFrom(name: string, offset: number): number | undefined {
    for (const { run, endOffset } of this.runs) {
      const mark = offset < endOffset ? run.markFrom(name, markOf(offset)) : undefined
      if (mark !== undefined) return mark
    }
    return this.memory.markFrom(name, markOf(offset))
  }

  /** Each name from `first` on, with its latest mark. */
  *latestFrom(first: string): Generator<{ name: string; mark: number }> {
    const parts: SortedEntries[] = [...this.runs.map(({ run }) => run), this.memory]
    const heads = parts.map((part) => part.nameFrom(first))
    for (;;) {
      const name = heads.reduce((least, head) => (least === undefined || (head ?? least) < least ? head : least))
      if (name === undefined) return
      yield { name, mark: parts[heads.lastIndexOf(name)]!.markBelow(name, Number.POSITIVE_INFINITY)! }
      for (const [index, part] of parts.entries()) if (heads[index] === name) heads[index] = part.nameFrom(`${name}\0`)
    }
  }

  /** All entries from the name `first` on, except those of runs below `floorOffset`. Valid until the index changes. */
  entriesFrom(first: string, floorOffset: number): EntryCursor {
    const runs = this.runs.filter(({ endOffset }) => endOffset > floorOffset)
    return new MergedEntries([...runs.map(({ run }) => run.cursorFrom(first)), this.memory.cursor(first)])
  }

  /** Writes the in-memory entries to a new run. */
  store(reserveBytes: number): void {
    const { storedOffset: startOffset, endOffset, lastBatchCrc } = this
    if (startOffset === endOffset) return
    this.requireFree(reserveBytes)
    const coverage = { startOffset, endOffset, lastBatchCrc }
    const writer = new RunWriter(this.cache.disk, pathOf(this.partition, coverage))
    try {
      for (const entries = this.memory.cursor(); entries.next();) writer.add(entries.name, entries.mark)
      this.runs.push(this.finish(writer, coverage))
    } finally {
      writer.discard()
    }
    this.memory = this.newMemory()
    this.storedOffset = endOffset
  }

  /** Deletes runs below the log start, and merges for about a millisecond. Returns false if nothing is left to do. */
  tidy(logStartOffset: number, reserveBytes: number): boolean {
    if (this.merging === undefined) {
      while (this.runs.length > 0 && this.runs[0]!.endOffset <= logStartOffset) this.delete(this.runs.shift()!)
      const chosen = this.runsToMerge()
      if (chosen.length === 0) return false
      this.requireFree(chosen.reduce((sum, { run }) => sum + run.sizeBytes, reserveBytes))
      this.merging = this.merge(chosen, logStartOffset)
    }
    if (this.merging.next().done === true) this.merging = undefined
    return true
  }

  close(): void {
    for (const { run } of this.runs) run.close()
    this.merging?.return(undefined)
  }

  private newMemory(): MemoryRun {
    return new MemoryRun(this.partition.mode === 'latest' ? 'latest' : 'all')
  }

  private requireFree(sizeBytes: number): void {
    const freeBytes = this.cache.disk.freeBytes(this.partition.folder)
    if (freeBytes >= sizeBytes) return
    throw new StreamBusError('DISK_RESERVE_REACHED', `the disk has ${freeBytes} bytes free, too few for the key index`)
  }

  private runsToMerge(): StoredRun[] {
    let newerBytes = this.runs.reduce((sum, { run }) => sum + run.sizeBytes, 0)
    const first = this.runs.findIndex(({ run }) => (newerBytes -= run.sizeBytes) >= mergeRatio * run.sizeBytes)
    return first < 0 ? [] : this.runs.slice(first).slice(-maxMerged)
  }

  private *merge(chosen: readonly StoredRun[], logStartOffset: number): Generator<void> {
    const first = this.runs.indexOf(chosen[0]!)
    const coverage = { ...chosen.at(-1)!, startOffset: Math.max(chosen[0]!.startOffset, logStartOffset) }
    const entries = new MergedEntries(chosen.map(({ run }) => run.cursor()))
    const writer = new RunWriter(this.cache.disk, pathOf(this.partition, coverage))
    try {
      for (let count = 1; entries.next(); count++) {
        const { name, mark } = entries
        // A tombstone is needed as long as an older run may have a value for it to hide.
        const isNeeded = this.partition.mode !== 'latest' || (entries.isLatest && (first > 0 || !isTombstone(mark)))
        if (isNeeded && offsetOf(mark) >= logStartOffset) writer.add(name, mark)
        if (count % entriesPerStep === 0) yield
      }
      this.runs.splice(first, chosen.length, this.finish(writer, coverage))
    } finally {
      writer.discard()
    }
    for (const merged of chosen) this.delete(merged)
  }

  private finish(writer: RunWriter, coverage: Coverage): StoredRun {
    writer.finish(noteOf(this.partition, coverage))
    return { ...coverage, run: new Run(this.cache, pathOf(this.partition, coverage)) }
  }

  private delete({ run }: StoredRun): void {
    run.close()
    deleteRun(this.cache.disk, run.path)
  }
}
