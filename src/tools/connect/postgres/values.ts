/**
 * Converts a value from PostgreSQL's text to Debezium's JSON. It goes from text to text, so no number loses a digit.
 * Runs on: main. Touches: nothing.
 */
import { parse as parseArray } from 'postgres-array'
import {
  dateJson,
  intervalJson,
  timeJson,
  timestampJson,
  unitUs,
  zonedTimeJson,
  zonedTimestampJson,
} from './time-values.js'

export interface ColumnType {
  readonly name: string
  /** The length, precision or scale, as PostgreSQL encodes it. -1: none. */
  readonly modifier: number
  readonly element?: ColumnType | undefined
  /** An enum's labels, oldest first, or the numbers of a composite's attributes. */
  readonly members?: readonly string[] | undefined
}

export type ToJson = (text: string) => string
type Conversion = (text: string, modifier: number, decimals: string) => string
type Nested = string | null | Nested[]

const unavailable = '__debezium_unavailable_value'
/** The modifier of a numeric with a scale of 2. */
const twoDecimals = 6
const asIs: ToJson = (text) => text
const asString: ToJson = (text) => JSON.stringify(text)
const asFloat: ToJson = (text) => (/\d$/.test(text) ? text : `"${text}"`)

const conversions = new Map(
  Object.entries<Conversion>({
    bool: (text) => String(text === 't'),
    int2: asIs,
    int4: asIs,
    int8: asIs,
    oid: asIs,
    float4: asFloat,
    float8: asFloat,
    numeric: decimalJson,
    money: (text, _, decimals) => decimalJson(text.replace(/[$,]/g, ''), twoDecimals, decimals),
    bytea: (text) => bytesJson(Buffer.from(text.slice(2), 'hex')),
    bit: bitsJson,
    varbit: bitsJson,
    date: dateJson,
    time: timeJson,
    timetz: zonedTimeJson,
    timestamp: timestampJson,
    timestamptz: zonedTimestampJson,
    interval: intervalJson,
    point: pointJson,
    hstore: hstoreJson,
  }),
)

/** `decimals` is the setting decimal.handling.mode. */
export function converterOf({ name, modifier, element }: ColumnType, decimals: string): ToJson {
  if (element !== undefined) {
    const convert = converterOf(element, decimals)
    const listJson = (item: Nested): string =>
      Array.isArray(item) ? `[${item.map(listJson).join()}]` : item === null ? 'null' : convert(item)
    return (text) => listJson(parseArray(text))
  }
  const conversion = conversions.get(name)
  return conversion === undefined ? asString : (text) => conversion(text, modifier, decimals)
}

/** Names what a reader must know to understand a value. Two types with the same form give a value the same JSON. */
export function formOf({ name, modifier, element }: ColumnType, decimals: string): string {
  if (element !== undefined) return `a list of ${formOf(element, decimals)}`
  if (/^(int[248]|oid)$/.test(name)) return 'integers'
  if (name === 'time' || name === 'timestamp') return `${name} in ${unitUs(modifier) === 1 ? 'micro' : 'milli'}seconds`
  if (name === 'timestamptz') return `timestamptz with ${modifier < 0 ? 6 : modifier} decimals`
  if (name === 'bit' || name === 'varbit') return modifier === 1 ? 'bool' : 'bits'
  if (name !== 'numeric' && name !== 'money') return conversions.has(name) ? name : 'text'
  if (decimals !== 'precise') return `decimals as ${decimals}`
  return name === 'numeric' && modifier < 0
    ? 'decimals with their scale'
    : `units of 1e${-scaleOf(name === 'money' ? twoDecimals : modifier)}`
}

/** The mark for a large value that an update left unchanged, and that PostgreSQL therefore didn't send. */
export function unavailableJson({ name, element }: ColumnType): string {
  if (element?.name === 'int4' || element?.name === 'int8') return `[${Buffer.from(unavailable).join()}]`
  if (element !== undefined) return `[${unavailableJson(element)}]`
  return name === 'bytea' ? bytesJson(Buffer.from(unavailable)) : asString(unavailable)
}

const unavailableForms = ['text', 'bytea', 'int4'].map((name) =>
  unavailableJson({ name: '', modifier: -1, element: { name, modifier: -1 } }).slice(1, -1),
)

/** Whether a row's JSON may have such a mark. */
export function hasUnavailable(json: string): boolean {
  return unavailableForms.some((form) => json.includes(form))
}

export function isUnavailable(value: string | undefined): boolean {
  return unavailableForms.some((form) => value === form || value === `[${form}]`)
}

/** The modifier is 4 more than a number whose lowest 11 bits are the scale, which may be negative. */
function scaleOf(modifier: number): number {
  return modifier < 0 ? 0 : ((modifier - 4) << 21) >> 21
}

function bytesJson(bytes: Buffer): string {
  return `"${bytes.toString('base64')}"`
}

function decimalJson(text: string, modifier: number, decimals: string): string {
  if (decimals === 'double') return asFloat(text)
  const special = /\d$/.test(text)
    ? undefined
    : text === 'NaN'
      ? 'NAN'
      : `${text[0] === '-' ? 'NEGATIVE' : 'POSITIVE'}_INFINITY`
  if (decimals === 'string') return `"${special ?? text}"`
  if (special !== undefined) return 'null'
  const [whole, digits = ''] = text.split('.')
  // Without a declared scale, equal numbers must still give equal keys.
  const fraction = modifier >= 0 ? digits : digits.replace(/(?<!0)0+$/, '')
  const scale = scaleOf(modifier)
  const unscaled = BigInt(scale < 0 ? text.slice(0, scale) : whole + fraction)
  // The shortest two's complement, as Java's BigInteger writes it.
  const sizeBytes = ((unscaled < 0n ? ~unscaled : unscaled).toString(2).length >> 3) + 1
  const value = bytesJson(bytesOf(BigInt.asUintN(8 * sizeBytes, unscaled), sizeBytes))
  return modifier >= 0 ? value : `{"scale":${fraction.length},"value":${value}}`
}

function bytesOf(number: bigint, sizeBytes: number): Buffer {
  return Buffer.from(number.toString(16).padStart(2 * sizeBytes, '0'), 'hex')
}

function bitsJson(text: string, length: number): string {
  if (length === 1) return String(text === '1')
  return bytesJson(bytesOf(BigInt(`0b0${text}`), Math.ceil(text.replace(/^0+/, '').length / 8)).reverse())
}

function pointJson(text: string): string {
  const [x = '', y = ''] = text.slice(1, -1).split(',')
  // Well-known binary: little-endian, a point, and its coordinates.
  const wkb = Buffer.alloc(21).fill(1, 0, 2)
  wkb.writeDoubleLE(Number(x), 5)
  wkb.writeDoubleLE(Number(y), 13)
  return `{"x":${asFloat(x)},"y":${asFloat(y)},"wkb":${bytesJson(wkb)},"srid":null}`
}

function hstoreJson(text: string): string {
  const itemJson = (item: string | undefined): string => JSON.stringify(item?.replace(/\\(.)/gs, '$1') ?? null)
  const pairs = text.matchAll(/"([^"\\]*(?:\\.[^"\\]*)*)"=>(?:NULL|"([^"\\]*(?:\\.[^"\\]*)*)")/gs)
  return asString(`{${Array.from(pairs, ([, key, value]) => `${itemJson(key)}:${itemJson(value)}`).join()}}`)
}
