/**
 * Converts a value from PostgreSQL's text to JSON. It goes from text to text, so no number loses a digit.
 * Runs on: main. Touches: nothing.
 */
import { parse as parseArray } from 'postgres-array'
import type { Settings } from '../settings.js'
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

export interface Encoding {
  /** False for Debezium's defaults, some of which lose a part of the value. */
  readonly isExact: boolean
  /** See the setting decimal.handling.mode. */
  readonly decimals: string
  /** The decimals of the database's currency. */
  readonly moneyScale: number
}

export type ToJson = (text: string) => string
type Conversion = (text: string, modifier: number, encoding: Encoding) => string
type Nested = string | null | Nested[]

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
    money: moneyJson,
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

export function encodingOf(settings: Settings, { moneyScale }: Pick<Encoding, 'moneyScale'>): Encoding {
  const isExact = settings['value.encoding'] !== 'debezium'
  const decimals = settings['decimal.handling.mode'] || (isExact ? 'string' : 'precise')
  return { isExact, decimals, moneyScale: isExact ? moneyScale : 2 }
}

/** Undefined for PostgreSQL's text. Debezium turns months into days, and drops zones and leading zeros. */
function conversionOf({ name, modifier }: ColumnType, { isExact }: Encoding): Conversion | undefined {
  const isLossy = name === 'interval' || name === 'timetz' || name === 'varbit' || (name === 'bit' && modifier !== 1)
  return isExact && isLossy ? undefined : conversions.get(name)
}

export function converterOf(type: ColumnType, encoding: Encoding): ToJson {
  const { modifier, element } = type
  if (element !== undefined) {
    const convert = converterOf(element, encoding)
    const listJson = (item: Nested): string =>
      Array.isArray(item) ? `[${item.map(listJson).join()}]` : item === null ? 'null' : convert(item)
    // The text begins with the bounds if the first index isn't 1, which a list can't express.
    return (text) => (text[0] === '[' && encoding.isExact ? asString(text) : listJson(parseArray(text)))
  }
  const conversion = conversionOf(type, encoding)
  return conversion === undefined ? asString : (text) => conversion(text, modifier, encoding)
}

/** Names what a reader must know to understand a value. Two types with the same form give a value the same JSON. */
export function formOf(type: ColumnType, encoding: Encoding): string {
  const [{ name, modifier, element }, { decimals, moneyScale }] = [type, encoding]
  if (element !== undefined) return `a list of ${formOf(element, encoding)}`
  if (conversionOf(type, encoding) === undefined) return 'text'
  if (/^(int[248]|oid)$/.test(name)) return 'integers'
  if (name === 'time' || name === 'timestamp') return `${name} in ${unitUs(modifier) === 1 ? 'micro' : 'milli'}seconds`
  if (name === 'timestamptz') return `timestamptz with ${modifier < 0 ? 6 : modifier} decimals`
  if (name === 'bit' || name === 'varbit') return modifier === 1 ? 'bool' : 'bits'
  if (name !== 'numeric' && name !== 'money') return name
  if (decimals !== 'precise')
    return `decimals as ${decimals}${name === 'money' && moneyScale !== 2 ? ' in its unit' : ''}`
  return name === 'numeric' && modifier < 0
    ? 'decimals with their scale'
    : `units of 1e${-(name === 'money' ? moneyScale : scaleOf(modifier))}`
}

/** The modifier is 4 more than a number whose lowest 11 bits are the scale, which may be negative. */
function scaleOf(modifier: number): number {
  return modifier < 0 ? 0 : ((modifier - 4) << 21) >> 21
}

function bytesJson(bytes: Buffer): string {
  return `"${bytes.toString('base64')}"`
}

/** The session prints any currency as dollars and cents. */
function moneyJson(text: string, _: number, encoding: Encoding): string {
  const { moneyScale } = encoding
  const digits = String(BigInt(text.replace(/\D/g, ''))).padStart(moneyScale + 1, '0')
  const number = moneyScale === 0 ? digits : `${digits.slice(0, -moneyScale)}.${digits.slice(-moneyScale)}`
  return decimalJson(text[0] === '-' ? `-${number}` : number, moneyScale + 4, encoding)
}

function decimalJson(text: string, modifier: number, { decimals }: Encoding): string {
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
