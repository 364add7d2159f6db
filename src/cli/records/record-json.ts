/**
 * Converts a record to one line of JSON and back, for `consume --json` and `produce --format ndjson`. The round trip is
 * lossless, because bytes that aren't UTF-8 become base64.
 * Runs on: main. Touches: the bytes it is given.
 *
 * {"topic":"t","partition":0,"offset":7,"timestamp":1795432009330,"key":"k","value":"v","encoding":"text",
 *  "headers":[{"name":"n","value":"v"}]}
 */
import { isUtf8 } from 'node:buffer'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RecordHeader, RecordReader } from '#core/storage/log/record-batch.js'
import { exactInteger } from '#core/base/text/json-integer.js'
import { jsonText, visibleInLine } from '#core/base/text/safe-text.js'
import type { WriteRecord } from './record-template.js'
import type { ValueFormat } from './formats.js'
import { JsonPart } from '#src/client/schemas/encode/json-part.js'
import { bufferOf, embeddableJson, textOf } from './value-format.js'

const valueName = Buffer.from(',"value":')
const textEncoding = Buffer.from(',"encoding":"text"')
const noHeaders = Buffer.from(',"headers":[]}\n')

/** With `valueFormat` json, a JSON value is embedded unchanged. With base64, every value is encoded. */
export function recordJsonWriter(valueFormat: ValueFormat): WriteRecord {
  let [lastTopic, head] = ['', '']
  return (sink, topic, partition, record) => {
    const { bytes, keyStart, keyEnd, valueStart, valueEnd } = record
    if (topic !== lastTopic) [lastTopic, head] = [topic, `{"topic":${jsonText(topic)},"partition":`]
    sink.text(`${head}${partition},"offset":${record.offset},"timestamp":${record.timestamp},"key":`)
    if (keyStart < 0 || !sink.asciiString(bytes, keyStart, keyEnd)) sink.text(keyFields(record))
    sink.append(valueName)
    const isPlain = valueFormat === 'text' && valueStart >= 0 && sink.asciiString(bytes, valueStart, valueEnd)
    if (isPlain) sink.append(textEncoding)
    else sink.text(valueFields(record, valueFormat))
    if (record.headerCount === 0) sink.append(noHeaders)
    else sink.text(`,"headers":[${record.headers.map(headerJson).join(',')}]}\n`)
  }
}

/** Returns the key, and the fields that follow it. */
function keyFields({ bytes, keyStart, keyEnd }: RecordReader): string {
  if (keyStart < 0) return 'null'
  const key = bufferOf(bytes, keyStart, keyEnd)
  const text = textOf(key)
  return text === undefined ? `"${key.toString('base64')}","keyEncoding":"base64"` : jsonText(text)
}

/** Returns the value, and the fields that follow it. */
function valueFields({ bytes, valueStart, valueEnd }: RecordReader, format: ValueFormat): string {
  if (valueStart < 0) return 'null,"encoding":"text"'
  const value = bufferOf(bytes, valueStart, valueEnd)
  const text = format === 'base64' ? undefined : textOf(value)
  if (text === undefined) return `"${value.toString('base64')}","encoding":"base64"`
  const json = format === 'json' ? embeddableJson(text) : undefined
  return json === undefined ? `${jsonText(text)},"encoding":"text"` : `${json},"encoding":"json"`
}

function headerJson({ key, value }: RecordHeader): string {
  const name = `{"name":${jsonText(key)},"value":`
  if (value === null) return `${name}null}`
  const bytes = bufferOf(value, 0, value.length)
  const text = textOf(bytes)
  return text === undefined ? `${name}"${bytes.toString('base64')}","encoding":"base64"}` : `${name}${jsonText(text)}}`
}

export interface InputHeader {
  readonly name: string
  readonly value: Buffer | null
}

/** A record as it was written by hand or by `consume --json`. */
export interface InputRecord {
  readonly key: Buffer | null
  readonly value: Buffer | null
  readonly headers: readonly InputHeader[]
  readonly partition: number | undefined
  readonly timestampMs: number | undefined
}

type Part = JsonPart<Buffer>
type Field = readonly [name: string, value: Part]
type Fields = ReadonlyMap<string, Part>

const recordFields = [
  'topic',
  'partition',
  'offset',
  'timestamp',
  'key',
  'keyEncoding',
  'value',
  'encoding',
  'headers',
  'headerEncodings',
]
const plainHint = 'To store each line as it is, leave out --format ndjson.'

