/**
 * Turns the text of a .proto file into a descriptor whose type names are still as they were written.
 * Runs on: the schemas worker. Touches: nothing.
 *
 * Only protobufjs's `parse` is used. Its encoders and decoders are generated code, and its own descriptors are wrong.
 */
import { fromJson, type JsonObject, type JsonValue } from '@bufbuild/protobuf'
import {
  file_google_protobuf_descriptor,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
} from '@bufbuild/protobuf/wkt'
import protobuf from 'protobufjs'
import { isObject } from '#core/wire/schemas/schema-json.js'
import { SchemaProblem } from '#core/wire/schemas/schema-problem.js'
import { bytesOfLiteral, literalOfBytes, type Outline, outlineOf, refuseLabelsInOneofs } from './outline.js'

const scalar = /^(double|float|bool|string|bytes|([us]?int|s?fixed)(32|64))$/

/** Older files have options that Protobuf has since removed, such as `php_generic_services`. They count as custom. */
const knownOptions = new Set(
  file_google_protobuf_descriptor.messages
    .filter(({ name }) => name.endsWith('Options'))
    .flatMap(({ fields }) => fields.flatMap(({ name, jsonName }) => [name, jsonName]))
    .concat('default', 'json_name'),
)

/** Custom options are not in the descriptor, so they come as a text that identifies them. */
export function parseProto(text: string): { readonly file: FileDescriptorProto; readonly customOptions: string } {
  refuseLabelsInOneofs(text)
  const parsed = protobuf.parse(text, new protobuf.Root(), { keepCase: true })
  const builder = new DescriptorBuilder(outlineOf(text))
  const file = fromJson(FileDescriptorProtoSchema, builder.file(parsed))
  return { file, customOptions: builder.customOptions.join() }
}

export function jsonNameOf(name: string): string {
  return name.replace(/_+(.?)/g, (_all, letter: string) => letter.toUpperCase())
}

/** Builds the descriptor's JSON, in which null leaves a field unset. */
class DescriptorBuilder {
  readonly customOptions: string[] = []
  private readonly outline: Outline

  constructor(outline: Outline) {
    this.outline = outline
  }

  file({ root, package: name }: protobuf.IParserResult): JsonObject {
    const { syntax, imports, order } = this.outline
    if (!/^(proto[23]|20\d\d)$/.test(syntax))
      throw new SchemaProblem(`the syntax is "${syntax}"; expected proto2 or proto3`)
    if ([...order.keys()].some((one) => one.endsWith('.__proto__')))
      throw new SchemaProblem('the name __proto__ is reserved')
    const top = name === undefined ? root : root.define(name)
    const indexesOf = (modifier: string): number[] =>
      imports.flatMap((one, index) => (one.modifier === modifier ? index : []))
    const isEdition = !syntax.startsWith('proto')
    return {
      package: name ?? null,
      syntax: isEdition ? 'editions' : syntax === 'proto3' ? syntax : null,
      edition: isEdition ? `EDITION_${syntax}` : null,
      dependency: imports.map((one) => one.name),
      publicDependency: indexesOf('public'),
      weakDependency: indexesOf('weak'),
      options: this.options(
        '',
        [...new Set([root, top])].flatMap((one) => one.parsedOptions ?? []),
      ),
      messageType: top.nestedArray.flatMap((one) =>
        one instanceof protobuf.Type ? this.message(one, `.${one.name}`) : [],
      ),
      service: top.nestedArray.flatMap((one) => (one instanceof protobuf.Service ? this.service(one) : [])),
      ...this.members(top, ''),
    }
  }

  private members({ nestedArray }: protobuf.NamespaceBase, scope: string): JsonObject {
    // An optional extension of proto3 is wrapped in a oneof.
    const all = new Set(nestedArray.flatMap((one) => (one instanceof protobuf.OneOf ? one.fieldsArray : one)))
    return {
      enumType: nestedArray.flatMap((one) => (one instanceof protobuf.Enum ? this.enum(one) : [])),
      extension: [...all].flatMap((one) => (one instanceof protobuf.Field ? this.field(one, scope, []) : [])),
    }
  }

  private message(type: protobuf.Type, scope: string): JsonObject {
    const isSynthetic = ({ fieldsArray }: protobuf.OneOf): number => Number(fieldsArray.some(isOptional3))
    const oneofs = type.oneofsArray.toSorted((a, b) => isSynthetic(a) - isSynthetic(b))
    const fields = type.fieldsArray.filter(({ declaringField }) => declaringField === null)
    const placeOf = ({ name }: protobuf.ReflectionObject): number => this.outline.order.get(`${scope}.${name}`) ?? 0
    const nestedType = [...type.nestedArray, ...fields]
      .sort((a, b) => placeOf(a) - placeOf(b))
      .flatMap((one) => {
        if (one instanceof protobuf.MapField) return entryOf(one)
        return one instanceof protobuf.Type ? this.message(one, `${scope}.${one.name}`) : []
      })
    return {
      ...this.common(type),
      ...this.members(type, scope),
      ...reservedOf(type.reserved, 1),
      nestedType,
      field: fields.map((field) => this.field(field, scope, oneofs)),
      oneofDecl: oneofs.map((oneof) => this.common(oneof)),
      extensionRange: reservedOf(type.extensions, 1).reservedRange,
    }
  }

