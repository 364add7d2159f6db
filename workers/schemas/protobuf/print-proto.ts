/**
 * Prints a linked descriptor as a .proto file. The text is also the schema's identity, so it must never change.
 * Runs on: the schemas worker. Touches: nothing.
 */
import { createRegistry, isFieldSet, type Message } from '@bufbuild/protobuf'
import { isReflectList, isReflectMessage, reflect, type ReflectMessage } from '@bufbuild/protobuf/reflect'
import * as wkt from '@bufbuild/protobuf/wkt'
import { messagesIn, packageOf } from './link-proto.js'
import { bytesOfLiteral, literalOfBytes } from './outline.js'
import { jsonNameOf } from './parse-proto.js'

type Field = wkt.FieldDescriptorProto
type Holder = wkt.FileDescriptorProto | wkt.DescriptorProto

const { FieldDescriptorProto_Type: Type, FieldDescriptorProto_Label: Label } = wkt
const fieldParts = wkt.FieldDescriptorProtoSchema.field
const optionTypes = createRegistry(wkt.file_google_protobuf_descriptor)

export class ProtoPrinter {
  /** The bytes of the options that it could not print. */
  readonly customOptions: string[] = []
  private readonly file: wkt.FileDescriptorProto

  constructor(file: wkt.FileDescriptorProto) {
    this.file = file
  }

  print(): string {
    const { file } = this
    const edition = `edition = "${wkt.Edition[file.edition]?.slice(-4)}";`
    const modifierOf = (index: number): string =>
      file.publicDependency.includes(index) ? 'public ' : file.weakDependency.includes(index) ? 'weak ' : ''
    const lines = [
      file.syntax === 'editions' ? edition : `syntax = ${quoted(file.syntax || 'proto2')};`,
      ...(file.package === '' ? [] : [`package ${file.package};`]),
      ...file.dependency.map((name, index) => `import ${modifierOf(index)}${quoted(name)};`),
      '',
      ...this.body(file, packageOf(file)),
      ...file.service.flatMap((one) =>
        block(`service ${one.name}`, [...this.statements(one), ...one.method.flatMap((method) => this.method(method))]),
      ),
    ]
    return `${lines.join('\n')}\n`
  }

  /** Maps and groups declare a nested message, so the other nested messages are printed where they keep their index. */
  private body(holder: Holder, scope: string): string[] {
    const waiting = [...messagesIn(holder)]
    const nested = new Map(waiting.map((one) => [`${scope}.${one.name}`, one]))
    const fields = 'field' in holder ? holder.field : []
    const declaredBy = (field: Field): wkt.DescriptorProto | undefined => {
      const type = nested.get(field.typeName)
      return field.type === Type.GROUP || type?.options?.mapEntry === true ? type : undefined
    }
    const declared = new Set([...fields, ...holder.extension].map(declaredBy))
    const messages = (count: number): string[] =>
      waiting
        .splice(0, count)
        .flatMap((one) =>
          declared.has(one) ? [] : block(`message ${one.name}`, this.body(one, `${scope}.${one.name}`)),
        )
    const printed = (some: readonly Field[], wrap: (lines: string[]) => string[]): string[] => [
      ...some.flatMap((one) => declaredBy(one) ?? []).flatMap((one) => messages(waiting.indexOf(one) + 1)),
      ...wrap(some.flatMap((one) => this.field(one, declaredBy(one)))),
    ]
    const fieldLines = fields.flatMap((field) => {
      if (!isInOneof(field) || !('field' in holder)) return printed([field], (lines) => lines)
      const oneof = holder.oneofDecl[field.oneofIndex]!
      const members = fields.filter((one) => isInOneof(one) && one.oneofIndex === field.oneofIndex)
      return members[0] === field
        ? printed(members, (lines) => block(`oneof ${oneof.name}`, [...this.statements(oneof), ...lines]))
        : []
    })
    return [
      ...this.statements(holder),
      ...fieldLines,
      ...holder.extension.flatMap((one) => printed([one], (lines) => block(`extend ${one.extendee}`, lines))),
      ...messages(waiting.length),
      ...holder.enumType.flatMap((one) => this.enum(one)),
      ...('field' in holder ? [...this.reserved(holder, 1), ...ranges('extensions', holder.extensionRange, 1)] : []),
    ]
  }

