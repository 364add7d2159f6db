/**
 * What each broker did over time, one character for each moment.
 */

/** The most remarkable first: a moment in which a broker had several roles shows the first of them. */
const roles = ['killed', 'down', 'starting', 'follows', 'leads'] as const
export type Role = (typeof roles)[number]

const maxCells = 500

export class Lanes {
  private readonly cellMs: number
  /** By cell, then by broker. */
  private readonly cells = new Map<number, Role[]>()
  private firstCell: number | undefined
  private lastCell = 0

  constructor(cellMs: number) {
    this.cellMs = cellMs
  }

  add(brokerId: number, role: Role, nowMs: number): void {
    this.lastCell = Math.floor(nowMs / this.cellMs)
    this.firstCell ??= this.lastCell
    const cell = this.cells.get(this.lastCell) ?? []
    if (roles.indexOf(role) <= roles.indexOf(cell[brokerId] ?? role)) cell[brokerId] = role
    this.cells.set(this.lastCell, cell)
    if (this.cells.size > maxCells) this.cells.delete(this.cells.keys().next().value!)
  }

  /** Grows from the left, and scrolls once it has filled the columns. Undefined: nothing is known of that moment. */
  of(brokerId: number, columns: number): (Role | undefined)[] {
    const left = this.leftCell(columns)
    return Array.from({ length: columns }, (_, column) => this.cells.get(left + column)?.[brokerId])
  }

  /** Negative: it has scrolled out of sight. */
  columnOf(timeMs: number, columns: number): number {
    return Math.floor(timeMs / this.cellMs) - this.leftCell(columns)
  }

  private leftCell(columns: number): number {
    return Math.max(this.firstCell ?? 0, this.lastCell - columns + 1)
  }
}
