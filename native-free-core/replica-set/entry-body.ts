/**
 * The body of a set's entry: all that one turn of the leader changed in the set's partitions. Raft sees only a
 * reference to it.
 * Runs on: shards, recovery. Touches: the bytes it is given. Big-endian.
 *
 * body:      changes, one after another:  type u8 | partition id u32 | length u32 | payload
 * payload:   of append, one record batch with its final offsets; of logStart, the offset as i64
 * reference: length of the body u32 | its CRC-32C u32. An empty body has an empty reference.
 */
import { ByteReader } from '../bytes/byte-reader.js'
import { ByteWriter } from '../bytes/byte-writer.js'
import { StreamBusError } from '../errors/streambus-error.js'
import { crc32cOf } from '../log/crc32c.js'

const ChangeType = { append: 1, logStart: 2 } as const
export const changeHeaderBytes = 9
export const emptyBody: Uint8Array = new Uint8Array(0)

export class BodyWriter {
  private readonly writer = new ByteWriter()

  get sizeBytes(): number {
    return this.writer.position
  }

  /** Returns the copy of the batch, which may be changed until the next call. */
  append(partitionId: number, batch: Uint8Array): Uint8Array {
    this.begin(ChangeType.append, partitionId, batch.length).raw(batch)
    return this.writer.written().subarray(-batch.length)
  }

  logStart(partitionId: number, offset: number): void {
    this.begin(ChangeType.logStart, partitionId, 8).i64(offset)
  }

  private begin(type: number, partitionId: number, payloadBytes: number): ByteWriter {
    const { writer } = this
    writer.u8(type)
    writer.u32(partitionId)
    writer.u32(payloadBytes)
    return writer
  }

  /** Returns the body and begins the next. */
  take(): Uint8Array {
    const body = this.writer.copy()
    this.writer.reset()
    return body
  }
}

export interface ChangeVisitor {
  /** The batch begins at byte `at` of the body. */
  append(partitionId: number, batch: Uint8Array, at: number): void
  logStart(partitionId: number, offset: number): void
}

export function readChanges(body: Uint8Array, visitor: ChangeVisitor): void {
  for (const reader = new ByteReader(body); reader.remainingBytes > 0; ) {
    const type = reader.u8()
    const partitionId = reader.u32()
    const payload = reader.blob()
    if (type === ChangeType.append) visitor.append(partitionId, payload, reader.position - payload.length)
    else if (type === ChangeType.logStart) visitor.logStart(partitionId, new ByteReader(payload).i64())
    else throw new StreamBusError('DATA_FORMAT_TOO_NEW', `a replica set's log holds a change of unknown type ${type}`)
  }
}

export function partitionsOf(body: Uint8Array): number[] {
  const partitionIds: number[] = []
  const note = (partitionId: number): void => void partitionIds.push(partitionId)
  readChanges(body, { append: note, logStart: note })
  return partitionIds
}

export function referenceTo(body: Uint8Array): Uint8Array {
  if (body.length === 0) return emptyBody
  const writer = new ByteWriter(8)
  writer.u32(body.length)
  writer.u32(crc32cOf(body))
  return writer.written()
}

export function refersTo(reference: Uint8Array, body: Uint8Array): boolean {
  const expected = referenceTo(body)
  return reference.length === expected.length && expected.every((byte, index) => byte === reference[index])
}
