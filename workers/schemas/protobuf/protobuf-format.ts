/**
 * Protobuf in the registry. A schema arrives as text or as a descriptor in base64, and is stored as both.
 * Runs on: the schemas worker. Touches: nothing.
 */
import { clearField, createFileRegistry, type DescFile, fromBinary, toBinary } from '@bufbuild/protobuf'
import { type FileDescriptorProto, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import type { SchemaBundle } from '#core/frontend/workers/schema-messages.js'
import { SchemaProblem, shownValue } from '#core/wire/schemas/schema-problem.js'
import type { Format } from '../format.js'
import { builtInFile } from './built-in-files.js'
import { linkProto } from './link-proto.js'
import { parseProto } from './parse-proto.js'
import { ProtoPrinter } from './print-proto.js'
import { protobufProblems } from './protobuf-compatibility.js'
import { ProtobufReader } from './protobuf-reader.js'

/** The name that Confluent's clients give a schema's own file. */
const ownName = 'default'

export const protobufFormat: Format = {
  parse(bundle) {
    const isDescriptor = /^[A-Za-z0-9+/]{8,}=*$/.test(bundle.text)
    const { file, customOptions } = isDescriptor
      ? { file: descriptorOf(bundle.text), customOptions: '' }
      : parseProto(bundle.text)
    clearField(file, FileDescriptorProtoSchema.field.sourceCodeInfo)
    const name = file.name || ownName
    load(bundle, file)
    const printer = new ProtoPrinter(file)
    const identity = printer.print()
    file.name = name
    return {
      identity,
      customOptions: customOptions + printer.customOptions.join(),
      text: isDescriptor ? identity : bundle.text,
      descriptor: Buffer.from(toBinary(FileDescriptorProtoSchema, file)).toString('base64'),
    }
  },
  compare: (reader, writer) => protobufProblems(load(reader), load(writer)),
  open: (bundle) => new ProtobufReader(load(bundle)),
}

function descriptorOf(base64: string): FileDescriptorProto {
  try {
    return fromBinary(FileDescriptorProtoSchema, Buffer.from(base64, 'base64'))
  } catch {
    throw new SchemaProblem('it is neither a .proto file nor a FileDescriptorProto in base64')
  }
}

function load({ descriptor, imports }: SchemaBundle, own = descriptorOf(descriptor!)): DescFile {
  /** Undefined while the file's imports are being linked. */
  const files = new Map<string, FileDescriptorProto | undefined>()
  const link = (name: string, file: FileDescriptorProto): FileDescriptorProto => {
    files.set(name, undefined)
    const visible = new Set(file.dependency.map(imported))
    for (const one of visible)
      for (const index of one.publicDependency) visible.add(imported(one.dependency[index] ?? ''))
    file.name = name
    linkProto(file, [...visible])
    files.set(name, file)
    return file
  }
  const imported = (name: string): FileDescriptorProto => {
    const known = files.get(name)
    if (known !== undefined) return known
    if (files.has(name)) throw new SchemaProblem(`${shownValue(name)} imports itself`)
    const stored = imports.findLast((one) => one.name === name)?.descriptor
    const file = stored === undefined ? builtInFile(name) : descriptorOf(stored)
    if (file !== undefined) return link(name, file)
    throw new SchemaProblem(`it imports ${shownValue(name)}; register that file, and list it under "references"`)
  }
  link(ownName, own)
  const registry = createFileRegistry({ $typeName: 'google.protobuf.FileDescriptorSet', file: inOrder(own, imported) })
  return registry.getFile(ownName)!
}

/** Returns each file after those that it imports. */
function inOrder(root: FileDescriptorProto, imported: (name: string) => FileDescriptorProto): FileDescriptorProto[] {
  const done = new Set<FileDescriptorProto>()
  const add = (file: FileDescriptorProto): void => {
    if (!done.has(file)) file.dependency.map(imported).forEach(add)
    done.add(file)
  }
  add(root)
  return [...done]
}
