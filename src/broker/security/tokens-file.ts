/**
 * Reads the list of tokens: who may connect, and what they may do.
 * Runs on: main, at the start and when the file changes. Touches: nothing; the text is given.
 *
 *   - name: orders-app
 *     tokenHash: sha256:9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08
 *     roles: [produce, consume]
 *     topics: [orders.]
 *
 * All mistakes are found in one pass, each with its file, line and column. The list is parsed in pieces, yielding to
 * the event loop in between: ten thousand entries at once would block it for a second.
 */
import { type ErrorCode, isMap, isSeq, LineCounter, type ParsedNode, parseDocument, type YAMLMap } from 'yaml'
import type { TokenEntry } from '#core/frontend/auth/token-table.js'
import { ConfigError, type ConfigProblem } from '../config/config-problems.js'
import { findLookalikeSpace } from '../config/config-text.js'
import { FieldCheck, type Path } from '../config/field-check.js'
import { checkEntry, mayBeSecret } from './token-fields.js'

/** No two entries may have the same value for one of these. */
const identityKeys = ['tokenHash', 'certificateName', 'ticketKey'] as const
const entriesPerTurn = 10
const maxProblems = 20
const expectedForm = 'expected a list of entries: - name, tokenHash, roles, topics'

/** A message for each of the parser's codes. Its own messages quote the file, which may contain a token. */
const yamlProblems: Partial<Record<ErrorCode, string>> = {
  BAD_INDENT: 'the indentation is wrong, or a bracket is not closed',
  BLOCK_AS_IMPLICIT_KEY: 'the indentation is wrong, or a value with a colon needs quotes',
  DUPLICATE_KEY: 'Map keys must be unique',
  MISSING_CHAR: 'a quote, comma, colon, dash or space is missing',
  MULTIPLE_DOCS: 'a second document begins here; remove the line with ---',
}

/** `file` is for messages. Throws ConfigError with every problem. */
export async function parseTokens(text: string, file: string): Promise<TokenEntry[]> {
  const reader = new TokensReader(file)
  for (const piece of piecesOf(text)) {
    reader.read(piece.text, piece.firstLine)
    await new Promise((resolve) => setImmediate(resolve))
  }
  return reader.finish()
}

interface Piece {
  readonly text: string
  /** Counted from 0. */
  readonly firstLine: number
}

/** Splits the text between entries if they are lines that begin with "- ". Otherwise returns it whole. */
function piecesOf(text: string): Piece[] {
  if (!/^- /m.test(text) || /^[^-\s#]/m.test(text)) return [{ text, firstLine: 0 }]
  const entries = text.split(/^(?=- )/m)
  const pieces: Piece[] = []
  let firstLine = 0
  for (let index = 0; index < entries.length; index += entriesPerTurn) {
    const piece = entries.slice(index, index + entriesPerTurn).join('')
    pieces.push({ text: piece, firstLine })
    firstLine += piece.split('\n').length - 1
  }
  return pieces
}

class TokensReader {
  private readonly file: string
  private readonly problems: ConfigProblem[] = []
  private readonly entries: TokenEntry[] = []
  /** Maps `key value` to the name of the entry that has it. */
  private readonly owners = new Map<string, string>()

  constructor(file: string) {
    this.file = file
  }

  finish(): TokenEntry[] {
    const { problems, file } = this
    if (problems.length === 0 && this.entries.length === 0) problems.push({ place: file, message: 'holds no entry' })
    if (problems.length === 0) return this.entries
    const more = problems.length - maxProblems
    const some = problems.slice(0, maxProblems)
    if (more > 0) some.push({ place: '', message: `and ${more} more` })
    // Don't quote the lines, because they may contain a token.
    throw new ConfigError(
      some,
      'docs/operating/security.md describes the file; `streambus token create` prints entries for it.',
    )
  }

  read(text: string, firstLine: number): void {
    const lines = new LineCounter()
    const document = parseDocument(text, { lineCounter: lines, uniqueKeys: true })
    const placeAt = (position: number): string => {
      const { line, col } = lines.linePos(position)
      return `${this.file}:${line + firstLine}:${col}`
    }
    const space = document.errors.length > 0 ? findLookalikeSpace(text) : undefined
    if (space !== undefined) this.problems.push({ place: placeAt(space.position), message: space.message })
    for (const error of space === undefined ? document.errors : []) {
      this.problems.push({
        place: placeAt(error.pos[0]),
        message: yamlProblems[error.code] ?? 'this is not valid YAML',
      })
    }
    if (document.errors.length > 0 || document.contents === null) return
    if (!isSeq(document.contents)) {
      this.problems.push({ place: placeAt(0), message: expectedForm })
      return
    }
    for (const item of document.contents.items as ParsedNode[]) {
      if (isMap(item)) this.readEntry(item, placeAt)
      else this.problems.push({ place: placeAt(item.range[0]), message: expectedForm })
    }
  }

  private readEntry(map: YAMLMap.Parsed, placeAt: (position: number) => string): void {
    const pairs = new Map(map.items.map((pair) => [String(pair.key), pair]))
    const placeOf = ([key]: Path, part: 'key' | 'value') => {
      const node = typeof key === 'string' ? pairs.get(key)?.[part] : undefined
      return { place: placeAt((node ?? map).range[0]) }
    }
    const check = new FieldCheck(placeOf, this.problems, mayBeSecret)
    const given = Object.fromEntries(Array.from(pairs, ([key, { value }]) => [key, value?.toJSON()]))
    const { entry, label } = checkEntry(given, check)
    for (const key of identityKeys.filter((one) => entry[one] !== undefined)) {
      const owner = this.owners.get(`${key} ${entry[key]}`)
      if (owner === undefined) this.owners.set(`${key} ${entry[key]}`, label)
      else check.report([key], 'value', `${key} is that of ${owner} too`, 'every entry needs its own')
    }
    this.entries.push(entry)
  }
}
