/**
 * Requests of streambus.json.v1: locates the fields in a frame, and checks them against the operation's rules.
 * Runs on: main. Touches: the frame. Nothing is parsed before its size and its name are known to be right.
 */
import { isUtf8 } from 'node:buffer'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { documentBytes, either, integer, type JsonRules, optional, string } from '#core/frontend/requests/json-rules.js'
import { type Sliced, sliceBytes } from '#core/base/queues/sliced.js'
import { jsonRules } from '#core/frontend/operations/all.js'
import { closeBrace, JsonScanner, openBrace } from '#core/base/text/json-scanner.js'

export type JsonId = string | number | undefined

export interface JsonRequest {
  readonly op: string
  readonly id?: string | number
  readonly [field: string]: unknown
}

const safe = Number.MAX_SAFE_INTEGER
/** More fields than any operation has. */
const maxFields = 32
/** Enough for an id in which every character is escaped. */
const maxIdBytes = 2000
/** Higher than jsonValueLevels, so that the error for a value that is nested too deeply can name it. */
const maxFrameLevels = 1000
const idRule = either(string(0, 200), integer(-safe, safe))

/** The fields of one record, which `json-produce` reads off the frame. */
export const recordFields = [
  'key',
  'keyEncoding',
  'value',
  'encoding',
  'headers',
  'timestamp',
  'headerEncodings',
] as const

/** The names of an operation's own fields, by operation. */
export const jsonFields: Readonly<Record<string, readonly string[]>> = Object.fromEntries(
  Object.entries(jsonRules).map(([op, rules]) => [op, Object.keys(rules)]),
)

const sharedScanner = new JsonScanner(maxFrameLevels)

/** Work on a long text may be interrupted, so it can't share its scanner. */
export function scannerFor(text: Uint8Array): JsonScanner {
  return (text.length <= sliceBytes ? sharedScanner : new JsonScanner(maxFrameLevels)).over(text, 0, text.length)
}

/** JSON text as bytes. */
export class JsonBytes {
  readonly bytes: Buffer
  private readonly memory: ArrayBufferLike
  private readonly offset: number

  constructor(bytes: Uint8Array) {
    this.memory = bytes.buffer
    this.offset = bytes.byteOffset
    this.bytes = Buffer.from(this.memory, this.offset, bytes.byteLength)
  }

  /** Faster than a Buffer's `subarray`, which asks the runtime for its memory each time. */
  range(start: number, end: number): Uint8Array {
    return new Uint8Array(this.memory, this.offset + start, end - start)
  }

  /** Decodes a JSON string. The range includes its quotes. */
  stringAt(start: number, end: number): string {
    const isPlain = this.bytes.subarray(start, end).indexOf(92) < 0
    if (isPlain) return this.bytes.toString('utf8', start + 1, end - 1)
    return JSON.parse(this.bytes.toString('utf8', start, end)) as string
  }

  /** Returns the start of a range of the frame, for error messages. */
  shown(start: number, end: number): string {
    const text = this.bytes.toString('utf8', start, Math.min(end, start + 80))
    return end - start > 80 ? `${text}...` : text
  }
}

/**
 * A frame that holds one JSON object, with the positions of its fields. It is valid as long as the frame's bytes are.
 */
export class RequestFrame extends JsonBytes {
  readonly names: string[] = []
  private readonly starts: number[] = []
  private readonly ends: number[] = []
  private readonly levels: number[] = []

  /** Finds the fields, so call it first. Throws MALFORMED_FRAME if the frame holds anything else. */
  public *scan(): Sliced<this> {
    const frame = this.bytes
    if (!isUtf8(frame)) throw new StreamBusError('MALFORMED_FRAME', 'the frame is not UTF-8')
    const scanner = scannerFor(frame)
    if (!scanner.enter(openBrace)) {
      throw malformed(`the frame is ${this.shown(0, frame.length)}; expected an object such as {"id":1,"op":"ping"}`)
    }
    for (let fieldCount = 0; scanner.next(closeBrace);) {
      const { nameStart, nameEnd, position } = scanner
      if (!(scanner.skipSlice() ?? (yield* scanner.skipRest()))) throw this.broken(scanner)
      if (++fieldCount > maxFields) continue
      this.names.push(this.stringAt(nameStart - 1, nameEnd + 1))
      this.starts.push(position)
      this.ends.push(scanner.position)
      this.levels.push(scanner.levels)
    }
    if (!scanner.hasEnded || !scanner.isAtEnd()) throw this.broken(scanner)
    return this
  }