  private field(field: protobuf.Field, scope: string, oneofs: readonly protobuf.OneOf[]): JsonObject {
    const { name, type, options = {}, parent, partOf } = field
    const isGroup = Object(parent?.get(type)).group === true && name.toLowerCase() === type.toLowerCase()
    const written = this.outline.defaults.get(`${scope}.${name}`)
    return {
      ...this.common(field),
      ...typeOf(field.map ? entryNameOf(name) : type),
      ...(isGroup && { type: 'TYPE_GROUP', name: name.toLowerCase() }),
      number: field.id,
      label: `LABEL_${field.map ? 'REPEATED' : String(Object(field).rule ?? 'optional').toUpperCase()}`,
      extendee: field.extend ?? null,
      jsonName: options['json_name'] ?? null,
      defaultValue: written === undefined ? null : defaultOf(type, written),
      oneofIndex: partOf !== null && oneofs.includes(partOf) ? oneofs.indexOf(partOf) : null,
      proto3Optional: isOptional3(field) || null,
    }
  }

  private enum(type: protobuf.Enum): JsonObject {
    const value = Object.entries(type.values).map(([name, number]) => {
      return { name, number, options: this.options(name, [type.valuesOptions?.[name] ?? {}]) }
    })
    return { ...this.common(type), ...reservedOf(type.reserved, 0), value }
  }

  private service(service: protobuf.Service): JsonObject {
    const method = service.methodsArray.map((one) => ({
      ...this.common(one),
      inputType: one.requestType,
      outputType: one.responseType,
      clientStreaming: one.requestStream ?? null,
      serverStreaming: one.responseStream ?? null,
    }))
    return { ...this.common(service), method }
  }

  private common({ name, fullName, parsedOptions }: protobuf.ReflectionObject): JsonObject {
    return { name, options: this.options(fullName, parsedOptions ?? []) }
  }

  private options(owner: string, lists: readonly JsonObject[]): JsonValue {
    const options = new Map<string, JsonValue>()
    for (const [name, value] of lists.flatMap((list) => Object.entries(list))) {
      const isCustom = [name, ...(isObject(value) ? Object.keys(value) : [])].some((one) => one.includes('('))
      if (isCustom || !knownOptions.has(name)) this.customOptions.push(JSON.stringify([owner, name, value]))
      else if (name === 'targets') options.set(name, [options.get(name) ?? [], value].flat())
      else if (name !== 'default' && name !== 'json_name') options.set(name, value)
    }
    return options.size === 0 ? null : Object.fromEntries(options)
  }
}

function isOptional3({ options }: protobuf.Field): boolean {
  return options?.['proto3_optional'] === true
}

function typeOf(name: string): JsonObject {
  return scalar.test(name) ? { type: `TYPE_${name.toUpperCase()}` } : { typeName: name }
}

function entryNameOf(field: string): string {
  return `${jsonNameOf(`_${field}`)}Entry`
}

function entryOf({ name, keyType, type }: protobuf.MapField): JsonObject {
  const label = 'LABEL_OPTIONAL'
  const field = [
    { name: 'key', number: 1, label, ...typeOf(keyType) },
    { name: 'value', number: 2, label, ...typeOf(type) },
  ]
  return { name: entryNameOf(name), field, options: { mapEntry: true } }
}

/** A message's ranges end one past their last number, and an enum's end on it. */
function reservedOf(
  list: readonly (string | number[])[] | undefined,
  past: number,
): Record<'reservedName' | 'reservedRange', JsonValue> {
  return {
    reservedName: list?.filter((one) => typeof one === 'string') ?? [],
    reservedRange:
      list?.flatMap((one) => (typeof one === 'string' ? [] : { start: one[0]!, end: one[1]! + past })) ?? [],
  }
}

function defaultOf(type: string, written: string): string {
  if (type === 'string') return bytesOfLiteral(written).toString()
  if (type === 'bytes') return literalOfBytes(bytesOfLiteral(written))
  if (!/^-?[\d.]/.test(written)) return written
  if (type === 'float' || type === 'double') return String(Number(written))
  return written.replace(/\w+/, (digits) => String(BigInt(digits.replace(/^0(?=\d)/, '0o'))))
}