  private field(field: Field, declared: wkt.DescriptorProto | undefined): string[] {
    const { name, jsonName, label } = field
    const options = [
      ...(isFieldSet(field, fieldParts.defaultValue) ? [`default = ${defaultOf(field)}`] : []),
      ...(jsonName === jsonNameOf(name) ? [] : [`json_name = ${quoted(jsonName)}`]),
      ...this.options(field),
    ]
    const rest = `= ${field.number}${inBrackets(options)}`
    if (declared?.options?.mapEntry === true) return [`map<${declared.field.map(typeOf).join(', ')}> ${name} ${rest};`]
    const isProto2 = (this.file.syntax || 'proto2') === 'proto2'
    const hasLabel = label === Label.REPEATED || field.proto3Optional || (isProto2 && !isInOneof(field))
    const start = hasLabel ? `${Label[label].toLowerCase()} ` : ''
    if (declared === undefined) return [`${start}${typeOf(field)} ${name} ${rest};`]
    return block(`${start}group ${declared.name} ${rest}`, this.body(declared, field.typeName))
  }

  private enum(type: wkt.EnumDescriptorProto): string[] {
    const values = type.value.map((one) => `${one.name} = ${one.number}${inBrackets(this.options(one))};`)
    return block(`enum ${type.name}`, [...this.statements(type), ...values, ...this.reserved(type, 0)])
  }

  private method(method: wkt.MethodDescriptorProto): string[] {
    const input = `${method.clientStreaming ? 'stream ' : ''}${method.inputType}`
    const output = `${method.serverStreaming ? 'stream ' : ''}${method.outputType}`
    return block(`rpc ${method.name}(${input}) returns (${output})`, this.statements(method))
  }

  private reserved(
    { reservedName, reservedRange }: wkt.DescriptorProto | wkt.EnumDescriptorProto,
    past: number,
  ): string[] {
    const isBare = (name: string): boolean => this.file.syntax === 'editions' && /^\w+$/.test(name)
    return [
      ...ranges('reserved', reservedRange, past),
      ...reservedName.map((name) => `reserved ${isBare(name) ? name : quoted(name)};`),
    ]
  }

  private statements(owner: { name: string; options?: Message | undefined }): string[] {
    return this.options(owner).map((option) => `option ${option};`)
  }

  private options({ name, options }: { name: string; options?: Message | undefined }): string[] {
    if (options === undefined) return []
    for (const { no, data } of options.$unknown ?? [])
      this.customOptions.push(`${name} ${no} ${Buffer.from(data).toString('hex')}`)
    return assignmentsOf(reflect(optionTypes.getMessage(options.$typeName)!, options))
  }
}

function assignmentsOf(options: ReflectMessage): string[] {
  return options.sortedFields.flatMap((field) => {
    if (!options.isSet(field)) return []
    const all: unknown = options.get(field)
    return (isReflectList(all) ? [...all] : [all]).flatMap((value: unknown) => {
      if (isReflectMessage(value)) return assignmentsOf(value).map((inner) => `${field.name}.${inner}`)
      const text = typeof value === 'string' ? quoted(value) : (field.enum?.value[Number(value)]?.name ?? String(value))
      return `${field.name} = ${text}`
    })
  })
}

function defaultOf({ type, defaultValue }: Field): string {
  if (type === Type.BYTES) return `"${literalOfBytes(bytesOfLiteral(defaultValue))}"`
  if (type === Type.STRING || !/^[\w.+-]+$/.test(defaultValue)) return quoted(defaultValue)
  return (type === Type.FLOAT || type === Type.DOUBLE) && /\d/.test(defaultValue)
    ? String(Number(defaultValue))
    : defaultValue
}

function isInOneof(field: Field): boolean {
  return isFieldSet(field, fieldParts.oneofIndex) && !field.proto3Optional
}

function typeOf({ typeName, type }: Field): string {
  return typeName || Type[type].toLowerCase()
}

function ranges(keyword: string, list: readonly { start: number; end: number }[], past: number): string[] {
  return list.map(({ start, end }) => `${keyword} ${start}${end - past > start ? ` to ${end - past}` : ''};`)
}

function block(head: string, lines: readonly string[]): string[] {
  return [`${head} {`, ...lines.map((line) => `  ${line}`), '}']
}

function inBrackets(options: readonly string[]): string {
  return options.length === 0 ? '' : ` [${options.join(', ')}]`
}

function quoted(text: string): string {
  return `"${text.replace(/[^\x80-\uffff]+/g, (ascii) => literalOfBytes(Buffer.from(ascii)))}"`
}
