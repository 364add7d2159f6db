/**
 * State whose entries have a time: windows, timers, and records that wait. It finds the oldest, and those of a key.
 * Runs on: main thread of clients. Touches: nothing.
 *
 * An entry's id is `KEY/TIME`, or `KEY/TIME.SERIAL` where several may share a time. Both indexes follow from the ids.
 */
import TinyQueue from 'tinyqueue'
import { usage } from '../checks.js'
import { Cell, Store, type Stored } from './store.js'

export class TimedCell extends Cell {
  readonly timeMs: number
  readonly serial: number
  isQueued = false

  constructor(id: string, key: string, timeMs: number, serial: number) {
    super(id, key)
    this.timeMs = timeMs
    this.serial = serial
  }
}

function order(a: TimedCell, b: TimedCell): number {
  return a.timeMs - b.timeMs || a.serial - b.serial || (a.key < b.key ? -1 : 1)
}

export class TimedStore extends Store {
  /** A deleted cell stays until it reaches the top, or until most cells are deleted ones. */
  private queue = new TinyQueue<TimedCell>([], order)
  private lastSerial = 0

  /** Adds an entry beside those with the same key and time. */
  add(key: string, timeMs: number, value: unknown): void {
    this.set(`${key}/${timeMs}.${this.lastSerial + 1}`, value)
  }

  oldest(): TimedCell | undefined {
    const { queue } = this
    while (queue.length > 0 && queue.peek()!.stored === undefined) queue.pop()!.isQueued = false
    return queue.peek()
  }

  override assign(cell: TimedCell, stored: Stored): void {
    cell.stored = stored
    if (stored === undefined || cell.isQueued) return
    this.queue.push(cell)
    cell.isQueued = true
  }

  override commit(): void {
    super.commit()
    if (this.queue.length <= 2 * this.cells.size) return
    const current = this.queue.data.filter((cell) => cell.stored !== undefined)
    this.queue = new TinyQueue(current, order)
  }

  protected override newCell(id: string): TimedCell {
    const slash = id.lastIndexOf('/')
    const [timeMs = Number.NaN, serial = 0] = id
      .slice(slash + 1)
      .split('.')
      .map(Number)
    if (slash < 0 || Number.isNaN(timeMs + serial)) {
      throw usage(`${this.topic} holds the state of another kind of step`, 'Give the changed step a new name.')
    }
    this.lastSerial = Math.max(this.lastSerial, serial)
    return new TimedCell(id, id.slice(0, slash), timeMs, serial)
  }
}

/** Also lists the entries of a key in the order of their times. */
export class RangeStore extends TimedStore {
  private readonly byKey = new Map<string, TimedCell[]>()

  /** Returns the entries from `firstMs` to `lastMs`, at most `limit` of them. */
  between(key: string, firstMs: number, lastMs: number, limit = Number.POSITIVE_INFINITY): TimedCell[] {
    const cells = this.byKey.get(key) ?? []
    const start = countWhile(cells, (cell) => cell.timeMs < firstMs)
    const end = countWhile(cells, (cell) => cell.timeMs <= lastMs)
    return cells.slice(start, Math.min(end, start + limit))
  }

  override assign(cell: TimedCell, stored: Stored): void {
    if ((cell.stored === undefined) !== (stored === undefined)) {
      const cells = this.byKey.get(cell.key) ?? []
      const index = countWhile(cells, (other) => order(other, cell) < 0)
      if (stored === undefined) cells.splice(index, 1)
      else cells.splice(index, 0, cell)
      if (cells.length === 0) this.byKey.delete(cell.key)
      else this.byKey.set(cell.key, cells)
    }
    super.assign(cell, stored)
  }
}

/** A binary search for the first cell that fails the test. */
function countWhile(cells: readonly TimedCell[], holds: (cell: TimedCell) => boolean): number {
  let low = 0
  for (let high = cells.length; low < high;) {
    const middle = (low + high) >> 1
    if (holds(cells[middle]!)) low = middle + 1
    else high = middle
  }
  return low
}
