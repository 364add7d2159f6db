/**
 * Writes a cell of CSV as the JSON type that its column has in a schema. Digits are copied, never converted.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { JsonPart } from './json-part.js'

/** `text` takes any string. `symbol` takes only some, such as those of an enum. `nested` is an object or an array. */
export type CellKind = 'text' | 'symbol' | 'integer' | 'number' | 'boolean' | 'null' | 'nested'
export type CellKinds = ReadonlySet<CellKind>

const booleans = new Map([
  ['true', 'true'],
  ['false', 'false'],
  ['1', 'true'],
  ['0', 'false'],
])

/**
 * Cell and result have one character for each byte. Returns undefined to leave the field out. A cell that fits no
 * kind stays a string, so that the schema's error shows it.
 */
export function cellJson(cell: string, kinds: CellKinds): string | undefined {
  if (kinds.size === 0 || kinds.has('text')) return JSON.stringify(cell)
  const word = cell.replace(/^[ \t]+|[ \t]+$/g, '')
  if (word === '') return kinds.has('null') ? 'null' : undefined
  const isNumeric = kinds.has('number') || kinds.has('integer')
  const number = isNumeric ? /^(?:\+|(-))?(?=\.?\d)0*(\d*)(?:\.(\d*))?(e[+-]?\d+)?$/i.exec(word) : null
  if (number !== null) {
    const [, sign = '', whole, fraction, exponent = ''] = number
    return `${sign}${whole || '0'}${fraction ? `.${fraction}` : ''}${exponent}`
  }
  if (kinds.has('nested') && /^[[{]/.test(word) && isJson(word)) return word
  return (kinds.has('boolean') ? booleans.get(word.toLowerCase()) : undefined) ?? JSON.stringify(cell)
}

/** A spreadsheet saves a long id as 1.85E+18, without its other digits. */
export function isRounded(cell: string, kinds: CellKinds): boolean {
  return (
    kinds.has('integer') && !kinds.has('number') && !kinds.has('text') && /^\s*[-+]?[\d.]+e[-+]?\d+\s*$/i.test(cell)
  )
}

function isJson(text: string): boolean {
  try {
    const bytes = encodeUtf8(text)
    new JsonPart(bytes, 0, bytes.length).check()
    return true
  } catch {
    return false
  }
}
