/**
 * Records how far a log is compacted, and since when. If the checkpoint is damaged, another pass runs and tombstones
 * stay longer.
 * Runs on: shards. Touches: the bytes it is given. Big-endian.
 *
 *   crc u32 | format u8 | clean i64 | wanted i64 | unique i64 | tombstone i64 | count u32 | (offset i64, time i64)...
 *   | removed i64, which 0.26 and earlier don't write
 */
import { ByteReader } from '#core/base/bytes/byte-reader.js'
import { ByteWriter } from '#core/base/bytes/byte-writer.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { crc32cOf } from '#core/storage/log/crc32c.js'

/** Since `timeMs`, the log has held no record that a tombstone below `offset` deletes. */
interface Milestone {
  readonly offset: number
  readonly timeMs: number
}

export interface CompactionCheckpoint {
  /** Where the last complete pass ended. */
  readonly cleanOffset: number
  /** The end offset that the most recently started pass aimed for. */
  readonly wantedOffset: number
  /** See CompactionResult for these two. */
  readonly uniqueOffset: number
  readonly tombstoneOffset: number
  /** By ascending offset. */
  readonly milestones: readonly Milestone[]
  /** Tombstones below it may be gone. It is stored before any of them is removed. */
  readonly removedOffset: number
}

export const neverCompacted: CompactionCheckpoint = {
  cleanOffset: 0,
  wantedOffset: 0,
  uniqueOffset: 0,
  tombstoneOffset: -1,
  milestones: [],
  removedOffset: 0,
}

const format = 1
const crcBytes = 4
const milestonesPerRetention = 16

/** Tombstones below the result have been the only trace of their keys for `retentionMs`. */
export function expiredOffset({ milestones }: CompactionCheckpoint, retentionMs: number, nowMs: number): number {
  return Math.max(0, ...milestones.filter(({ timeMs }) => timeMs + retentionMs <= nowMs).map(({ offset }) => offset))
}

/**
 * Adds a milestone if one is due. Milestones are spaced out, so that they stay few however often the log is compacted.
 */
export function withMilestone(old: CompactionCheckpoint, retentionMs: number, nowMs: number): CompactionCheckpoint {
  const last = old.milestones.at(-1)
  if (!Number.isFinite(nowMs) || old.uniqueOffset <= (last?.offset ?? 0)) return old
  if (last !== undefined && Math.abs(nowMs - last.timeMs) < retentionMs / milestonesPerRetention) return old
  const all = [...old.milestones, { offset: old.uniqueOffset, timeMs: Math.ceil(nowMs) }]
  return { ...old, milestones: all.slice(-2 * milestonesPerRetention) }
}

export function encodeCheckpoint(checkpoint: CompactionCheckpoint): Uint8Array {
  const { cleanOffset, wantedOffset, uniqueOffset, tombstoneOffset, milestones } = checkpoint
  const writer = new ByteWriter()
  writer.u32(0)
  writer.u8(format)
  for (const offset of [cleanOffset, wantedOffset, uniqueOffset, tombstoneOffset]) writer.i64(offset)
  writer.count(milestones.length)
  for (const { offset, timeMs } of milestones) {
    writer.i64(offset)
    writer.i64(timeMs)
  }
  writer.i64(checkpoint.removedOffset)
  const bytes = writer.written().slice()
  new DataView(bytes.buffer).setUint32(0, crc32cOf(bytes, crcBytes))
  return bytes
}

/** Returns undefined for a checkpoint that is damaged or has another format. */
export function decodeCheckpoint(bytes: Uint8Array): CompactionCheckpoint | undefined {
  try {
    const reader = new ByteReader(bytes)
    if (reader.u32() !== crc32cOf(bytes, crcBytes) >>> 0 || reader.u8() !== format) return undefined
    const fields = {
      cleanOffset: reader.i64(),
      wantedOffset: reader.i64(),
      uniqueOffset: reader.i64(),
      tombstoneOffset: reader.i64(),
      milestones: Array.from({ length: reader.count() }, () => ({ offset: reader.i64(), timeMs: reader.i64() })),
    }
    // No tombstone expires above the last milestone.
    const removedOffset = reader.remainingBytes > 0 ? reader.i64() : (fields.milestones.at(-1)?.offset ?? 0)
    return { ...fields, removedOffset }
  } catch (error) {
    if (StreamBusError.is(error)) return undefined
    throw error
  }
}