  private broken({ position, isTooDeep }: JsonScanner): StreamBusError {
    if (isTooDeep) return malformed(`the frame has more than ${maxFrameLevels} levels at byte ${position}`)
    const found = position < this.bytes.length ? this.shown(position, position + 20) : 'the end'
    return malformed(`the frame is not JSON at byte ${position}: ${found}`)
  }

  /** The id that matches a response to its request, or undefined if it is missing or invalid. */
  get id(): JsonId {
    const id = this.parsed('id', maxIdBytes)
    return idRule.matches(id) ? (id as JsonId) : undefined
  }

  get op(): unknown {
    return this.parsed('op', maxIdBytes)
  }

  /** Returns where a field's value begins, or -1 if there is no such field. */
  startOf(name: string): number {
    return this.starts[this.names.indexOf(name)] ?? -1
  }

  endOf(name: string): number {
    return this.ends[this.names.indexOf(name)] ?? -1
  }

  /** Returns how deeply arrays and objects are nested in a field's value. */
  levelsOf(name: string): number {
    return this.levels[this.names.indexOf(name)] ?? 0
  }

  private parsed(name: string, maxBytes: number = fixedLimits.requestBytes, maxLevels = 1): unknown {
    const start = this.startOf(name)
    const end = this.endOf(name)
    // Only documents are deeper than a list or object of strings. This avoids creating millions of small objects.
    if (start < 0 || end - start > maxBytes || this.levelsOf(name) > maxLevels) return undefined
    return JSON.parse(this.bytes.toString('utf8', start, end))
  }

  /** Throws INVALID_REQUEST with the field, its value and what was expected. */
  check(): JsonRequest {
    const { op } = this
    if (typeof op !== 'string' || !Object.hasOwn(jsonRules, op)) {
      throw invalid(`op is ${this.found('op')}; expected one of ${Object.keys(jsonRules).join(', ')}`)
    }
    const rules = jsonRules[op]!
    this.checkNames(op, rules)
    const request: Record<string, unknown> = { op }
    for (const [name, rule] of Object.entries({ ...rules, id: optional(idRule) })) {
      const value = rule.isDocument === true ? this.parsed(name, documentBytes, 8) : this.parsed(name)
      if (value === undefined && rule.isOptional === true && this.startOf(name) < 0) continue
      if (!rule.matches(value)) {
        const found = rule.isDocument === true && this.startOf(name) >= 0 ? 'not valid' : this.found(name)
        throw invalid(`${op}: ${name} is ${found}; expected ${rule.expected}`)
      }
      request[name] = value
    }
    return request as JsonRequest
  }

  private found(name: string): string {
    const start = this.startOf(name)
    return start < 0 ? 'missing' : this.shown(start, this.endOf(name))
  }

  private checkNames(op: string, rules: JsonRules): void {
    if (op !== 'produce' && this.bytes.length > fixedLimits.requestBytes) {
      throw invalid(`${op}: the request has ${this.bytes.length} bytes; expected at most ${fixedLimits.requestBytes}`)
    }
    const known = ['id', 'op', ...Object.keys(rules), ...(op === 'produce' ? [...recordFields, 'records'] : [])]
    for (const [index, name] of this.names.entries()) {
      if (!known.includes(name)) {
        throw invalid(`${op}: there is no field ${JSON.stringify(name.slice(0, 80))}; expected ${known.join(', ')}`)
      }
      if (this.names.indexOf(name) !== index) throw invalid(`${op}: the field ${name} occurs twice`)
    }
  }
}

function malformed(what: string): StreamBusError {
  return new StreamBusError('MALFORMED_FRAME', what)
}

export function invalid(what: string): StreamBusError {
  return new StreamBusError('INVALID_REQUEST', what)
}
