/**
 * Seeded values that codecs tend to change: JSON texts, plain data, Avro schemas with their bytes, Protobuf messages.
 * Runs on: the test process. Touches: nothing.
 */
import { create, createFileRegistry, fromBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { protobufFormat } from '#workers/schemas/protobuf/protobuf-format.js'
import type { Random } from '../../bench/support/random.js'
import { bundleOf } from './schema-fixture.js'

const texts = ['', 'A', 'B', 'süß 😀', '\uFEFFa', '\0', '"1e400\\', '12345678901234567890', '$flow', '$type', 'toJSON']
const keys = [...texts, '__proto__', 'constructor', 'a', '7', '$value']
const doubles = [0, -0, 1, 5, 0.1, 0.5, 2 ** 53, 1e21, 5e-324, Number.MAX_VALUE, Number.NaN, Infinity, -Infinity]
const longs = [0n, 1n, 5n, -1n, 2n ** 31n, 2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n)]

function some<Item>(random: Random, make: (index: number) => Item, most = 3): Item[] {
  return Array.from({ length: random.below(most + 1) }, (_, index) => make(index))
}

export function jsonNumber(random: Random): string {
  const digits = (count: number) => Array.from({ length: count }, () => random.below(10)).join('')
  const whole = `${random.pick(['', '-'])}${random.between(1, 9)}${digits(random.pick([0, 2, 8, 14, 15, 16, 18, 30]))}`
  return random.pick([
    whole,
    `${whole.slice(0, -3) || 1}000`.replace(/^-0+$/, '-1'),
    `${whole}.${digits(random.between(1, 20))}`,
    `${whole}e${random.pick([-400, -323, -5, 5, 300, 400])}`,
    (random.word() / 977).toPrecision(17),
    random.pick(['-0', '9007199254740992', '9007199254740993', '1152921504606846976', `1${'0'.repeat(1200)}1`]),
  ])
}

export function jsonText(random: Random, depth = 3): string {
  const inner = () => jsonText(random, depth - 1)
  const kind = random.below(depth === 0 ? 3 : 6)
  if (kind === 0) return JSON.stringify(random.pick([...texts, '\ud800', true, null]))
  if (kind < 3) return jsonNumber(random)
  if (kind === 3) return `[${some(random, inner).join(', ')}]`
  const names = new Set(some(random, () => random.pick(keys)))
  return `{${Array.from(names, (name) => `${JSON.stringify(name)}:${inner()}`).join()}}`
}

/** Equal for texts that mean the same. Each number becomes an exact string. */
export function meaningOf(text: string): unknown {
  const exact = text.replace(
    /"(?:\\.|[^"\\])*"|(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?/gi,
    (token, sign, whole, part, power) => {
      if (whole === undefined) return token
      let [units, exponent] = [BigInt(whole + (part ?? '')), Number(power ?? 0) - (part?.length ?? 0)]
      for (; units !== 0n && units % 10n === 0n; units /= 10n) exponent++
      return `"number ${sign}${units}e${units === 0n ? 0 : exponent}"`
    },
  )
  return JSON.parse(exact)
}

/** Anything that a flow may store. */
export function plainData(random: Random, depth = 3): unknown {
  const inner = () => plainData(random, depth - 1)
  const makers = [
    () => random.pick(doubles),
    () => random.pick([...texts, '\ud800', null, false]),
    () => random.pick(longs),
    () => new Date(random.word()),
    () => random.bytes(random.below(4)),
    () => some(random, () => (random.chance(0.1) ? undefined : inner())),
    () => Object.fromEntries(some(random, () => [random.pick(keys), inner()])),
    () => new Set(some(random, inner)),
    () => new Map(some(random, () => [inner(), inner()])),
  ]
  return makers[random.below(depth === 0 ? 5 : makers.length)]()
}

/** Makes schemas whose branches look alike, and writes their bytes without our writer. */
export class AvroSamples {
  private readonly random: Random
  /** Leaves out what the libraries for Python and JavaScript change themselves: large longs, and most unions. */
  private readonly isPortable: boolean
  private nameCount = 0

  constructor(random: Random, reach: 'all' | 'portable') {
    this.random = random
    this.isPortable = reach === 'portable'
  }

  schema(depth = 3): any {
    const { random } = this
    if (depth === 0 || random.chance(0.5)) return this.single(depth)
    if (this.isPortable) return ['null', this.single(depth, 1)]
    const branches = [this.single(depth), ...some(random, () => this.single(depth), 4)]
    return [...new Map(branches.map((one) => [one.name ?? one.type ?? one, one])).values()]
  }

