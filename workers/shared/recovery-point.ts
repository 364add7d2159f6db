/**
 * A shard's recovery point: how far each partition's segments are known to be on disk and correct.
 * Runs on: shards (write), recovery (read, write). Touches: data/journals/shard-N.recovery-point.
 * It is synced and renamed before the journal's head advances, and bounds what the next start has to scan.
 *
 *  0        4          8        12        16                                crc32c of all before it
 *  +--------+----------+--------+---------+- - - rows of 48 bytes - - -+---------+
 *  | magic  | version  | rows   | zeros   |                            | u32     |
 *  | "SBRP" | u32 = 1  | u32    |         |                            |         |
 *  +--------+----------+--------+---------+- - - - - - - - - - - - - - +---------+
 *
 * row: topic id 16 bytes, partition i32, the key of its commit marks or 0 u32, log start offset u64, end offset u64,
 * position u64 in the segment that holds the end.
 *
 * Version 2 has the points of replica sets behind the rows (replica-set/set-point.ts), and their length in place of the
 * header's zeros. After them come the ids of partitions that were given up, u32 each. A file with neither is written
 * as version 1, which every release reads.
 */
import { readUint64LE, writeUint64LE } from '#core/base/bytes/int64.js'
import { type Uuid, uuidFromBytes, uuidToBytes } from '#core/base/bytes/uuid.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Crc32c } from '#core/storage/journal/commit-format.js'
import { decodeSetPoints, encodeSetPoints, type SetPoint } from '#core/cluster/replica-set/set-point.js'
import type { DurablePoint } from './segmented-log/durable-point.js'

export interface RecoveryPoint extends DurablePoint {
  readonly topicId: Uuid
  readonly partition: number
  readonly logStartOffset: number
}

export interface RecoveryPoints {
  readonly partitions: readonly RecoveryPoint[]
  readonly sets: readonly SetPoint[]
  /** Partitions whose copies here were deleted during the run. Their rows in the last recovery's file are void. */
  readonly givenUp?: readonly number[]
}

const magic = 0x50524253
const version = 2
const versionWithoutSets = 1
const headerBytes = 16
const rowBytes = 48

export function encodeRecoveryPoints(
  { partitions: points, sets, givenUp = [] }: RecoveryPoints,
  crc: Crc32c,
): Uint8Array {
  const setBytes = encodeSetPoints(sets)
  const bytes = new Uint8Array(headerBytes + points.length * rowBytes + setBytes.length + 4 * givenUp.length + 4)
  const view = new DataView(bytes.buffer)
  view.setUint32(0, magic, true)
  view.setUint32(4, sets.length + givenUp.length > 0 ? version : versionWithoutSets, true)
  view.setUint32(8, points.length, true)
  view.setUint32(12, setBytes.length, true)
  let at = headerBytes
  let topicId: Uuid | undefined
  for (const point of points) {
    // Most rows follow a row of the same topic, and copying its id is much faster than parsing it.
    if (point.topicId === topicId) bytes.copyWithin(at, at - rowBytes, at - rowBytes + 16)
    else uuidToBytes(point.topicId, bytes, at)
    topicId = point.topicId
    view.setInt32(at + 16, point.partition, true)
    view.setUint32(at + 20, point.markKey ?? 0, true)
    writeUint64LE(view, at + 24, point.logStartOffset)
    writeUint64LE(view, at + 32, point.endOffset)
    writeUint64LE(view, at + 40, point.position)
    at += rowBytes
  }
  bytes.set(setBytes, at)
  at += setBytes.length
  for (const partitionId of givenUp) {
    view.setUint32(at, partitionId, true)
    at += 4
  }
  view.setUint32(at, crc(bytes, 0, at), true)
  return bytes
}

/** Throws SEGMENT_DAMAGED when the file is not what was written, DATA_FORMAT_TOO_NEW for a newer version. */
export function decodeRecoveryPoints(bytes: Uint8Array, path: string, crc: Crc32c): RecoveryPoints {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  if (bytes.length < headerBytes + 4 || view.getUint32(0, true) !== magic) throw damaged(path, removeIt)
  if (view.getUint32(4, true) > version) {
    throw new StreamBusError(
      'DATA_FORMAT_TOO_NEW',
      `${path} has format ${view.getUint32(4, true)}; this version reads up to ${version}`,
    )
  }
  const rows = view.getUint32(8, true)
  const setsAt = headerBytes + rows * rowBytes
  const setsEnd = setsAt + view.getUint32(12, true)
  const end = bytes.length - 4
  if (end < setsEnd || view.getUint32(end, true) !== crc(bytes, 0, end)) {
    throw damaged(path, view.getUint32(4, true) === version ? keepIt : removeIt)
  }
  const points: RecoveryPoint[] = []
  for (let at = headerBytes; at < setsAt; at += rowBytes) {
    const markKey = view.getUint32(at + 20, true)
    points.push({
      topicId: uuidFromBytes(bytes, at),
      partition: view.getInt32(at + 16, true),
      logStartOffset: readUint64LE(view, at + 24),
      endOffset: readUint64LE(view, at + 32),
      position: readUint64LE(view, at + 40),
      ...(markKey === 0 ? {} : { markKey }),
    })
  }
  const givenUp = Array.from({ length: (end - setsEnd) >> 2 }, (_, index) => view.getUint32(setsEnd + 4 * index, true))
  return { partitions: points, sets: decodeSetPoints(bytes.subarray(setsAt, setsEnd)), givenUp }
}

const removeIt = 'Remove the file: the next start then verifies every segment from its beginning.'
const keepIt = "Don't remove the file: it holds votes and entries that other brokers rely on. Replace this broker."

function damaged(path: string, remedy: string): StreamBusError {
  return new StreamBusError('SEGMENT_DAMAGED', `${path} is damaged: its checksum does not match`, { remedy })
}

/** Key of a partition in maps. */
export function partitionKey(topicId: Uuid, partition: number): string {
  return `${topicId}-${partition}`
}
