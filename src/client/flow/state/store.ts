/**
 * The state of one step in one partition. It can undo the changes of a record, and those of a transaction.
 * Runs on: main thread of clients. Touches: nothing.
 *
 * Values are kept as text. So a program can't change them in place, and gets the same values as after a restart.
 */
import { isPlainNumber, textOfValue, valueOfText } from './stored-value.js'

/** A finite number, the text of any other value, or undefined if the key has none. */
export type Stored = number | string | undefined

export class Cell {
  readonly id: string
  /** The key of the records that it belongs to. */
  readonly key: string
  stored: Stored = undefined
  committed: Stored = undefined
  isChanged = false

  constructor(id: string, key = id) {
    this.id = id
    this.key = key
  }

  get text(): string | null {
    return this.stored === undefined ? null : String(this.stored)
  }

  get value(): unknown {
    return typeof this.stored === 'string' ? valueOfText(this.stored) : this.stored
  }
}

/** The changes that the current record has made, in all stores of its task. */
export class UndoLog {
  private readonly stores: Store[] = []
  private readonly cells: Cell[] = []
  private readonly earlier: Stored[] = []
  private count = 0

  add(store: Store, cell: Cell): void {
    this.stores[this.count] = store
    this.cells[this.count] = cell
    this.earlier[this.count++] = cell.stored
  }

  clear(): void {
    this.count = 0
  }

  undo(): void {
    while (this.count > 0) this.stores[--this.count]!.assign(this.cells[this.count]!, this.earlier[this.count])
  }
}

export class Store {
  readonly topic: string
  readonly cells = new Map<string, Cell>()
  /** The cells that were written since the last commit. */
  changed: Cell[] = []
  private readonly undoLog: UndoLog

  constructor(topic: string, undoLog: UndoLog) {
    this.topic = topic
    this.undoLog = undoLog
  }

  get(id: string): unknown {
    return this.cells.get(id)?.value
  }

  /** The value undefined deletes the key. */
  set(id: string, value: unknown): void {
    const stored = value === undefined || isPlainNumber(value) ? value : textOfValue(value)
    const cell = this.changing(id)
    this.undoLog.add(this, cell)
    this.assign(cell, stored)
  }

  /** Applies a record of the store's topic. Call `commit` afterwards. */
  restore(id: string, text: string | null): void {
    this.assign(this.changing(id), text ?? undefined)
  }

  assign(cell: Cell, stored: Stored): void {
    cell.stored = stored
  }

  commit(): void {
    for (const cell of this.changed) {
      cell.committed = cell.stored
      cell.isChanged = false
      if (cell.stored === undefined) this.cells.delete(cell.id)
    }
    this.changed = []
  }

  abort(): void {
    for (const cell of this.changed) this.assign(cell, cell.committed)
    this.commit()
  }

  protected newCell(id: string): Cell {
    return new Cell(id)
  }

  private changing(id: string): Cell {
    let cell = this.cells.get(id)
    if (cell === undefined) this.cells.set(id, (cell = this.newCell(id)))
    if (!cell.isChanged) this.changed.push(cell)
    cell.isChanged = true
    return cell
  }
}
