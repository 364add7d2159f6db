/**
 * Encodes requests for coordinators and events for members, between brokers. `second` is the number of the client's
 * connection.
 * Runs on: main. Touches: nothing.
 *
 * The bytes begin with a line of JSON, a list of strings. A request's body follows it.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import type { GroupRequest } from './forwarder.js'
import { malformed, type Message, messageOf, MessageType } from './message.js'

const newline = 10

export function coordinateMessage({ caller, connection, partitionId, api, body }: GroupRequest): Message {
  const line = lineOf([caller.principal.name, caller.remoteAddress, ...caller.principal.readable.toStrings()])
  const bytes = new Uint8Array(line.length + body.length)
  bytes.set(line)
  bytes.set(body, line.length)
  return messageOf(MessageType.coordinate, partitionId, api, connection, bytes)
}

export function groupChangedMessage(connection: number, group: string, memberId: string): Message {
  return messageOf(MessageType.groupChanged, 0, 0, connection, lineOf([group, memberId]))
}

export function partsOf({ bytes }: Message): { texts: [string, string, ...string[]]; body: Uint8Array } {
  const end = bytes.indexOf(newline) + 1
  const texts: unknown = JSON.parse(decodeUtf8(bytes, 0, end))
  const isValid = Array.isArray(texts) && texts.length >= 2 && texts.every((text) => typeof text === 'string')
  if (!isValid) throw malformed('a message about a group does not say who it concerns')
  return { texts: texts as [string, string], body: bytes.subarray(end) }
}

function lineOf(texts: readonly string[]): Uint8Array {
  return encodeUtf8(`${JSON.stringify(texts)}\n`)
}
