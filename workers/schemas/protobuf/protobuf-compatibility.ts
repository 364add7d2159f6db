/**
 * Decides whether one Protobuf file can read the messages of another.
 * Runs on: the schemas worker. Touches: nothing. Source: "Updating A Message Type" in the Protobuf language guide.
 */
import { type DescField, type DescFile, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { nestedTypes } from '@bufbuild/protobuf/reflect'
import { FeatureSet_FieldPresence as Presence } from '@bufbuild/protobuf/wkt'

/** The types of one group have the same encoding. */
const groups = [/^(u?int(32|64)|bool|enum)$/, /^sint(32|64)$/, /^s?fixed32$/, /^s?fixed64$/, /^(string|bytes)$/]

export function* protobufProblems(readerFile: DescFile, writerFile: DescFile): Generator<string> {
  const readers = new Map(messagesOf(readerFile).map((one) => [one.typeName, one]))
  const pairs = new Map(messagesOf(writerFile).map((one) => [one, readers.get(one.typeName)]))
  for (const [writer, reader] of pairs) {
    if (reader === undefined) {
      yield `${writer.typeName}: the reader lacks this message`
      continue
    }
    const [read, written] = [byNumber(reader), byNumber(writer)]
    for (const [number, field] of new Map([...written, ...read])) {
      const [target, source] = [read.get(number), written.get(number)]
      const problem = presenceProblem(target, source, reader) ?? (target && source && typeProblem(target, source))
      if (problem !== undefined) yield `${writer.typeName}.${field.name} = ${number}: ${problem}`
      // An imported message may have changed with its reference.
      else if (source?.message && target?.message) pairs.set(source.message, target.message)
    }
    for (const { name, fields } of reader.oneofs) {
      const homes = fields.flatMap(({ number }) => written.get(number)?.oneof ?? written.get(number) ?? [])
      if (new Set(homes).size > 1)
        yield `${writer.typeName}.${name}: the writer may set several fields of this oneof, and the reader keeps one`
    }
  }
}

export function isRequired(field: DescField | undefined): boolean {
  return field?.presence === Presence.LEGACY_REQUIRED
}

function presenceProblem(
  reader: DescField | undefined,
  writer: DescField | undefined,
  of: DescMessage,
): string | undefined {
  if (isRequired(reader) && !isRequired(writer)) return 'the reader requires it, and the writer may leave it out'
  if (reader !== undefined || writer?.oneof === undefined) return undefined
  const { name, fields } = writer.oneof
  // A reader that knows nothing of the oneof can't misread it.
  const isKnown =
    of.oneofs.some((one) => one.name === name) ||
    of.fields.some((one) => fields.some(({ number }) => number === one.number))
  return isKnown ? `the reader lacks it, and would take the oneof ${name} for unset` : undefined
}

function typeProblem(reader: DescField, writer: DescField): string | undefined {
  const [read, written] = [typesOf(reader), typesOf(writer)]
  const fits = (one: string, index: number): boolean =>
    one === written[index] || groups.some((group) => group.test(one) && group.test(written[index]!))
  if (read.length !== written.length || !read.every(fits))
    return `${written.join(' to ')} can't be read as ${read.join(' to ')}`
  const isPacked = writer.fieldKind === 'list' && writer.packed
  return isPacked && reader.fieldKind !== 'list' ? "a packed list can't be read as one value" : undefined
}

/** A map has the type of its keys first. */
function typesOf(field: DescField): string[] {
  const nameOf = (type: ScalarType): string => ScalarType[type].toLowerCase()
  const kind = 'delimitedEncoding' in field && field.delimitedEncoding ? 'group' : 'message'
  const type = field.message ? `${kind} ${field.message.typeName}` : field.enum ? 'enum' : nameOf(field.scalar)
  return field.fieldKind === 'map' ? [nameOf(field.mapKey), type] : [type]
}

function messagesOf(file: DescFile): DescMessage[] {
  return [...nestedTypes(file)].filter((one) => one.kind === 'message')
}

function byNumber({ fields }: DescMessage): Map<number, DescField> {
  return new Map(fields.map((field) => [field.number, field]))
}
