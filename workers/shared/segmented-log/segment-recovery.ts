/**
 * Brings a segment's figures and indexes in line with its file after a restart.
 * Runs on: recovery and shards, when a log is opened. Touches: the segment's files.
 *
 *      trusted: known to be on disk                 untrusted: CRC and offsets are verified
 *  |-----------------------------------------|----------------------------|~~~~~~~|
 *  0         last index entry that is sound   recovery point               torn: cut off
 *            |------ headers are walked ------|
 *
 * Compaction leaves gaps between offsets, but only below the recovery point. Above it, a gap marks the end of the log.
 *
 * Index files are synced only when the segment is sealed, so their ends may be lost or blank. An entry counts if all
 * entries before it ascend. Both indexes get their entries at the same moment, so the walk starts at the last offset
 * entry that the time index has kept up with. Figures and entries then come out as if the process had never stopped.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { BatchScanner } from '#core/storage/log/batch-scanner.js'
import { damagedOffset, OffsetCheck } from './offset-check.js'
import type { Segment } from './segment.js'

export interface SegmentRecovery {
  /** Bytes that were read and verified above the trusted ones. */
  readonly verifiedBytes: number
  /** Bytes after the last whole batch. */
  readonly tornBytes: number
  /** True if the index files were changed. The caller must sync them, or old entries may come back after a crash. */
  readonly indexesChanged: boolean
  /** What was wrong with the first rejected batch. */
  readonly reason: string | undefined
}

/** What is known of a segment before it is read. */
export interface TrustedPart {
  readonly sizeBytes: number
  /**
   * The offset at its end, or undefined if unknown. In that case compaction may have left gaps anywhere in the segment.
   */
  readonly endOffset: number | undefined
  /** The next segment's base offset, which no batch may reach. */
  readonly limitOffset?: number
  /** The offset that the segment must reach, because a commit's mark says that it was on disk. */
  readonly markedOffset?: number
}

let scanner: BatchScanner | undefined

/** The thread's scanner for walks that end before the call returns. */
export function sharedScanner(): BatchScanner {
  scanner ??= new BatchScanner(256 * 1024)
  return scanner
}

/**
 * Walks the batches above the last valid index entry, and truncates the file after the last valid batch. Throws
 * SEGMENT_DAMAGED for damage in the trusted part or below `markedOffset`, and leaves the file as it is.
 */
export function recoverSegment(segment: Segment, trusted: TrustedPart, indexIntervalBytes: number): SegmentRecovery {
  const { endOffset, sizeBytes: trustedBytes } = trusted
  const fileBytes = segment.fileBytes()
  if (fileBytes < trustedBytes) throw lostTail(segment, fileBytes, trustedBytes)
  const walk = new SegmentWalk(segment, indexIntervalBytes, trusted.limitOffset ?? Number.POSITIVE_INFINITY)
  walk.restart(trustedBytes)
  walk.trusted(trustedBytes)
  if (endOffset !== undefined && segment.endOffset !== endOffset) {
    const where = `${segment.path}: its first ${trustedBytes} bytes, which were on disk,`
    throw new StreamBusError('SEGMENT_DAMAGED', `${where} end at offset ${segment.endOffset}, not ${endOffset}`)
  }
  const reason = walk.untrusted(trustedBytes, fileBytes, endOffset !== undefined)
  if (segment.endOffset < (trusted.markedOffset ?? 0)) throw lostCommit(segment, reason, trusted.markedOffset!)
  if (segment.sizeBytes < fileBytes) segment.cutFile()
  return {
    indexesChanged: segment.indexes().rewrite(),
    verifiedBytes: segment.sizeBytes - trustedBytes,
    tornBytes: fileBytes - segment.sizeBytes,
    reason,
  }
}

class SegmentWalk {
  private readonly segment: Segment
  private readonly indexIntervalBytes: number
  private readonly limitOffset: number

  constructor(segment: Segment, indexIntervalBytes: number, limitOffset: number) {
    this.limitOffset = limitOffset
    this.segment = segment
    this.indexIntervalBytes = indexIntervalBytes
  }

  /** Sets the figures back to an index entry that can be relied on. */
  restart(trustedBytes: number): void {
    const { segment } = this
    const index = segment.indexes()
    let entry = Math.min(index.offsetEntryFor(index.lastTimeRelativeOffset), index.offsetEntryCount - 1)
    while (entry >= 0 && index.offsetEntry(entry).position >= trustedBytes) entry--
    if (entry >= 0 && !this.entryIsTrue(entry, trustedBytes)) entry = -1
    segment.rewindTo(entry)
  }

  private entryIsTrue(entry: number, trustedBytes: number): boolean {
    const { segment } = this
    const { position, relativeOffset } = segment.indexes().offsetEntry(entry)
    return segment.withReader((read) => {
      const scan = sharedScanner().over(read, position, trustedBytes, 'headers')
      return scan.advance() && scan.batch.lastOffset === segment.baseOffset + relativeOffset
    })
  }

  trusted(trustedBytes: number): void {
    const { segment } = this
    const reason = this.walk(segment.sizeBytes, trustedBytes, 'headers', false)
    if (reason === undefined) return
    throw new StreamBusError(
      'SEGMENT_DAMAGED',
      `${segment.path}: the record batch at byte ${segment.sizeBytes} ${reason}, ` +
        `below the first ${trustedBytes} bytes, which were on disk`,
    )
  }

  /** Returns why it stopped before the end of the file. */
  untrusted(trustedBytes: number, fileBytes: number, isDense: boolean): string | undefined {
    return this.walk(trustedBytes, fileBytes, 'crc', isDense)
  }

  private walk(start: number, end: number, depth: 'headers' | 'crc', isDense: boolean): string | undefined {
    if (start === end) return undefined
    const { segment } = this
    const bounds = { path: segment.path, baseOffset: segment.baseOffset }
    return segment.withReader((read) => {
      const scan = sharedScanner().over(read, start, end, depth)
      const check = new OffsetCheck(segment.disk, { ...bounds, endOffset: 0, sizeBytes: end }, 'checked')
      while (scan.advance()) {
        const { baseOffset, lastOffset } = scan.batch
        if (baseOffset < segment.endOffset || (isDense && baseOffset > segment.endOffset)) {
          return `starts at offset ${baseOffset}, not ${segment.endOffset}`
        }
        const fits = isDense || check.accepts(scan.position, baseOffset, lastOffset + 1, scan.nextBaseOffset())
        if (!fits || lastOffset >= this.limitOffset) return damagedOffset
        segment.note(scan.batch, this.indexIntervalBytes)
      }
      return check.problemOf(scan)
    })
  }
}

function lostCommit(segment: Segment, reason: string | undefined, markedOffset: number): StreamBusError {
  const { path, sizeBytes, endOffset } = segment
  // The remedy goes into the message, because remedies aren't passed between threads.
  return new StreamBusError(
    'SEGMENT_DAMAGED',
    `${path}: the record batch at byte ${sizeBytes} ${reason ?? 'is missing'}, but offsets ${endOffset} to ` +
      `${markedOffset - 1} were on disk. Restore the data from a backup. To give up the records from offset ` +
      `${endOffset} on instead, truncate the file to ${sizeBytes} bytes and delete the partition's later segments`,
  )
}

function lostTail(segment: Segment, fileBytes: number, trustedBytes: number): StreamBusError {
  return new StreamBusError(
    'SEGMENT_DAMAGED',
    `${segment.path} has ${fileBytes} bytes, but ${trustedBytes} were on disk: its end was lost or cut off`,
  )
}
