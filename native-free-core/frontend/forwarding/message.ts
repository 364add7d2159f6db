/**
 * What the front ends of two brokers send each other. A packet holds all messages of one turn.
 * Runs on: main. Touches: nothing. Little-endian.
 *
 *  0            4          8        12            16          24           32
 *  +------------+----------+--------+-------------+-----------+------------+- - - - - - - - - - - - - - - - -+
 *  | length u32 | type u32 | id u32 | subject u32 | first f64 | second f64 | bytes, padded to multiples of 8 |
 *  +------------+----------+--------+-------------+-----------+------------+- - - - - - - - - - - - - - - - -+
 */
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { asDamagedGroups, damagedGroupsOf } from '#core/coordinators/common/damaged-groups.js'
import type { ProduceOutcome } from '../shards/produce-target.js'

export const MessageType = {
  /** The sender is ready to serve requests. `first` is 1 if this answers the other side's hello. */
  hello: 1,
  /** `first` is how many more bytes of packets the sender has consumed. */
  taken: 2,
  answer: 3,
  /** `first` is acks and `bytes` is the batch. See `produceAnswer`. */
  produce: 4,
  /** `first` is a RequestType and `bytes` is the shard's request frame. The answer is its reply frame. */
  question: 5,
  /** See fetch-message.ts. Answer: high watermark, log start offset, and batches. */
  fetch: 6,
  /** Cancels the fetch with the same id. */
  cancel: 7,
  /** `bytes` is a request from streams/stream-messages.ts. The answer is the reply, or the error's message. */
  stream: 20,
  /** See group-messages.ts. Answer: the response's body, or see `errorAnswer`. */
  coordinate: 8,
  groupChanged: 9,
  /** `bytes` is a KeyQuery. The answer is a KeyAnswer, or the error's message. It can be cancelled like a fetch. */
  keys: 16,
  /** Names the sender of the requests that follow. See sender-names.ts. */
  sender: 32,
} as const

export interface Message {
  readonly type: number
  /** The partition id in a request, and the error code in an answer. */
  readonly subject: number
  readonly first: number
  readonly second: number
  readonly bytes: Uint8Array
}

export type OnAnswer = (answer: Message) => void

const headBytes = 32
const noBytes: Uint8Array = new Uint8Array(0)

export function messageOf(type: number, subject = 0, first = -1, second = -1, bytes = noBytes): Message {
  return { type, subject, first, second, bytes }
}

export function answerOf(code: number, first = -1, second = -1, bytes = noBytes): Message {
  return messageOf(MessageType.answer, code, first, second, bytes)
}

/** `first` in an answer with an error's message. */
const AnswerReason = { none: 0, groupsDamaged: 1 } as const

/** Its bytes are the error's message. With `groupsDamaged`, `second` is the number of the damaged partition. */
export function errorAnswer(error: StreamBusError): Message {
  const damaged = damagedGroupsOf(error)
  const reason = damaged === undefined ? AnswerReason.none : AnswerReason.groupsDamaged
  return answerOf(error.code, reason, damaged?.partition, encodeUtf8(error.message))
}

export function errorInAnswer({ subject: code, first, second, bytes }: Message): StreamBusError {
  const error = StreamBusError.fromCode(code, decodeUtf8(bytes, 0, bytes.length))
  return first === AnswerReason.groupsDamaged ? asDamagedGroups(error, second) : error
}

const duplicateBytes = Uint8Array.of(1)

/**
 * It has the base offset and the log start offset. After a refusal, its bytes are the bad records' indexes, as u32.
 * Otherwise it has one byte if the batch was a duplicate.
 */
export function produceAnswer({ code, baseOffset, logStartOffset, badRecords, isDuplicate }: ProduceOutcome): Message {
  if (code === 0 && isDuplicate === true) return answerOf(code, baseOffset, logStartOffset, duplicateBytes)
  if (badRecords === undefined) return answerOf(code, baseOffset, logStartOffset)
  const bytes = new Uint8Array(badRecords.length * 4)
  const view = viewOf(bytes)
  badRecords.forEach((index, place) => view.setUint32(place * 4, index, true))
  return answerOf(code, baseOffset, logStartOffset, bytes)
}

export function badRecordsIn({ bytes }: Message): number[] | undefined {
  if (bytes.length === 0) return undefined
  const view = viewOf(bytes)
  return Array.from({ length: bytes.length >> 2 }, (_, place) => view.getUint32(place * 4, true))
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

export function sizeOf({ bytes }: Message): number {
  return (headBytes + bytes.length + 7) & ~7
}

export function malformed(what: string): StreamBusError {
  return new StreamBusError('MALFORMED_FRAME', what)
}

export function writeMessage(packet: Uint8Array, at: number, id: number, message: Message): void {
  const view = viewOf(packet)
  view.setUint32(at, message.bytes.length, true)
  view.setUint32(at + 4, message.type, true)
  view.setUint32(at + 8, id, true)
  view.setUint32(at + 12, message.subject, true)
  view.setFloat64(at + 16, message.first, true)
  view.setFloat64(at + 24, message.second, true)
  copyBytes(message.bytes, packet, at + headBytes)
}

/** Throws MALFORMED_FRAME. */
export function readMessages(packet: Uint8Array, take: (id: number, message: Message) => void): void {
  const view = viewOf(packet)
  for (let at = 0; at < packet.length;) {
    const start = at + headBytes
    const end = start > packet.length ? start : start + view.getUint32(at, true)
    if (end > packet.length) throw malformed(`a message ends at byte ${end} of ${packet.length}`)
    const type = view.getUint32(at + 4, true)
    const message = {
      type,
      subject: type === MessageType.answer ? view.getInt32(at + 12, true) : view.getUint32(at + 12, true),
      first: view.getFloat64(at + 16, true),
      second: view.getFloat64(at + 24, true),
      bytes: packet.subarray(start, end),
    }
    take(view.getUint32(at + 8, true), message)
    at += sizeOf(message)
  }
}
