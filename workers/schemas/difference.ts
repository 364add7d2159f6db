/**
 * The difference between two schemas, line by line.
 * Runs on: the schemas worker. Touches: nothing.
 */
import type { TaskOf } from '#core/frontend/workers/schema-messages.js'
import { indentedJson } from '#core/wire/schemas/schema-json.js'

/** Beyond this, everything between the first and the last change counts as replaced. */
const maxCells = 16_000_000

export function difference({ older, newer }: TaskOf<'difference'>): string[] {
  const [before, after] = [linesOf(older), linesOf(newer)]
  const [first, last]: [string[], string[]] = [[], []]
  // A line that only gains a comma has not changed.
  const [a, b] = [before.map(withoutComma), after.map(withoutComma)]
  let [start, aEnd, bEnd] = [0, a.length, b.length]
  while (start < aEnd && start < bEnd && a[start] === b[start]) first.push(` ${after[start++]}`)
  for (; start < aEnd && start < bEnd && a[aEnd - 1] === b[bEnd - 1]; aEnd--) last.push(` ${after[--bEnd]}`)
  const width = bEnd - start + 1
  const cells = (aEnd - start + 1) * width
  const common = new Uint16Array(cells > maxCells ? 0 : cells)
  const cellOf = (i: number, j: number): number => (i - start) * width + j - start
  const at = (i: number, j: number): number => common[cellOf(i, j)] ?? 0
  for (let i = aEnd - 1; i >= start && common.length > 0; i--) {
    for (let j = bEnd - 1; j >= start; j--)
      common[cellOf(i, j)] = a[i] === b[j] ? at(i + 1, j + 1) + 1 : Math.max(at(i + 1, j), at(i, j + 1))
  }
  for (let [i, j] = [start, start]; i < aEnd || j < bEnd;) {
    if (i < aEnd && j < bEnd && a[i] === b[j]) {
      first.push(` ${after[j++]}`)
      i++
    } else if (j === bEnd || (i < aEnd && at(i + 1, j) >= at(i, j + 1))) first.push(`-${before[i++]}`)
    else first.push(`+${after[j++]}`)
  }
  return [...first, ...last.reverse()]
}

function linesOf({ type, text }: TaskOf<'difference'>['older']): string[] {
  return (type === 'PROTOBUF' ? text.trim() : indentedJson(text)).split(/\r?\n/)
}

function withoutComma(line: string): string {
  return line.replace(/,$/, '')
}
