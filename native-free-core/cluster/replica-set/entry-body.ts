/**
 * The body of a set's entry: all that one turn of the leader changed in the set's partitions. Raft sees only a
 * reference to it.
 * Runs on: shards, recovery. Touches: the bytes it is given. Big-endian.
 *
 * body:      changes, one after another:  type u8 | partition id u32 | length u32 | payload
 * payload:   of append, one record batch with its final offsets; of logStart, the offset as i64; of placement, a
 *            metadata version as i64, which a copy must know before it goes on; of members, the step's type u8, a raft
 *            id i64 and the new membership. A change of members has its entry to itself.
 * reference: length of the body u32 | its CRC-32C u32 | a zero for each KiB, so that raft's limits on sizes hold.
 *            An empty body has an empty reference.
 */
import { copyBytes } from '#core/base/bytes/copy-bytes.js'
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'
import { batchHeaderBytes } from '#core/storage/log/record-batch.js'
import { encodeMembership, type MemberChange, readMembership } from './membership.js'

const ChangeType = { append: 1, logStart: 2, placement: 3, members: 4 } as const
/** One byte of a reference represents this many bytes of its body in raft's size limits. */
export const referenceScale = 1024
/** The length and the CRC. */
export const referenceBytes = 8
export const changeHeaderBytes = 9
export const emptyBody: Uint8Array = new Uint8Array(0)

/** The buffer of a larger body is released instead of reused. */
const keptBytes = 4 << 20

export class BodyWriter {
  private writer = new ByteWriter()
  private taken = new ByteWriter()

  get sizeBytes(): number {
    return this.writer.position
  }

  /** Returns the copy of the batch, which may be changed until the next call. */
  append(partitionId: number, batch: Uint8Array): Uint8Array {
    const at = this.begin(ChangeType.append, partitionId, batch.length).reserve(batch.length)
    const copy = this.writer.written().subarray(at)
    copyBytes(batch, copy, 0)
    return copy
  }

  logStart(partitionId: number, offset: number): void {
    this.begin(ChangeType.logStart, partitionId, 8).i64(offset)
  }

  placement(version: number): void {
    this.begin(ChangeType.placement, 0, 8).i64(version)
  }

  members({ type, id, result }: MemberChange): this {
    const membership = encodeMembership(result)
    const writer = this.begin(ChangeType.members, 0, 9 + membership.length)
    writer.u8(type)
    writer.i64(id)
    writer.raw(membership)
    this.placement(result.version)
    return this
  }

  private begin(type: number, partitionId: number, payloadBytes: number): ByteWriter {
    const { writer } = this
    writer.u8(type)
    writer.u32(partitionId)
    writer.u32(payloadBytes)
    return writer
  }

  /** Returns the body, which is valid until the next one is taken. */
  take(): Uint8Array {
    const { writer } = this
    this.writer = this.taken.position > keptBytes ? new ByteWriter() : this.taken.reset()
    this.taken = writer
    return writer.written()
  }
}

export interface ChangeVisitor {
  /** The batch begins at byte `at` of the body. */
  append(partitionId: number, batch: Uint8Array, at: number): void
  logStart(partitionId: number, offset: number): void
  placement?(version: number): void
}

export function readChanges(body: Uint8Array, visitor: ChangeVisitor): void {
  for (let start = 0, end = 0; start < body.length; start = end) {
    const at = start + changeHeaderBytes
    end = at + uint32At(body, start + 5)
    if (end > body.length) throw new StreamBusError('MALFORMED_FRAME', `the change at byte ${start} is cut off`)
    const type = body[start]
    const partitionId = uint32At(body, start + 1)
    const payload = body.subarray(at, end)
    if (type === ChangeType.append) visitor.append(partitionId, payload, at)
    else if (type === ChangeType.logStart) visitor.logStart(partitionId, new ByteReader(payload).i64())
    else if (type === ChangeType.placement) visitor.placement?.(new ByteReader(payload).i64())
    else if (type !== ChangeType.members) {
      throw new StreamBusError('DATA_FORMAT_TOO_NEW', `a replica set's log holds a change of unknown type ${type}`)
    }
  }
}

/** Bytes beyond the end count as 0. A DataView would cost more than the rest of `readChanges`. */
function uint32At(bytes: Uint8Array, at: number): number {
  return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
}

export function memberChangeOf(body: Uint8Array): MemberChange | undefined {
  if (body[0] !== ChangeType.members) return undefined
  const reader = new ByteReader(body.subarray(changeHeaderBytes))
  return { type: reader.u8(), id: reader.i64(), result: readMembership(reader) }
}

export function partitionsOf(body: Uint8Array): number[] {
  const partitionIds: number[] = []
  const note = (partitionId: number): void => void partitionIds.push(partitionId)
  readChanges(body, { append: note, logStart: note })
  return partitionIds
}

export function referenceTo(body: Uint8Array): Uint8Array {
  if (body.length === 0) return emptyBody
  const reference = new Uint8Array(referenceBytes + Math.floor(body.length / referenceScale))
  const crc = crc32cOf(body)
  for (let at = 0; at < 4; at++) {
    reference[at] = body.length >>> (24 - 8 * at)
    reference[at + 4] = crc >>> (24 - 8 * at)
  }
  return reference
}

/** Checks that a body from another broker matches its reference, and that this release can read it. */
export function isBodyOf(reference: Uint8Array, body: Uint8Array): boolean {
  if (body.length === 0) return reference.length === 0
  if (reference.length !== referenceBytes + Math.floor(body.length / referenceScale)) return false
  if (uint32At(reference, 0) !== body.length || uint32At(reference, 4) !== crc32cOf(body)) return false
  try {
    let hasWholeBatches = true
    const append = (_id: number, { length }: Uint8Array): void => void (hasWholeBatches &&= length >= batchHeaderBytes)
    readChanges(body, { append, logStart: () => undefined, placement: () => undefined })
    memberChangeOf(body)
    return hasWholeBatches
  } catch (error) {
    if (StreamBusError.is(error)) return false
    throw error
  }
}
