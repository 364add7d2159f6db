/**
 * Encodes JSON in Protobuf, by Protobuf's own mapping to JSON.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import {
  create,
  createFileRegistry,
  type DescField,
  type DescFile,
  type DescMessage,
  fromBinary,
  fromJsonString,
  ScalarType,
  toBinary,
  toJsonString,
} from '@bufbuild/protobuf'
import { nestedTypes } from '@bufbuild/protobuf/reflect'
import * as wkt from '@bufbuild/protobuf/wkt'
import { decodeBase64 } from '#core/base/bytes/base64.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { joinBytes } from '#core/wire/protocol/tunnel-frame.js'
import { prefixOf } from '#core/wire/schemas/framing.js'
import { wholeJson } from './json-part.js'
import type { CellKind } from './cell-json.js'
import { losesDigits, scaledInteger } from './exact-numbers.js'
import type { SchemaSource, ValueEncoder } from './value-encoder.js'

const stringsAndNumbers = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g
const wellKnown = Object.values<unknown>(wkt).filter((one): one is DescFile => Object(one).kind === 'file')

/** Without `messageName`, it encodes the file's first message. */
export function protobufEncoder(source: SchemaSource, messageName: string | undefined): ValueEncoder {
  const root = descriptorOf(source.text)
  const registry = createFileRegistry(root, (name) => importOf(source, name))
  const type = messageOf(registry.getFile(root.name)!, messageName)
  const prefix = prefixOf(source.id, indexesOf(type))
  return {
    encode(json) {
      // The library reads numbers as doubles, but takes any number as a string too.
      const inexact: string[] = []
      const text = wholeJson(json).text.replace(stringsAndNumbers, (token) => {
        const size = Math.abs(Number(token))
        if (!(size > Number.MAX_SAFE_INTEGER)) return token
        if (losesDigits(token, Number(token))) inexact.push(token)
        else if (size > 2 ** 64) return token
        return `"${scaledInteger(token) ?? token}"`
      })
      const message = fromJsonString(type, text, { registry })
      const stored = inexact.length === 0 ? '' : toJsonString(type, message, { registry })
      const lost = inexact.find((digits) => !stored.includes(`"${digits}"`))
      if (lost !== undefined) throw new Error(`${lost.slice(0, 100)} has more digits than its field can hold`)
      return joinBytes([prefix, toBinary(type, message)])
    },
    kindsOf: (column) =>
      new Set(type.fields.filter(({ name, jsonName }) => column === name || column === jsonName).flatMap(kindsOf)),
  }
}

function descriptorOf(base64: string): wkt.FileDescriptorProto {
  return fromBinary(wkt.FileDescriptorProtoSchema, decodeBase64(base64)!)
}

function importOf({ imports }: SchemaSource, name: string): wkt.FileDescriptorProto | DescFile {
  const stored = imports.filter((one) => one.name === name).pop()
  if (stored !== undefined) return Object.assign(descriptorOf(stored.text), { name })
  // That file only has options, which don't affect the encoding.
  if (name === 'confluent/meta.proto') return create(wkt.FileDescriptorProtoSchema, { name, syntax: 'proto3' })
  const known = wellKnown.find(({ proto }) => proto.name === name)
  if (known !== undefined) return known.proto
  throw new StreamBusError('USAGE', `the schema imports ${name} without a reference, so produce can't encode for it`, {
    remedy: 'Register that file, and name it with `schema add --reference`.',
  })
}

function messageOf(file: DescFile, wanted: string | undefined): DescMessage {
  const all = [...nestedTypes(file)].filter((one) => one.kind === 'message')
  const found =
    wanted === undefined
      ? file.messages[0]
      : (all.find(({ typeName }) => typeName === wanted) ?? all.find(({ name }) => name === wanted))
  if (found !== undefined) return found
  const names = all.map(({ typeName }) => typeName).join(', ')
  throw new StreamBusError('USAGE', `the schema has no message ${wanted ?? 'at all'}`, {
    remedy: all.length === 0 ? 'Register a file that has one.' : `Give --message one of ${names}.`,
  })
}

function indexesOf({ parent, file, proto }: DescMessage): number[] {
  if (parent === undefined) return [file.proto.messageType.indexOf(proto)]
  return [...indexesOf(parent), parent.proto.nestedType.indexOf(proto)]
}

function kindsOf(field: DescField): CellKind[] {
  if (field.fieldKind === 'enum') return ['integer', 'symbol']
  if (field.fieldKind === 'message' && wkt.isWrapperDesc(field.message)) return kindsOf(field.message.fields[0]!)
  if (field.fieldKind !== 'scalar') return ['nested']
  // An empty cell must not select its member of a oneof.
  if (field.scalar === ScalarType.STRING) return [field.oneof === undefined ? 'text' : 'symbol']
  if (field.scalar === ScalarType.FLOAT || field.scalar === ScalarType.DOUBLE) return ['number']
  return [field.scalar === ScalarType.BYTES ? 'symbol' : field.scalar === ScalarType.BOOL ? 'boolean' : 'integer']
}
