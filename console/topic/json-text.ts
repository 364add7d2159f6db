/**
 * Lays out JSON without parsing it into values: every digit and every repeated name stays as it was written.
 * Runs on: browsers. Touches: nothing.
 */

export interface Part {
  readonly text: string
  readonly kind: 'name' | 'string' | 'number' | 'word' | 'mark'
}

const partPattern = /\s*(?:("[^"\\]*(?:\\.[^"\\]*)*")|(-?\d[\d.eE+-]*)|(true|false|null)|([{}[\],:]))/y
const kinds = ['string', 'number', 'word', 'mark'] as const
/** Deeper lines are indented no further. */
const deepestIndent = 20

/** Whether the text begins as an object or a list, and is not valid JSON. */
export function isBrokenJson(text: string): boolean {
  if (!looksLikeJson(text)) return false
  try {
    JSON.parse(text)
    return false
  } catch {
    return true
  }
}

function looksLikeJson(text: string): boolean {
  return /^\s*[{[]/.test(text)
}

/**
 * Splits an object or array into parts, or returns undefined if the text is neither. With `isCut`, the text may end
 * anywhere.
 */
export function partsOf(text: string, isCut = false): Part[] | undefined {
  if (!looksLikeJson(text) || (!isCut && isBrokenJson(text))) return undefined
  const parts: Part[] = []
  partPattern.lastIndex = 0
  let end = 0
  for (let match = partPattern.exec(text); match !== null; match = partPattern.exec(text)) {
    end = partPattern.lastIndex
    const index = kinds.findIndex((_, group) => match[group + 1] !== undefined)
    const part = { text: match[index + 1]!, kind: kinds[index]! }
    const last = parts.at(-1)
    if (part.text === ':' && last?.kind === 'string') parts[parts.length - 1] = { text: last.text, kind: 'name' }
    parts.push(part)
  }
  const rest = text.slice(end)
  if (rest.trim() === '') return parts
  if (!isCut) return undefined
  parts.push({ text: rest.trimStart(), kind: 'string' })
  return parts
}

/** The parts with line breaks and indentation between them. */
export function indented(parts: readonly Part[]): Part[] {
  const laidOut: Part[] = []
  let depth = 0
  const breakLine = () => laidOut.push({ text: `\n${'  '.repeat(Math.min(depth, deepestIndent))}`, kind: 'mark' })
  for (const [index, part] of parts.entries()) {
    const { text } = part
    const before = parts[index - 1]?.text
    if (text === '}' || text === ']') {
      depth = Math.max(0, depth - 1)
      if (before !== '{' && before !== '[') breakLine()
    } else if (before === '{' || before === '[' || before === ',') breakLine()
    laidOut.push(text === ':' ? { text: ': ', kind: 'mark' } : part)
    if (text === '{' || text === '[') depth++
  }
  return laidOut
}

/** One line: the fields of an object as names and values, anything else as it is. */
export function summarized(parts: readonly Part[], maxCharacters: number): Part[] {
  if (parts[0]?.text !== '{') return [{ text: joined(parts, maxCharacters), kind: 'mark' }]
  const line: Part[] = []
  let depth = 0
  let length = 0
  for (const part of parts) {
    const { text, kind } = part
    const isClosing = text === '}' || text === ']'
    if (isClosing) depth--
    const isFrame = depth === 0 || (depth === 1 && kind === 'mark' && (text === ':' || text === ','))
    if (!isFrame) {
      const isName = depth === 1 && kind === 'name'
      const shown = depth === 1 && (isName || kind === 'string') ? withoutQuotes(text) : text
      line.push({ text: isName ? `${line.length === 0 ? '' : '  '}${shown} ` : shown, kind: isName ? 'name' : kind })
      length += shown.length
      if (length > maxCharacters) break
    }
    if (kind === 'mark' && (text === '{' || text === '[')) depth++
  }
  return line.length === 0 ? [{ text: '{}', kind: 'mark' }] : line
}

/** A field of an object, or of an object within it: `address.city`. */
export interface JsonField {
  readonly name: string
  readonly kind: 'string' | 'number' | 'word' | 'mark'
  /** The value as written. A string loses its quotes, and an array or deeper object becomes one line. */
  readonly text: string
}

const maxFields = 100
export const maxFieldCharacters = 200

/** Returns the fields of the object that `parts` make up, and of the objects within it. */
export function jsonFields(parts: readonly Part[]): JsonField[] {
  const fields: JsonField[] = []
  let outer = ''
  let name = ''
  let depth = 0
  const addWhole = (start: number): number => {
    const end = endOf(parts, start)
    fields.push({ name: outer + name, kind: 'mark', text: joined(parts.slice(start, end + 1), maxFieldCharacters) })
    return end
  }
  for (let index = 0; index < parts.length && fields.length < maxFields; index++) {
    const { text, kind } = parts[index]!
    if (kind === 'name') name = withoutQuotes(text)
    else if (text === '[') {
      index = addWhole(index)
    } else if (text === '{') {
      depth++
      if (depth === 2) outer = `${name}.`
      else if (depth > 2) {
        index = addWhole(index)
        depth--
      }
    } else if (text === '}') {
      depth--
      outer = ''
    } else if (kind !== 'mark') {
      fields.push({ name: outer + name, kind, text: kind === 'string' ? withoutQuotes(text) : text })
    }
  }
  return fields
}

/** Returns the index at which the array or object at `start` ends, or the last index if it was truncated. */
export function endOf(parts: readonly Part[], start: number): number {
  let depth = 0
  for (let index = start; index < parts.length; index++) {
    const { text, kind } = parts[index]!
    if (kind !== 'mark') continue
    if (text === '{' || text === '[') depth++
    else if ((text === '}' || text === ']') && --depth === 0) return index
  }
  return parts.length - 1
}

/** Returns the index of the first part of each entry between `start` and `end`. In an object, that part is the name. */
export function entriesOf(parts: readonly Part[], start: number, end: number): number[] {
  const entries: number[] = []
  let isNext = true
  for (let index = start + 1; index < end || (index === end && parts[end]!.kind !== 'mark'); index++) {
    const { text, kind } = parts[index]!
    if (isNext) entries.push(index)
    isNext = kind === 'mark' && text === ','
    if (kind === 'mark' && (text === '{' || text === '[')) index = endOf(parts, index)
  }
  return entries
}

function joined(parts: readonly Part[], maxCharacters: number): string {
  let text = ''
  for (const part of parts) {
    text += part.text === ',' ? ', ' : part.text
    if (text.length > maxCharacters) break
  }
  return text
}

export function withoutQuotes(text: string): string {
  try {
    return String(JSON.parse(text))
  } catch {
    return text
  }
}
