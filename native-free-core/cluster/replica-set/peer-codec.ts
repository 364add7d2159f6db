/**
 * The bytes of a PeerMessage. Bodies come last, so that a sender copies them only once.
 * Runs on: shard worker. Touches: the bytes it is given. Big-endian.
 *
 *   kind u8 | set id i32 | from i64 | to i64 | the fields of its kind | count u32, lengths u32 | bodies
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type PartitionBounds, type PeerContent, type PeerMessage, leadershipPreferences } from './peer-message.js'

const kinds = ['raft', 'pull', 'pulled', 'standing', 'inSync', 'expired', 'quiesce'] as const
const head = new ByteWriter()

/** The parts, to be sent one after another. The first is valid until the next call. */
export function encodePeerMessage({ setId, from, to, content }: PeerMessage): Uint8Array[] {
  head.reset().u8(kinds.indexOf(content.kind))
  head.i32(setId)
  head.i64(from)
  head.i64(to)
  const bodies = writeContent(content)
  head.count(bodies.length)
  for (const { length } of bodies) head.u32(length)
  return [head.written(), ...bodies]
}

function writeContent(content: PeerContent): readonly Uint8Array[] {
  switch (content.kind) {
    case 'raft':
      head.blob(content.bytes)
      return content.bodies
    case 'pull':
      head.i64(content.imageVersion)
      writeBounds(content.bounds)
      return []
    case 'pulled':
      head.i64(content.completeIndex)
      head.blob(content.reference)
      writeBounds(content.bounds)
      return [content.body]
    case 'standing':
    case 'quiesce':
      head.i64(content.appliedIndex)
      head.i64(content.records)
      head.u8(leadershipPreferences.indexOf(content.wish))
      return []
    case 'expired':
      head.i64(content.placementVersion)
      head.count(content.offsets.length)
      for (const { partitionId, offset } of content.offsets) {
        head.u32(partitionId)
        head.i64(offset)
      }
      return []
    case 'inSync':
      return []
  }
}

function writeBounds(bounds: readonly PartitionBounds[]): void {
  head.count(bounds.length)
  for (const { partitionId, logStartOffset, highWatermark } of bounds) {
    head.u32(partitionId)
    head.i64(logStartOffset)
    head.i64(highWatermark)
  }
}

/**
 * The message holds views into `bytes`. Returns undefined if they are malformed, or of a kind that this release doesn't
 * know.
 */
export function decodePeerMessage(bytes: Uint8Array, slot: number): PeerMessage | undefined {
  try {
    const reader = new ByteReader(bytes)
    const kind = kinds[reader.u8()]
    const [setId, from, to] = [reader.i32(), reader.i64(), reader.i64()]
    const content = kind && readContent(kind, reader, bytes)
    return content && { slot, setId, from, to, content }
  } catch (error) {
    if (StreamBusError.is(error)) return undefined
    throw error
  }
}

function readContent(kind: PeerContent['kind'], reader: ByteReader, bytes: Uint8Array): PeerContent | undefined {
  switch (kind) {
    case 'raft':
      return { kind, bytes: reader.blob(), bodies: readBodies(reader, bytes) }
    case 'pull':
      return { kind, imageVersion: reader.i64(), bounds: readBounds(reader) }
    case 'pulled': {
      const fields = { kind, completeIndex: reader.i64(), reference: reader.blob(), bounds: readBounds(reader) }
      const [body] = readBodies(reader, bytes)
      return body && { ...fields, body }
    }
    case 'standing':
    case 'quiesce':
      return {
        kind,
        appliedIndex: reader.i64(),
        records: reader.i64(),
        wish: leadershipPreferences[reader.u8()] ?? 'declines',
      }
    case 'expired': {
      const one = () => ({ partitionId: reader.u32(), offset: reader.i64() })
      return { kind, placementVersion: reader.i64(), offsets: Array.from({ length: reader.count() }, one) }
    }
    case 'inSync':
      return { kind }
  }
}

function readBounds(reader: ByteReader): PartitionBounds[] {
  const one = () => ({ partitionId: reader.u32(), logStartOffset: reader.i64(), highWatermark: reader.i64() })
  return Array.from({ length: reader.count() }, one)
}

/** A truncated body is caught later, because it won't match its reference. */
function readBodies(reader: ByteReader, bytes: Uint8Array): Uint8Array[] {
  const count = reader.count()
  const bodies: Uint8Array[] = []
  for (let at = reader.position + 4 * count; bodies.length < count; at += bodies.at(-1)!.length) {
    bodies.push(bytes.subarray(at, at + reader.u32()))
  }
  return bodies
}
