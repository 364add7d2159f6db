/**
 * Decodes a request with the protobuf library, after checking that this will take little time and memory.
 * Runs on: main. Touches: nothing.
 */
import { type DescField, type DescMessage, fromBinary, type MessageShape, ScalarType } from '@bufbuild/protobuf'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { malformed, ProtobufReader, tooMany, WireType, wrongType } from './protobuf.js'

export function decode<Schema extends DescMessage>(schema: Schema, bytes: Uint8Array): MessageShape<Schema> {
  check(new ProtobufReader(bytes, fixedLimits.grpcFields), bytes.length, schema.fields)
  try {
    return fromBinary(schema, bytes, { readUnknownFields: false })
  } catch (error) {
    throw malformed(error instanceof Error ? error.message : String(error))
  }
}

/** No request contains itself, so the depth is bounded. The library ignores wire types, so they are checked here. */
function check(reader: ProtobufReader, end: number, fields: readonly DescField[]): void {
  while (reader.at < end) {
    const tag = reader.tag(end)
    const field = fields.find(({ number }) => number === tag >>> 3)
    if (field === undefined || ((tag & 7) === WireType.varint && isNumber(field))) reader.skip(tag, end)
    else if ((tag & 7) !== WireType.bytes || (isNumber(field) && field.fieldKind !== 'list')) throw wrongType(tag)
    else checkContent(reader, reader.fieldEnd(end), field)
  }
}

function checkContent(reader: ProtobufReader, end: number, field: DescField): void {
  const sizeBytes = end - reader.at
  if (field.scalar === ScalarType.STRING && sizeBytes > fixedLimits.grpcTextBytes) {
    throw tooMany(`bytes in ${field.name}`, fixedLimits.grpcTextBytes)
  }
  if (field.fieldKind === 'map')
    checkEntry(reader, end, field.scalar === ScalarType.STRING ? WireType.bytes : WireType.varint)
  else if (field.message !== undefined) check(reader, end, field.message.fields)
  else if (isNumber(field)) for (; reader.at < end; reader.count(1)) reader.varint(end)
  reader.at = end
}

/** The API's maps have either strings or numbers, for both key and value. */
function checkEntry(reader: ProtobufReader, end: number, type: number): void {
  while (reader.at < end) {
    const tag = reader.tag(end)
    if (tag >>> 3 > 2 || (tag & 7) !== type) throw wrongType(tag)
    reader.skip(tag, end)
  }
}

function isNumber({ fieldKind, message, scalar }: DescField): boolean {
  return fieldKind !== 'map' && message === undefined && scalar !== ScalarType.STRING && scalar !== ScalarType.BYTES
}