/** The record may hold views of the line. Topic and offset are ignored. Throws INVALID_RECORD with the field's name. */
export function parseRecordJson(line: Buffer): InputRecord {
  if (!isUtf8(line)) throw notUtf8()
  const fields = recordFieldsOf(new JsonPart(line, 0, line.length))
  return {
    key: keyOf(fields),
    value: valueOf(fields),
    headers: headersOf(fields),
    partition: integer(fields, 'partition', 0, 2 ** 31 - 1),
    // Records may be older than 1970.
    timestampMs: integer(fields, 'timestamp', Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
  }
}

export function notUtf8(): StreamBusError {
  const remedy = 'Save the file as UTF-8, or name its encoding: --encoding windows-1252 is usual for Western languages.'
  return invalid('the text is not UTF-8', remedy)
}

function recordFieldsOf(line: Part): Fields {
  const fields = line.fields()
  if (fields === undefined) {
    line.check()
    throw invalid(`${line.shown} is not a JSON object`, plainHint)
  }
  const unknown = fields.find(([name]) => !recordFields.includes(name))
  if (unknown === undefined) return byName(fields)
  const remedy = `The fields are ${recordFields.join(', ')}. ${plainHint}`
  throw invalid(`"${visibleInLine(unknown[0].slice(0, 60))}" is not a field of a record`, remedy)
}

function byName(fields: readonly Field[]): Fields {
  const found = new Map<string, Part>()
  for (const [name, part] of fields) {
    if (found.has(name)) throw invalid(`"${visibleInLine(name.slice(0, 60))}" occurs twice`, 'Leave one of them out.')
    found.set(name, part)
  }
  return found
}

function keyOf(fields: Fields): Buffer | null {
  const key = fields.get('key')
  return key === undefined ? null : bytesOf(key, 'key', fields.get('keyEncoding'), 'keyEncoding is')
}

function valueOf(fields: Fields): Buffer | null {
  const value = fields.get('value')
  if (value === undefined) {
    throw invalid('value is missing', `Use a string, other JSON, or null for a tombstone. ${plainHint}`)
  }
  const encoding = fields.get('encoding')
  const name = encoding?.string
  if (encoding !== undefined && name !== 'text' && name !== 'json' && name !== 'base64') {
    throw invalid(`encoding is ${encoding.shown}; expected text, json or base64`)
  }
  const isJson = encoding === undefined ? !value.isNull && !value.isString : name === 'json'
  return isJson ? value.bytes : bytesOf(value, 'value', encoding, 'encoding is')
}

/** Accepts a list, as `consume` prints, or an object, as HTTP does. */
function headersOf(fields: Fields): InputHeader[] {
  const headers = fields.get('headers')
  if (headers === undefined || headers.isNull) return []
  const list = headers.elements()
  const named = headers.fields()
  const encodings = encodingsOf(fields.get('headerEncodings'), named ?? [])
  if (list !== undefined) return list.map(listedHeader)
  if (named === undefined) throw invalid(`headers is ${headers.shown}; expected a list or an object`)
  return named.map(([name, value]) => headerOf(name, value, encodings?.get(name)))
}

function encodingsOf(part: Part | undefined, headers: readonly Field[]): Fields | undefined {
  if (part === undefined) return undefined
  const names = new Set(headers.map(([name]) => name))
  const encodings = part.fields()
  if (encodings?.every(([name]) => names.has(name)) === true) return byName(encodings)
  throw invalid(`headerEncodings is ${part.shown}; expected an object with names from the object headers`)
}

function listedHeader(header: Part): InputHeader {
  const fields = byName(header.fields() ?? [])
  const name = fields.get('name')?.string
  const value = fields.get('value')
  if (name !== undefined && value !== undefined) return headerOf(name, value, fields.get('encoding'))
  throw invalid(`a header is ${header.shown}; expected {"name":"n","value":"v"}`)
}

function headerOf(name: string, value: Part, encoding: Part | undefined): InputHeader {
  const field = `header ${visibleInLine(wellFormed(name, 'the name of a header'))}`
  return { name, value: bytesOf(value, field, encoding, `${field} has the encoding`) }
}

/** The bytes that a string stands for. `encodingIs` begins the message about a wrong encoding. */
function bytesOf(part: Part, field: string, encoding: Part | undefined, encodingIs: string): Buffer | null {
  if (part.isNull) return null
  if (!part.isString) throw invalid(`${field} is ${part.shown}; expected a string or null`)
  const name = encoding === undefined ? 'text' : encoding.string
  if (name === 'text') return part.plainBytes ?? Buffer.from(wellFormed(part.string!, field))
  if (name !== 'base64') throw invalid(`${encodingIs} ${encoding!.shown}; expected text or base64`)
  const text = part.string!
  if (/^[A-Za-z0-9+/]*={0,2}$/.test(text) && text.length % 4 === 0) return Buffer.from(text, 'base64')
  throw invalid(`${field} is ${part.shown}, which is not base64`)
}

function wellFormed(text: string, field: string): string {
  if (!/\p{Surrogate}/u.test(text)) return text
  const remedy = 'Complete the character, or give the bytes in base64.'
  throw invalid(`${field} holds half of a surrogate pair, which has no UTF-8 form`, remedy)
}

function integer(fields: Fields, name: string, min: number, max: number): number | undefined {
  const part = fields.get(name)
  if (part === undefined || part.isNull) return undefined
  const value = exactInteger(part.text)
  if (value !== undefined && value >= min && value <= max) return value
  throw invalid(`${name} is ${part.shown}; expected an integer from ${min} to ${max}`)
}

function invalid(message: string, remedy = 'See docs/reference/cli-formats.md.'): StreamBusError {
  return new StreamBusError('INVALID_RECORD', message, { remedy })
}
