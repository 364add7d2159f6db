/**
 * Filters without operators: words that a record must contain somewhere in its key, headers or value, ignoring case.
 * Runs on: filter worker. Touches: the bytes it is given.
 *
 * Records are searched a batch at a time, as text with one character per byte. V8's regular expressions are the fastest
 * case-insensitive search in Node.js (0.6 GB/s, against 0.1 GB/s for lowercasing and indexOf). Each character of a word
 * matches the bytes of its case variants, so nothing needs decoding.
 */
import type { Candidate } from './candidate.js'
import type { Filter } from './filter.js'

/** The longest prefix of a word that whole batches are scanned for. */
const maxHintCharacters = 32
/** Any text with one of these operators is an expression. */
const operator = /==|!=|&&|\|\|/
/**
 * Matches a bare `total > 100`. As an expression it gets an error about the missing `value.`, whereas as words it would
 * find nothing.
 */
const comparison = /^\s*[a-z_][\w.]*\s*[<>]=?\s*-?\d[\d.]*\s*$/i
/** Uses of a field that occur only in expressions: a member access, a comparison, an `in` list or a function. */
const fieldUses = [
  /(?<![\w.])(?:value|headers|key|text)\s*[.[]\s*["'\w]/,
  /(?<![\w.])(?:time|timestamp|partition|offset)\s*[<>]/,
  /(?<![\w.])(?:value|key|text|partition|offset)\s+in\s*\[/,
  /["']\s+in\s/,
  /(?<![\w.])(?:has|size|timestamp)\(/,
  /(?<![\w.])(?:time|timestamp)\.\w+\(/,
  /(?<![\w.])(?:int|double|string)\(\s*(?:value|key|text|time|timestamp|partition|offset)\b/,
  /(?<![\w.])(?:value|partition|offset)\s*[-+*/%]\s*\d[\d.]*\)?\s*[<>]/,
  /(?<![\w.</])(?:value|key|text)\s*[<>]=?\s*["']/,
  /[\d"']\s*[<>]=?\s*(?:value|key|time|timestamp|partition|offset)\s*$/,
]
/** A phrase in quotes, or a word. */
const wordPattern = /(?<!\S)"([^"]+)"(?!\S)|\S+/g

/** Whether a text is plain words rather than an expression. Quoted phrases are ignored. */
export function isPlain(text: string): boolean {
  const rest = text.replace(wordPattern, (word, phrase) => (phrase === undefined ? word : '""'))
  return !operator.test(rest) && !comparison.test(rest) && !fieldUses.some((use) => use.test(rest))
}

/** Words, and phrases in quotes. */
export function wordsOf(text: string): string[] {
  return Array.from(text.matchAll(wordPattern), ([word, phrase]) => phrase ?? word)
}

export function wordFilter(words: readonly string[]): Filter {
  if (words.length === 0) return { nextHint: undefined, release: () => undefined, matches: () => true }
  const patterns = words.map((word) => new RegExp(bytePattern(word), 'g'))
  const longest = words.reduce((one, other) => (other.length > one.length ? other : one))
  // Long words are rare, so scan for the longest. Use only a prefix, because the whole word may take its length in
  // steps per byte.
  const rarest = new RegExp(bytePattern(Array.from(longest).slice(0, maxHintCharacters).join('')), 'g')
  /** Steps per byte. */
  const wordSteps = words.reduce((sum, { length }) => sum + 1 + length / maxHintCharacters, 0) / 16
  let searched: Buffer | undefined
  let text = ''
  return {
    nextHint(records, from) {
      if (records !== searched) text = records.toString('latin1')
      searched = records
      rarest.lastIndex = from
      return rarest.test(text) ? rarest.lastIndex - 1 : -1
    },
    release() {
      searched = undefined
      text = ''
    },
    matches(record) {
      record.spend(record.sizeBytes * wordSteps)
      const value = textOf(record.buffer, record.valueStart, record.valueEnd)
      const key = textOf(record.buffer, record.keyStart, record.keyEnd)
      let headers: readonly string[] | undefined
      return patterns.every((pattern) => {
        if (isIn(pattern, value) || isIn(pattern, key)) return true
        headers ??= headerTexts(record)
        return headers.some((header) => isIn(pattern, header))
      })
    },
  }
}

/** A start of -1 means that the part is null. */
function textOf(bytes: Buffer, start: number, end: number): string {
  return start < 0 ? '' : bytes.toString('latin1', start, end)
}

function headerTexts(record: Candidate): readonly string[] {
  if (record.headerCount === 0) return []
  record.spendOnHeaders()
  return record.headers.flatMap(({ key, value }) => {
    const name = Buffer.from(key).toString('latin1')
    return value === null
      ? [name]
      : [name, Buffer.from(value.buffer, value.byteOffset, value.length).toString('latin1')]
  })
}

function isIn(pattern: RegExp, text: string): boolean {
  pattern.lastIndex = 0
  return pattern.test(text)
}

/** Returns a case-insensitive pattern for a word's UTF-8, with one character per byte. */
function bytePattern(word: string): string {
  return Array.from(word, (character) => {
    const forms = [character, character.toLowerCase(), character.toUpperCase()].map(bytesAsPattern)
    const different = Array.from(new Set(forms))
    if (different.length === 1) return different[0]
    return different.every((form) => form.length === escapeLength)
      ? `[${different.join('')}]`
      : `(?:${different.join('|')})`
  }).join('')
}

/** The length of one byte's escape. */
const escapeLength = 4

function bytesAsPattern(text: string): string {
  return Array.from(Buffer.from(text), (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('')
}
