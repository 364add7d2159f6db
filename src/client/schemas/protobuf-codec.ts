/**
 * The codec for Protobuf, with the program's own generated types.
 * Runs on: main thread of clients, browsers. Touches: the registry.
 *
 * Almost any bytes parse as almost any message. So the writer's schema is fetched, only to compare the message's name.
 */
import type * as protobuf from '@bufbuild/protobuf'
import type { DescFile, DescMessage, Message } from '@bufbuild/protobuf'
import type { FileDescriptorProto } from '@bufbuild/protobuf/wkt'
import { messageIndexesAt, prefixOf } from '#core/wire/schemas/framing.js'
import type { Codec } from '../codecs.js'
import { checkMessage } from './protobuf-checks.js'
import type { Locate } from './registry-http.js'
import type { ProtobufOptions, SchemaReference } from './schema-types.js'
import { framed, registered, requirePrefix, usage, type Version } from './subjects.js'
import { present, WriterSchemas } from './writer-schemas.js'

interface Runtime extends Pick<typeof protobuf, 'create' | 'toBinary'> {
  readonly read: (type: DescMessage, bytes: Uint8Array) => Message
  readonly textOf: (file: FileDescriptorProto) => string
  readonly fileOf: (text: string) => FileDescriptorProto
}

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** Every registry has these files. */
const builtIn = /^(google\/protobuf|google\/type|confluent)\//

/** The package's peer range admits version 1 only so that programs with it can still install the client. */
async function loadRuntime(): Promise<Runtime> {
  try {
    const { create, fromBinary, toBinary } = await import('@bufbuild/protobuf')
    const { FileDescriptorProtoSchema } = await import('@bufbuild/protobuf/wkt')
    const { base64Decode, base64Encode, configureTextEncoding, getTextEncoding } = await import(
      '@bufbuild/protobuf/wire'
    )
    let protoCount = 0
    const decodeUtf8 = (bytes: Uint8Array): string => {
      const text = decoder.decode(bytes)
      if (text === '__proto__') protoCount++
      return text
    }
    // The runtime's own decoder drops a leading U+FEFF, and may replace what isn't UTF-8. It has only a global setting.
    const parse = (type: DescMessage, bytes: Uint8Array): Message => {
      const own = getTextEncoding()
      protoCount = 0
      configureTextEncoding({ ...own, decodeUtf8 })
      try {
        return fromBinary(type, bytes)
      } finally {
        configureTextEncoding(own)
      }
    }
    return {
      create,
      toBinary,
      read(type, bytes) {
        const message = parse(type, bytes)
        const readCount = protoCount
        if (readCount > 0) parse(type, toBinary(type, message))
        if (protoCount < readCount) throw new Error("a map has the key __proto__, which Protobuf's runtime loses")
        return message
      },
      textOf: (file) => base64Encode(toBinary(FileDescriptorProtoSchema, file)),
      fileOf: (text) => fromBinary(FileDescriptorProtoSchema, base64Decode(text)),
    }
  } catch (cause) {
    throw usage("Protobuf's runtime can't be loaded", 'Run: npm install @bufbuild/protobuf@2', cause)
  }
}

function indexesOf({ parent, file, proto }: DescMessage): number[] {
  if (parent === undefined) return [file.proto.messageType.indexOf(proto)]
  return [...indexesOf(parent), parent.proto.nestedType.indexOf(proto)]
}

function nameAt(file: FileDescriptorProto, indexes: readonly number[]): string {
  let [name, messages] = [file.package, file.messageType]
  for (const index of indexes) {
    const message = messages[index]
    if (message === undefined) throw new Error(`its schema has no message at the indexes ${indexes.join()}`)
    name = name === '' ? message.name : `${name}.${message.name}`
    messages = message.nestedType
  }
  return name
}

export async function protobufCodec<Value>(locate: Locate, options: ProtobufOptions<Value>): Promise<Codec<Value>> {
  if (options?.schema?.kind !== 'message') {
    throw usage("protobuf() needs a message's descriptor", 'Use { schema: OrderSchema }, from protoc-gen-es 2.')
  }
  const type = options.schema as DescMessage
  const { create, read, toBinary, textOf, fileOf } = await loadRuntime()
  const versions = new Map<string, number>()
  /** As in Confluent's serializers, an imported file's subject is its name. */
  const register = async (file: DescFile, subject: string): Promise<Version> => {
    const references: SchemaReference[] = []
    for (const imported of file.dependencies.filter(({ proto }) => !builtIn.test(proto.name))) {
      const { name } = imported.proto
      if (!versions.has(name)) versions.set(name, (await register(imported, name)).version)
      references.push({ name, subject: name, version: versions.get(name)! })
    }
    return registered(locate, subject, { schemaType: 'PROTOBUF', schema: textOf(file.proto), references }, options)
  }
  const version = options.subject === undefined ? undefined : await register(type.file, options.subject)
  const prefix = version && prefixOf(version.id, indexesOf(type))
  const writers = new WriterSchemas(locate, 'PROTOBUF', fileOf)
  if (prefix !== undefined) writers.addOwn(prefix, type.file.proto)
  const requireType = (name: string): void => {
    if (name !== type.typeName) throw new Error(`it is ${name}; expected ${type.typeName}`)
  }
  return {
    prepare: writers.prepare,
    encode(value) {
      const isObject = typeof value === 'object' && value !== null
      requireType(isObject ? ((value as Partial<Message>).$typeName ?? type.typeName) : String(value))
      checkMessage(type, value)
      return framed(requirePrefix(prefix), toBinary(type, create(type, value as Message)))
    },
    decode(given) {
      const bytes = present(given)
      const { schema, start } = writers.find(bytes)
      const { indexes, end } = messageIndexesAt(bytes, start, bytes.length)
      requireType(nameAt(schema, indexes))
      return read(type, bytes.subarray(end)) as Value
    },
  }
}
