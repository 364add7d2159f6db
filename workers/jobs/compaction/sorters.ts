/**
 * Sorts any number of keys or offsets in a fixed amount of memory, spilling the excess to runs on disk.
 * Runs on: job workers. Touches: temporary files.
 */
import type { EntryCursor } from '../../shared/key-runs/entry.js'
import { MemoryRun } from '../../shared/key-runs/memory-run.js'
import { MergedEntries } from '../../shared/key-runs/merge.js'
import { Run } from '../../shared/key-runs/run.js'
import { RunWriter } from '../../shared/key-runs/run-writer.js'
import type { Work, Workspace } from './workspace.js'

const runsPerMerge = 12
export const entriesPerStep = 4096
/** The bytes that `entriesPerStep` entries count as for throttling. */
export const stepBytes = 16 * entriesPerStep

/** Runs in creation order. Runs of the same level are merged, so their number grows logarithmically with the data. */
class RunStack {
  private readonly space: Workspace
  private readonly merge: (cursors: EntryCursor[]) => EntryCursor
  private readonly runs: { readonly run: Run; readonly level: number }[] = []

  constructor(space: Workspace, merge: RunStack['merge']) {
    this.space = space
    this.merge = merge
  }

  *push(entries: EntryCursor): Work {
    const { runs } = this
    runs.push({ run: yield* this.write(entries), level: 0 })
    for (let level = 0; runs.at(-runsPerMerge)?.level === level; level++) {
      const merged = runs.splice(-runsPerMerge).map(({ run }) => run)
      runs.push({ run: yield* this.write(this.merge(merged.map((run) => run.cursor()))), level: level + 1 })
      for (const run of merged) this.delete(run)
    }
  }

  get sizeBytes(): number {
    return this.runs.reduce((sum, { run }) => sum + run.sizeBytes, 0)
  }

  cursors(): EntryCursor[] {
    return this.runs.map(({ run }) => run.cursor())
  }

  clear(): void {
    for (const { run } of this.runs.splice(0)) this.delete(run)
  }

  private delete(run: Run): void {
    run.close()
    this.space.disk.remove(run.path)
  }

  private *write(entries: EntryCursor): Work<Run> {
    const { space } = this
    const path = space.newRunPath()
    const writer = new RunWriter(space.disk, path)
    try {
      for (let count = 0; entries.next(); count++) {
        if (count % entriesPerStep === 0) {
          yield stepBytes
          space.requireFreeSpace()
        }
        writer.add(entries.name, entries.mark)
      }
      writer.finish()
    } finally {
      writer.discard()
    }
    return new Run(space.runs, path)
  }
}

export class KeySorter {
  private readonly maxBytes: number
  private readonly stack: RunStack
  private memory = new MemoryRun('all')

  constructor(space: Workspace, maxBytes: number) {
    this.maxBytes = maxBytes
    this.stack = new RunStack(space, (cursors) => new MergedEntries(cursors))
  }

  /** Marks must ascend. If this returns true, the caller must call `spill`. */
  add(name: string, mark: number): boolean {
    this.memory.add(name, mark)
    return this.memory.sizeBytes >= this.maxBytes
  }

  *spill(): Work {
    yield* this.stack.push(this.memory.cursor())
    this.memory = new MemoryRun('all')
  }

  get diskBytes(): number {
    return this.stack.sizeBytes
  }

  sorted(): MergedEntries {
    return new MergedEntries([...this.stack.cursors(), this.memory.cursor()])
  }

  clear(): void {
    this.stack.clear()
  }
}

/** Its entries have no name, and an offset as their mark. */
export class OffsetSorter {
  private readonly stack: RunStack
  private readonly offsets: Float64Array
  private count = 0

  constructor(space: Workspace, maxBytes: number) {
    this.offsets = new Float64Array(Math.ceil(maxBytes / Float64Array.BYTES_PER_ELEMENT))
    this.stack = new RunStack(space, mergeByMark)
  }

  /** If this returns true, the caller must call `spill`. */
  add(offset: number): boolean {
    this.offsets[this.count++] = offset
    return this.count === this.offsets.length
  }

  *spill(): Work {
    yield* this.stack.push(this.inMemory())
    this.count = 0
  }

  sorted(): EntryCursor {
    return mergeByMark([...this.stack.cursors(), this.inMemory()])
  }

  private inMemory(): EntryCursor {
    const offsets = this.offsets.subarray(0, this.count).sort()
    let index = 0
    const next = (): boolean => {
      if (index === offsets.length) return false
      cursor.mark = offsets[index++]!
      return true
    }
    const cursor = { name: '', mark: -1, next }
    return cursor
  }
}

function mergeByMark(all: EntryCursor[]): EntryCursor {
  const cursors = all.filter((cursor) => cursor.next())
  const next = (): boolean => {
    let least = cursors[0]
    if (least === undefined) return false
    for (const cursor of cursors) if (cursor.mark < least.mark) least = cursor
    merged.mark = least.mark
    if (!least.next()) cursors.splice(cursors.indexOf(least), 1)
    return true
  }
  const merged = { name: '', mark: -1, next }
  return merged
}
