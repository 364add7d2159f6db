/**
 * Checks Protobuf values, and turns them into JSON with the schema's own field names.
 * Runs on: the schemas worker. Touches: the bytes it is given.
 */
import { type DescField, type DescFile, type DescMessage, fromBinary, ScalarType, toJson } from '@bufbuild/protobuf'
import { isReflectList, isReflectMap, isReflectMessage, reflect, type ReflectMessage } from '@bufbuild/protobuf/reflect'
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire'
import { FeatureSet_FieldPresence as Presence, isWrapperDesc } from '@bufbuild/protobuf/wkt'
import { isUtf8 } from '#core/base/bytes/utf8.js'
import { messageIndexesAt } from '#core/wire/schemas/framing.js'
import { SchemaProblem } from '#core/wire/schemas/schema-problem.js'
import type { ValuePlace, ValueReader } from '../format.js'
import { decimalOf, jsonOf, shortFloat } from '../json-values.js'
import { isRequired } from './protobuf-compatibility.js'

/** As in Protobuf's own libraries. */
const maxDepth = 100
/** An empty message takes two bytes, but memory for all its fields once it is decoded. */
const maxDecodedFields = 1_000_000

interface Layout {
  readonly fields: ReadonlyMap<number, DescField>
  readonly required: readonly DescField[]
}

export class ProtobufReader implements ValueReader {
  private readonly file: DescFile
  private readonly layouts = new Map<DescMessage, Layout>()
  private fieldCount = 0

  constructor(file: DescFile) {
    this.file = file
  }

  check(bytes: Uint8Array, { start, end, headerStart, headerEnd }: ValuePlace): [DescMessage, Uint8Array] {
    const found =
      headerStart < 0 ? messageIndexesAt(bytes, start, end) : messageIndexesAt(bytes, headerStart, headerEnd)
    const [type, data] = [this.messageAt(found.indexes), bytes.subarray(headerStart < 0 ? found.end : start, end)]
    this.fieldCount = 0
    this.walk(type, new BinaryReader(data), 0)
    return [type, data]
  }

  json(bytes: Uint8Array, place: ValuePlace): string {
    const [type, data] = this.check(bytes, place)
    if (this.fieldCount > maxDecodedFields) throw new SchemaProblem('it has too many fields')
    return jsonOf(plainMessage(reflect(type, fromBinary(type, data, { readUnknownFields: false }))))
  }

  /** Python's serializer counts the entries of maps among nested messages, and JavaScript's doesn't. */
  private messageAt(indexes: readonly number[]): DescMessage {
    let type = this.file.messages[indexes[0]!]
    for (const index of indexes.slice(1)) {
      const counted = type?.proto.nestedType[index]
      type = type?.nestedMessages.find(({ proto }) => proto === counted) ?? type?.nestedMessages[index]
    }
    if (type === undefined) throw new SchemaProblem(`the schema has no message with the indexes ${indexes.join(', ')}`)
    return type
  }

  /** The library's decoder trusts wire types, and doesn't name the field that failed. Unknown fields may pass. */
  private walk(type: DescMessage, reader: BinaryReader, depth: number, group = 0): void {
    if (depth > maxDepth) throw new SchemaProblem(`it is nested more than ${maxDepth} levels deep`)
    const { fields, required } = this.layoutOf(type)
    const missing = required.length === 0 ? undefined : new Set(required)
    this.fieldCount += fields.size + 1
    while (reader.pos < reader.len || group > 0) {
      const [number, wireType] = reader.tag()
      if (wireType === WireType.EndGroup && number === group) break
      const field = fields.get(number)
      try {
        if (field === undefined) reader.skip(wireType, number)
        else this.walkField(field, wireType, reader, depth)
      } catch (error) {
        const problem = error instanceof SchemaProblem ? error : new SchemaProblem('it is cut short or malformed')
        throw SchemaProblem.within(problem, field?.name ?? `field ${number}`)
      }
      if (field !== undefined) missing?.delete(field)
    }
    const [absent] = missing ?? []
    if (absent !== undefined) throw new SchemaProblem(`the required field ${absent.name} is missing`)
  }

