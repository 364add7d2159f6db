/**
 * gRPC's message compression. Large messages take turns in one thread of Node's pool, so they stall neither main nor
 * the file system.
 * Runs on: main. Touches: Node's thread pool.
 */
import { promisify } from 'node:util'
import { constants, gunzip, gunzipSync, gzip, gzipSync } from 'node:zlib'
import { requestEnded } from '#core/frontend/http/request-body.js'
import { messageHeadBytes } from './message-reader.js'
import { malformed } from './records/protobuf.js'

interface Owner {
  readonly isClosed: boolean
}

/** Up to this size, the work takes less time than the way to another thread and back. */
const smallBytes = 16 * 1024
/** Compression would gain little below this size. */
export const minDeflatedBytes = 1024
/** The size of gzip's header and trailer. */
const envelopeBytes = 18

let last: Promise<unknown> = Promise.resolve()

function inTurn(owner: Owner, work: () => Promise<Buffer>): Promise<Buffer> {
  const result = last.then(() => (owner.isClosed ? Promise.reject(requestEnded()) : work()))
  last = result.then(
    () => undefined,
    () => undefined,
  )
  return result
}

/** Returns the size that gzip's trailer declares. `inflated` never produces more. */
export function inflatedSizeOf(packed: Uint8Array): number {
  if (packed.length < envelopeBytes || packed[0] !== 0x1f || packed[1] !== 0x8b) throw malformed('it is not gzip')
  return new DataView(packed.buffer, packed.byteOffset).getUint32(packed.length - 4, true)
}

export async function inflated(owner: Owner, packed: Uint8Array): Promise<Uint8Array> {
  const sizeBytes = inflatedSizeOf(packed)
  const options = { maxOutputLength: Math.max(1, sizeBytes), chunkSize: sizeBytes + constants.Z_MIN_CHUNK }
  try {
    const { buffer, byteOffset, length } =
      Math.max(sizeBytes, packed.length) <= smallBytes
        ? gunzipSync(packed, options)
        : await inTurn(owner, () => promisify(gunzip)(packed, options))
    return new Uint8Array(buffer, byteOffset, length)
  } catch {
    throw owner.isClosed ? requestEnded() : malformed(`it is not one gzip member of ${sizeBytes} bytes`)
  }
}

/** Takes and returns a message with its head. One that doesn't shrink is returned as it is. */
export async function deflated(owner: Owner, message: Uint8Array): Promise<Uint8Array> {
  const body = message.subarray(messageHeadBytes)
  const options = { level: constants.Z_BEST_SPEED, chunkSize: Math.max(smallBytes, body.length >> 1) }
  const packed =
    body.length <= smallBytes ? gzipSync(body, options) : await inTurn(owner, () => promisify(gzip)(body, options))
  if (packed.length >= body.length) return message
  const framed = Buffer.concat([Buffer.from([1, 0, 0, 0, 0]), packed])
  framed.writeUInt32BE(packed.length, 1)
  return framed
}
