/**
 * The bytes of everything that the archive stores: a header, and a payload that may be packed and encrypted.
 * Runs on: the archive worker. Touches: the bytes it is given.
 *
 *   "SBAR" | format u8 | flags u8 | 0 u16 | payload
 *   "SBAR" | format u8 | flags u8 | 0 u16 | key id, 8 bytes | salt, 16 bytes | AES-256-GCM of the payload | tag
 *
 * Each blob has a key of its own, derived from its salt, so the nonce can be constant. `key` may hold several keys of
 * 32 bytes, one after another. The first encrypts, and any decrypts.
 */
import { createCipheriv, createDecipheriv, createHash, createHmac, randomBytes, subtle } from 'node:crypto'
import { gunzipSync, gzipSync } from 'node:zlib'
import { withReason } from '#core/base/errors/error-reasons.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'

export const archiveFormat = 2
/** Format 2 has the same bytes. It keeps releases without queues from restoring a point that has them. */
const usualFormat = 1
const magic = 'SBAR'
const [isGzipped, isEncrypted] = [1, 2]
const [keyIdAt, saltAt, secretAt, tagBytes, keyBytes] = [8, 16, 32, 16, 32]
const nonce = new Uint8Array(12)

const keyIdOf = (key: Uint8Array): Buffer => createHmac('sha256', key).update('key id').digest().subarray(0, 8)
const blobKeyOf = (key: Uint8Array, head: Buffer): Buffer => createHmac('sha256', key).update(head).digest()

export function keysIn(key: Uint8Array | undefined): Uint8Array[] {
  return Array.from({ length: (key?.length ?? 0) / keyBytes }, (_, at) =>
    key!.subarray(at * keyBytes, (at + 1) * keyBytes),
  )
}

/** Names the key that encrypts, without revealing it. Empty without a key. */
export function sealingKeyId(key: Uint8Array | undefined): string {
  return key === undefined ? '' : keyIdOf(key.subarray(0, keyBytes)).toString('hex')
}

/** The first half of the SHA-256, in hexadecimal. */
export function hashOf(parts: readonly Uint8Array[]): string {
  const hash = createHash('sha256')
  for (const part of parts) hash.update(part)
  return hash.digest('hex').slice(0, 32)
}

/** The same on a thread of libuv's pool, which gets a copy of the bytes. */
export async function pooledHashOf(bytes: Uint8Array): Promise<string> {
  return Buffer.from(await subtle.digest('SHA-256', bytes as Uint8Array<ArrayBuffer>)).toString('hex', 0, 16)
}

/** Called after each slice of long work. It resolves when the work may go on. */
export type Pace = (sizeBytes: number) => Promise<void>

/** A slice keeps a core for up to 0.4 ms. */
const hashSliceBytes = 128 << 10

export async function pacedHashOf(parts: readonly Uint8Array[], pace: Pace): Promise<string> {
  const hash = createHash('sha256')
  for (const part of parts) {
    for (let at = 0; at < part.length; at += hashSliceBytes) {
      const slice = part.subarray(at, at + hashSliceBytes)
      hash.update(slice)
      await pace(slice.length)
    }
  }
  return hash.digest('hex').slice(0, 32)
}

export function sizeOf(parts: readonly Uint8Array[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0)
}

export function sealBatches(parts: readonly Uint8Array[], key: Uint8Array | undefined): Uint8Array[] {
  return seal(parts, usualFormat, 0, key)
}

export function sealJson(value: unknown, key: Uint8Array | undefined, format = usualFormat): Uint8Array[] {
  return seal([gzipSync(JSON.stringify(value), { level: 1 })], format, isGzipped, key)
}

function seal(parts: readonly Uint8Array[], format: number, flags: number, key: Uint8Array | undefined): Uint8Array[] {
  const header = Buffer.from([...Buffer.from(magic), format, key ? flags | isEncrypted : flags, 0, 0])
  if (key === undefined) return [header, ...parts]
  const first = key.subarray(0, keyBytes)
  const head = Buffer.concat([header, keyIdOf(first), randomBytes(secretAt - saltAt)])
  const cipher = createCipheriv('aes-256-gcm', blobKeyOf(first, head), nonce)
  return [head, ...parts.map((part) => cipher.update(part)), cipher.final(), cipher.getAuthTag()]
}

/** Returns the payload. `where` names the object. */
export function unseal(blob: Uint8Array, key: Uint8Array | undefined, where: string): Buffer {
  const bytes = Buffer.from(blob.buffer, blob.byteOffset, blob.length)
  if (bytes.length < keyIdAt || bytes.toString('latin1', 0, 4) !== magic) {
    throw new StreamBusError('ARCHIVE_DAMAGED', `${where} is not an object of a StreamBus archive`)
  }
  if (bytes[4]! > archiveFormat) {
    throw new StreamBusError(
      'DATA_FORMAT_TOO_NEW',
      `${where} has format ${bytes[4]}; this release reads ${archiveFormat}`,
      {
        remedy: 'Upgrade this cluster to the release that wrote the archive.',
      },
    )
  }
  const secret = (bytes[5]! & isEncrypted) === 0 ? undefined : keyFor(bytes, key, where)
  try {
    const payload = secret === undefined ? bytes.subarray(keyIdAt) : decrypt(bytes, secret)
    return (bytes[5]! & isGzipped) === 0 ? payload : gunzipSync(payload)
  } catch (cause) {
    throw new StreamBusError('ARCHIVE_DAMAGED', `${where} is damaged`, { cause })
  }
}

function keyFor(bytes: Buffer, key: Uint8Array | undefined, where: string): Uint8Array {
  const found = keysIn(key).find((one) => keyIdOf(one).equals(bytes.subarray(keyIdAt, saltAt)))
  if (found !== undefined) return found
  const what = key === undefined ? 'is encrypted, and archiveKeyFile is not set' : 'is encrypted with another key'
  const error = new StreamBusError('ARCHIVE_UNAVAILABLE', `${where} ${what}`, {
    remedy:
      'Set archiveKeyFile to the key with which the archive was written, or add that as a further line. ' +
      'Then restart the broker.',
  })
  throw withReason(error, { reason: 'ARCHIVE_KEY_MISSING' })
}

function decrypt(bytes: Buffer, key: Uint8Array): Buffer {
  const decipher = createDecipheriv('aes-256-gcm', blobKeyOf(key, bytes.subarray(0, secretAt)), nonce)
  decipher.setAuthTag(bytes.subarray(-tagBytes))
  const payload = decipher.update(bytes.subarray(secretAt, -tagBytes))
  decipher.final()
  return payload
}