  private walkField(field: DescField, wireType: WireType, reader: BinaryReader, depth: number): void {
    const own = wireTypeOf(field)
    if (field.fieldKind === 'map') {
      requireWireType(wireType, WireType.LengthDelimited)
      for (const entry = new BinaryReader(reader.bytes()); entry.pos < entry.len;) {
        const [number, inner] = entry.tag()
        if (number === 1) requireWireType(inner, scalarWireTypes.get(field.mapKey)!)
        if (number === 2) this.walkValue(field, inner, entry, depth)
        else entry.skip(inner, number)
      }
    } else if (
      field.fieldKind === 'list' &&
      !field.message &&
      wireType === WireType.LengthDelimited &&
      own !== wireType
    ) {
      for (const packed = new BinaryReader(reader.bytes()); packed.pos < packed.len;)
        this.walkValue(field, own, packed, depth)
    } else this.walkValue(field, wireType, reader, depth)
  }

  private walkValue(field: DescField, wireType: WireType, reader: BinaryReader, depth: number): void {
    requireWireType(wireType, wireTypeOf(field))
    if (wireType === WireType.Varint) return void reader.bool()
    if (wireType === WireType.StartGroup) return this.walk(field.message!, reader, depth + 1, field.number)
    if (field.message !== undefined) return this.walk(field.message, new BinaryReader(reader.bytes()), depth + 1)
    if (field.scalar !== ScalarType.STRING || !field.utf8Validation) return void reader.skip(wireType)
    const text = reader.bytes()
    if (!isUtf8(text, 0, text.length)) throw new SchemaProblem("the string isn't UTF-8")
  }

  private layoutOf(type: DescMessage): Layout {
    if (!this.layouts.has(type))
      this.layouts.set(type, {
        fields: new Map(type.fields.map((one) => [one.number, one])),
        required: type.fields.filter(isRequired),
      })
    return this.layouts.get(type)!
  }
}

const scalarWireTypes = new Map(
  Object.entries(ScalarType).map(([name, type]) => {
    if (/STRING|BYTES/.test(name)) return [type, WireType.LengthDelimited]
    return [
      type,
      /DOUBLE|FIXED64/.test(name) ? WireType.Bit64 : /FLOAT|FIXED32/.test(name) ? WireType.Bit32 : WireType.Varint,
    ]
  }),
)

function wireTypeOf(field: DescField): WireType {
  if (field.message === undefined) return scalarWireTypes.get(field.scalar ?? ScalarType.INT32)!
  return field.delimitedEncoding ? WireType.StartGroup : WireType.LengthDelimited
}

function requireWireType(found: WireType, expected: WireType): void {
  if (found !== expected) throw new SchemaProblem(`its wire type is ${WireType[found]}; expected ${WireType[expected]}`)
}

/** Protobuf's own JSON has all 64-bit numbers as strings, which filters could not compare. */
function plainMessage(message: ReflectMessage): unknown {
  const { desc, fields } = message
  if (/^google\.protobuf\.(Timestamp|Duration|Struct|Value|ListValue)$/.test(desc.typeName))
    return toJson(desc, message.message)
  const shown = fields.filter((field) => field.presence === Presence.IMPLICIT || message.isSet(field))
  const plain = Object.fromEntries(shown.map((field) => [field.name, plainValue(field, message.get(field))]))
  const { value, scale } = plain
  if (desc.typeName === 'confluent.type.Decimal' && value instanceof Uint8Array) return decimalOf(value, Number(scale))
  return isWrapperDesc(desc) ? value : plain
}

function plainValue(field: DescField, value: unknown): unknown {
  if (typeof value === 'number')
    return field.scalar === ScalarType.FLOAT ? shortFloat(value) : (field.enum?.value[value]?.name ?? value)
  if (isReflectMessage(value)) return plainMessage(value)
  if (isReflectList(value)) return Array.from(value, (item) => plainValue(field, item))
  if (isReflectMap(value)) return Object.fromEntries(Array.from(value, ([key, item]) => [key, plainValue(field, item)]))
  return value
}
