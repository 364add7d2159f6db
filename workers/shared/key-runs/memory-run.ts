/**
 * Entries that are not in a file yet. Marks must be added in ascending order.
 * Runs on: workers. Touches: nothing.
 */
import { countBelow, type EntryCursor, type SortedEntries } from './entry.js'

/** Estimates of the heap that a name, a list of marks, and each mark in it take. */
const nameBytes = 96
const listBytes = 192
const markBytes = 12

export class MemoryRun implements SortedEntries {
  sizeBytes = 0
  private readonly keeps: 'latest' | 'all'
  private readonly marks = new Map<string, number | number[]>()
  private readonly names: string[] = []
  private isSorted = true

  constructor(keeps: 'latest' | 'all') {
    this.keeps = keeps
  }

  add(name: string, mark: number): void {
    const known = this.marks.get(name)
    if (known === undefined) {
      this.names.push(name)
      this.isSorted = false
      this.sizeBytes += nameBytes + name.length
    }
    if (known === undefined || this.keeps === 'latest') this.marks.set(name, mark)
    else if (typeof known === 'number') {
      this.marks.set(name, [known, mark])
      this.sizeBytes += listBytes
    } else {
      known.push(mark)
      this.sizeBytes += markBytes
    }
  }

  nameFrom(name: string): string | undefined {
    const names = this.sortedNames()
    return names[countBelow(names.length, (index) => names[index]! < name)]
  }

  markFrom(name: string, mark: number): number | undefined {
    const marks = this.marksOf(name)
    return marks[countBelow(marks.length, (index) => marks[index]! < mark)]
  }

  markBelow(name: string, mark: number): number | undefined {
    const marks = this.marksOf(name)
    return marks[countBelow(marks.length, (index) => marks[index]! < mark) - 1]
  }

  /** Begins at the name `first`. Valid until the next `add`. */
  cursor(first = ''): EntryCursor {
    const names = this.sortedNames()
    let marks: readonly number[] = []
    let nameIndex = countBelow(names.length, (index) => names[index]! < first)
    let markIndex = 0
    const next = (): boolean => {
      if (markIndex === marks.length) {
        if (nameIndex === names.length) return false
        cursor.name = names[nameIndex++]!
        marks = this.marksOf(cursor.name)
        markIndex = 0
      }
      cursor.mark = marks[markIndex++]!
      return true
    }
    const cursor = { name: '', mark: 0, next }
    return cursor
  }

  private marksOf(name: string): readonly number[] {
    const marks = this.marks.get(name) ?? []
    return typeof marks === 'number' ? [marks] : marks
  }

  private sortedNames(): readonly string[] {
    if (!this.isSorted) this.names.sort()
    this.isSorted = true
    return this.names
  }
}
