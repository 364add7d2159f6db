/**
 * Reads several runs as one. Each step looks at every run, so merge a dozen at a time rather than hundreds.
 * Runs on: workers. Touches: the runs.
 */
import type { EntryCursor } from './entry.js'

export class MergedEntries implements EntryCursor {
  name = ''
  mark = 0
  private readonly cursors: EntryCursor[]
  private least: EntryCursor | undefined

  /** The runs must be ordered oldest first, and their offsets must not overlap. */
  constructor(cursors: readonly EntryCursor[]) {
    this.cursors = cursors.filter((cursor) => cursor.next())
    this.least = this.findLeast()
  }

  /** No later entry has the current name. */
  get isLatest(): boolean {
    return this.least?.name !== this.name
  }

  next(): boolean {
    const { least, cursors } = this
    if (least === undefined) return false
    this.name = least.name
    this.mark = least.mark
    if (!least.next()) cursors.splice(cursors.indexOf(least), 1)
    else if (least.name === this.name) return true
    this.least = this.findLeast()
    return true
  }

  private findLeast(): EntryCursor | undefined {
    let least: EntryCursor | undefined
    for (const cursor of this.cursors) if (least === undefined || cursor.name < least.name) least = cursor
    return least
  }
}
