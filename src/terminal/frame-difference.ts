/**
 * Computes the output that takes a terminal from one frame to the next. It writes only the changed lines, in one
 * synchronised update, so that nothing flickers.
 * Runs on: main. Touches: nothing.
 */

const beginUpdate = '\x1b[?2026h'
const endUpdate = '\x1b[?2026l'
const clearScreen = '\x1b[2J'
const clearLine = '\x1b[K'
const plain = '\x1b[0m'

export class FrameDifference {
  private last: readonly string[] = []
  private rows = 0
  private columns = 0

  /** Makes the next frame a full redraw. Call it when the screen holds something else. */
  forget(): void {
    this.rows = 0
  }

  /** Returns '' if nothing differs. `lines` must already be cut to `columns`. Lines beyond `rows` are omitted. */
  next(lines: readonly string[], rows: number, columns: number): string {
    const isWhole = rows !== this.rows || columns !== this.columns
    let text = ''
    for (let row = 0; row < rows; row++) {
      const line = lines[row] ?? ''
      if (!isWhole && line === (this.last[row] ?? '')) continue
      if (isWhole && line === '') continue
      // Clear the line first, because after a full line the cursor is still on its last character.
      text += `\x1b[${row + 1};1H${clearLine}${line}${plain}`
    }
    this.last = lines
    this.rows = rows
    this.columns = columns
    if (isWhole) return `${beginUpdate}${clearScreen}${text}${endUpdate}`
    return text === '' ? '' : `${beginUpdate}${text}${endUpdate}`
  }
}
