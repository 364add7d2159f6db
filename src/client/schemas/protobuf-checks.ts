/**
 * Refuses the values that Protobuf's runtime would convert or leave out without a word.
 * Runs on: main thread of clients, browsers. Touches: nothing.
 */
import type { DescField, DescMessage, DescOneof } from '@bufbuild/protobuf'
import { hasLoneSurrogate } from '#core/base/bytes/utf8.js'
import { schemaLimits } from '#core/base/config/schema-limits.js'
import { SchemaProblem, shownValue } from '#core/wire/schemas/schema-problem.js'

type Fields = Readonly<Record<string, unknown>>

/** By the number of the type in descriptor.proto. Enums, and the types that aren't listed, are integers of 32 bits. */
const scalars: Readonly<Record<number, 'double' | 'float' | 'long' | 'boolean' | 'string' | 'bytes'>> = {
  1: 'double',
  2: 'float',
  3: 'long',
  4: 'long',
  6: 'long',
  8: 'boolean',
  9: 'string',
  12: 'bytes',
  16: 'long',
  18: 'long',
}

/** Throws SchemaProblem. The runtime checks the ranges of integers itself. */
export function checkMessage(type: DescMessage, value: unknown, depth = 0): void {
  const message = objectOf(value, type.typeName, depth)
  if ((message['$typeName'] ?? type.typeName) !== type.typeName)
    throw new SchemaProblem(`it is ${String(message['$typeName'])}; expected ${type.typeName}`)
  for (const { name, localName, oneof } of type.fields) {
    const misplaced = oneof === undefined ? name : Object.hasOwn(message, name) ? name : localName
    const home = oneof?.localName ?? localName
    if (misplaced === home || !Object.hasOwn(message, misplaced) || message[misplaced] === undefined) continue
    if (message[home] === undefined && !type.members.some((one) => one.localName === misplaced))
      throw new SchemaProblem(`${misplaced} would be left out; use ${home}${oneof ? ': { case, value }' : ''}`)
  }
  for (const member of type.members) {
    const given = Object.hasOwn(message, member.localName) ? message[member.localName] : undefined
    if (given !== undefined && given !== null) within(member.localName, () => checkMember(member, given, depth + 1))
  }
}

function checkMember(member: DescField | DescOneof, value: unknown, depth: number): void {
  if (member.kind === 'oneof') {
    const { case: chosen, value: content } = objectOf(value, '{ case, value }', depth)
    const field = member.fields.find(({ localName }) => localName === chosen)
    if (field !== undefined) checkItem(field, content, depth)
    else if (chosen !== undefined) throw mismatch(chosen, member.fields.map(({ localName }) => localName).join(' or '))
  } else if (member.fieldKind === 'list') {
    if (!Array.isArray(value)) throw mismatch(value, 'an array')
    for (const [index, item] of value.entries()) within(index, () => checkItem(member, item, depth))
  } else if (member.fieldKind === 'map') {
    for (const [key, item] of entriesOf(value, depth)) within(key, () => checkItem(member, item, depth))
  } else if (/^google\.protobuf\.(Double|Float|U?Int\d+|Bool|String|Bytes)Value$/.test(member.message?.typeName ?? ''))
    checkItem(member.message!.fields[0]!, value, depth)
  else checkItem(member, value, depth)
}

function checkItem({ message, scalar, parent }: DescField, value: unknown, depth: number): void {
  if (message?.typeName === 'google.protobuf.Struct' && parent.typeName !== 'google.protobuf.Value')
    return checkJson(objectOf(value, 'an object', depth), depth)
  if (message !== undefined) return checkMessage(message, value, depth)
  const kind = scalars[scalar ?? 0]
  if (kind === 'string' && typeof value === 'string') return checkText(value)
  if (!fits(kind, value)) throw mismatch(value, kind === 'long' ? 'a bigint' : (kind ?? 'an integer'))
}

function fits(kind: (typeof scalars)[number] | undefined, value: unknown): boolean {
  if (kind === 'string' || kind === 'boolean') return typeof value === kind
  if (kind === 'bytes')
    return value instanceof Uint8Array || (Array.isArray(value) && value.every((byte) => byte === (byte & 255)))
  // The runtime also takes numbers as text.
  if (typeof value === 'string') return value.trim() !== '' && (value === 'NaN' || !Number.isNaN(Number(value)))
  if (kind === 'long') return typeof value === 'bigint' || Number.isSafeInteger(value)
  return typeof value === 'number' || (kind === 'double' && value instanceof Number && Number.isFinite(Number(value)))
}

function checkJson(value: unknown, depth: number): void {
  if (typeof value === 'string') return checkText(value)
  if (value === null || value === undefined || typeof value === 'number' || typeof value === 'boolean') return
  const entries = Array.isArray(value) && depth < schemaLimits.depth ? value.entries() : entriesOf(value, depth)
  for (const [key, item] of entries) within(key, () => checkJson(item, depth + 1))
}

function checkText(text: string): void {
  if (hasLoneSurrogate(text)) throw new SchemaProblem('the string has half of a surrogate pair; use toWellFormed()')
}

function entriesOf(value: unknown, depth: number): [string, unknown][] {
  const entries = Object.entries(objectOf(value, 'a plain object', depth))
  for (const [key] of entries) {
    if (key === '__proto__') throw new SchemaProblem("Protobuf's runtime would lose the key __proto__; use another")
    checkText(key)
  }
  return entries
}

/** A Date or a Map would be written as an empty message. */
function objectOf(value: unknown, expected: string, depth: number): Fields {
  if (depth >= schemaLimits.depth) throw new SchemaProblem(`it is nested more than ${schemaLimits.depth} levels deep`)
  if (Object.prototype.toString.call(value) !== '[object Object]') throw mismatch(value, expected)
  return value as Fields
}

function within(step: string | number, check: () => void): void {
  try {
    check()
  } catch (error) {
    throw SchemaProblem.within(error, step)
  }
}

function mismatch(value: unknown, expected: string): SchemaProblem {
  return new SchemaProblem(`it is ${shownValue(value)}; expected ${expected}`)
}
