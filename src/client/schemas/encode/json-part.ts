/**
 * A JSON value that keeps its text, so that nothing is rounded or spelled differently when it is stored.
 * Runs on: main thread of clients, browsers. Touches: the bytes it is given.
 */
import { isUtf8, textOfUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { closeBrace, closeBracket, JsonScanner, openBrace, openBracket } from '#core/base/text/json-scanner.js'
import { visibleInLine } from '#core/base/text/safe-text.js'

const maxLevels = 100_000
const scanner = new JsonScanner(maxLevels)
const space = 32
const quote = 34
const backslash = 92
/** Only null begins with this letter. */
const letterN = 110

export type JsonField<Bytes extends Uint8Array = Uint8Array> = readonly [name: string, value: JsonPart<Bytes>]

/** A Buffer of Node.js decodes itself, without a copy. */
function textOf(bytes: Uint8Array, start: number, end: number): string {
  if (bytes.constructor === Uint8Array) return textOfUtf8(bytes, start, end)
  return (bytes as { toString(encoding: string, start: number, end: number): string }).toString('utf8', start, end)
}

/** Returns the one value in the bytes, without the white space around it. Throws INVALID_RECORD. */
export function wholeJson(bytes: Uint8Array): JsonPart {
  if (!isUtf8(bytes, 0, bytes.length)) throw new StreamBusError('INVALID_RECORD', 'it is not UTF-8')
  new JsonPart(bytes, 0, bytes.length).check()
  let [start, end] = [0, bytes.length]
  while (bytes[start]! <= space) start++
  while (bytes[end - 1]! <= space) end--
  return new JsonPart(bytes, start, end)
}

export class JsonPart<Bytes extends Uint8Array = Uint8Array> {
  private readonly line: Bytes
  private readonly start: number
  private readonly end: number

  constructor(line: Bytes, start: number, end: number) {
    this.line = line
    this.start = start
    this.end = end
  }

  /** The value exactly as it was written. */
  get bytes(): Bytes {
    return this.line.subarray(this.start, this.end) as Bytes
  }

  get text(): string {
    return textOf(this.line, this.start, this.end)
  }

  get isNull(): boolean {
    return this.line[this.start] === letterN
  }

  get isString(): boolean {
    return this.line[this.start] === quote
  }

  /** The decoded string, or undefined for any other value. */
  get string(): string | undefined {
    if (!this.isString) return undefined
    const plain = textOf(this.line, this.start + 1, this.end - 1)
    return plain.includes('\\') ? (JSON.parse(this.text) as string) : plain
  }

  /** The bytes between the quotes, if this is a string without escapes. */
  get plainBytes(): Bytes | undefined {
    if (!this.isString) return undefined
    const bytes = this.line.subarray(this.start + 1, this.end - 1) as Bytes
    return bytes.includes(backslash) ? undefined : bytes
  }

  /** A shortened form for error messages. */
  get shown(): string {
    const text = visibleInLine(textOf(this.line, this.start, Math.min(this.end, this.start + 250)))
    return text.length > 60 ? `${text.slice(0, 57)}...` : text
  }

  /** The fields of an object, repeated names included; undefined for any other value. Throws if it is not JSON. */
  fields(): JsonField<Bytes>[] | undefined {
    if (!scanner.over(this.line, this.start, this.end).enter(openBrace)) return undefined
    const fields: JsonField<Bytes>[] = []
    while (scanner.next(closeBrace)) {
      fields.push([new JsonPart(this.line, scanner.nameStart - 1, scanner.nameEnd + 1).string!, this.nextValue()])
    }
    if (!scanner.hasEnded || !scanner.isAtEnd()) throw this.broken()
    return fields
  }

  /** The elements of an array; undefined for any other value. */
  elements(): JsonPart<Bytes>[] | undefined {
    if (!scanner.over(this.line, this.start, this.end).enter(openBracket)) return undefined
    const elements: JsonPart<Bytes>[] = []
    while (scanner.next(closeBracket)) elements.push(this.nextValue())
    return elements
  }

  /** Throws INVALID_RECORD unless this is one JSON value. */
  check(): void {
    if (!scanner.over(this.line, this.start, this.end).skipValue() || !scanner.isAtEnd()) throw this.broken()
  }

  private nextValue(): JsonPart<Bytes> {
    const start = scanner.position
    if (!scanner.skipValue()) throw this.broken()
    return new JsonPart(this.line, start, scanner.position)
  }

  private broken(): StreamBusError {
    const { position } = scanner
    const rest = new JsonPart(this.line, position, this.end).shown
    const what = position < this.end ? `it is broken at byte ${position}: ${rest}` : 'it ends too early'
    return new StreamBusError('INVALID_RECORD', `not JSON: ${what}`, {
      remedy:
        'Give one JSON object on each line, with no array around them. For other text, leave out --format ndjson.',
    })
  }
}