  private single(depth: number, first = 0): any {
    const { random } = this
    const name = `n.T${this.nameCount++}`
    const field = (index: number) =>
      random.chance(0.3)
        ? { name: `f${index}`, type: 'long', default: 0 }
        : { name: `f${index}`, type: random.chance(0.5) ? 'long' : this.schema(depth - 1) }
    const simple = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'].slice(first)
    const kind = random.below(depth === 0 ? 5 : 11)
    if (kind < 3) return random.pick(simple)
    if (kind === 3) return { type: 'enum', name, symbols: ['A', random.pick(['B', 'C'])] }
    if (kind === 4) return { type: 'fixed', name, size: random.between(1, 2) }
    if (kind === 5) return { type: 'array', items: this.schema(depth - 1) }
    if (kind === 6) return { type: 'map', values: this.schema(depth - 1) }
    return { type: 'record', name, fields: some(random, field, 2) }
  }

  bytes(schema: any): number[] {
    const { random, isPortable } = this
    const sized = (bytes: Uint8Array) => [...zigzag(bytes.length), ...bytes]
    const block = (items: number[][]) => (items.length === 0 ? [0] : [...zigzag(items.length), ...items.flat(), 0])
    if (Array.isArray(schema)) {
      const index = random.below(schema.length)
      return [...zigzag(index), ...this.bytes(schema[index])]
    }
    const mapKeys = isPortable ? ['a', 'süß'] : ['f0', 'f1', '__proto__', '$type', '$value', '$flow']
    const writers = {
      null: () => [],
      boolean: () => [random.below(2)],
      int: () => zigzag(random.pick([0, 5, -(2 ** 31)])),
      long: () => zigzag(random.pick(isPortable ? longs.slice(0, 5) : longs)),
      float: () => [...new Uint8Array(Float32Array.of(random.pick(doubles)).buffer)],
      double: () => [...new Uint8Array(Float64Array.of(random.pick(doubles)).buffer)],
      bytes: () => sized(random.bytes(random.below(3))),
      string: () => sized(Buffer.from(random.pick([...texts, 'null', 'map', 'n.T1']))),
      enum: () => zigzag(random.below(2)),
      fixed: () => [...random.bytes(schema.size)],
      array: () => block(some(random, () => this.bytes(schema.items))),
      map: () =>
        block(
          mapKeys
            .filter(() => random.chance(0.3))
            .map((key) => [...sized(Buffer.from(key)), ...this.bytes(schema.values)]),
        ),
      record: () => schema.fields.flatMap(({ type }) => this.bytes(type)),
    }
    return writers[schema.type ?? schema]()
  }
}

function zigzag(value: number | bigint): number[] {
  const bytes: number[] = []
  let rest = value < 0 ? -2n * BigInt(value) - 1n : 2n * BigInt(value)
  for (; rest >= 128n; rest /= 128n) bytes.push(Number(rest % 128n) + 128)
  return [...bytes, Number(rest)]
}

const allProto = `syntax = "proto3"; package sample;
  message Other {}
  message All {
    int64 big_id = 1; uint64 unsigned = 2; sint32 small = 3; double ratio = 4; float single = 5; string text = 6;
    bytes data = 7; optional bool flag = 8; Kind kind = 9; repeated sfixed64 list = 10; map<string, string> labels = 11;
    oneof what { Part paid = 12; Part refunded = 13; }
    message Part { int64 order = 1; }
    enum Kind { NONE = 0; SOME = 1; }
  }`

export const protobufDescriptor = protobufFormat.parse(bundleOf('PROTOBUF', allProto)).descriptor!
export const protobufType: any = createFileRegistry(
  fromBinary(FileDescriptorProtoSchema, Buffer.from(protobufDescriptor, 'base64')),
  () => undefined,
).getMessage('sample.All')

export function protobufMessage(random: Random, strings = texts): any {
  return create(protobufType, {
    bigId: random.pick(longs),
    unsigned: BigInt.asUintN(64, random.pick(longs)),
    small: random.pick([0, -1, 2 ** 31 - 1]),
    ratio: random.pick(doubles),
    single: Math.fround(random.pick(doubles)),
    text: random.pick(strings),
    data: random.bytes(random.below(4)),
    flag: random.pick([true, false, undefined]),
    kind: random.pick([0, 1, 7]),
    list: some(random, () => random.pick(longs)),
    labels: Object.fromEntries(some(random, () => [random.pick(strings), random.pick(strings)])),
    what: { case: random.pick(['paid', 'refunded']), value: { order: random.pick(longs) } },
  })
}
