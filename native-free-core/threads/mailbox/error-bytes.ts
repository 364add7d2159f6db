/**
 * An error as the bytes of a coordinator's reply: its message, and then its reason and subject if it has them.
 * Runs on: shard workers, front-end threads. Touches: nothing. The bytes never leave the process.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { type ReasonFields, reasonFieldsOf, withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

/** UTF-8 never has this byte, so a name that the message quotes can't pose as a reason. */
const separator = 0xff

export function errorBytesOf(error: StreamBusError): Uint8Array {
  const message = encodeUtf8(error.message)
  if (error.reason === undefined) return message
  return Uint8Array.from([...message, separator, ...encodeUtf8(JSON.stringify(reasonFieldsOf(error)))])
}

export function errorFromBytes(code: number, bytes: Uint8Array): StreamBusError {
  const at = bytes.indexOf(separator)
  const error = StreamBusError.fromCode(code, decodeUtf8(bytes, 0, at < 0 ? bytes.length : at))
  return at < 0 ? error : withReason(error, JSON.parse(decodeUtf8(bytes, at + 1, bytes.length)) as ReasonFields)
}
