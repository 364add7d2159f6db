/**
 * Brings the catalog's entry of one partition up to a cut: checks that the log continues it, and uploads what is new.
 * Runs on: the archive worker of the partition's leader. Touches: the log (reads), the store.
 */
import { Lease } from '#core/base/bytes/lease.js'
import { bytesOf, emptyEntry, isBefore, type PartitionEntry, type Row, trimmed } from '#core/archive/catalog.js'
import { withDamage } from '#core/archive/damaged-ranges.js'
import type { TopicConfig } from '#core/base/config/topic-config.js'
import { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { Cut } from '#core/threads/mailbox/archive-messages.js'
import { type Pace, sealBatches } from './blob-format.js'
import type { Logs } from './host.js'
import { chunkBytes, type Piece, type PieceRange, readPiece } from './log-pieces.js'
import type { Objects } from './objects.js'
import type { PackWriter } from './pack-writer.js'
import { started } from './tasks.js'

/** What the partitions of one round share. */
export interface UploadRound {
  readonly logs: Logs
  readonly objects: Objects
  readonly packs: PackWriter
  /** The number and time of the point. */
  readonly number: number
  readonly timeMs: number
  /** Resolves when so much of a backlog may be uploaded. */
  throttle(sizeBytes: number): Promise<void>
}

export interface CutPartition {
  readonly partitionId: number
  readonly config: TopicConfig
  readonly cut: Cut
  /** -1 unless the partition is tiered, and the metadata has its start. */
  readonly archiveStart: number
}

const maxTailMs = 3_600_000
export const maxTailRows = 128
/** A gain of this size may go straight into a chunk. A smaller one goes into the pack, which takes one request. */
const leastDirectBytes = 512 << 10

/** A backlog pays half of its price while it is read, and half while it is hashed. So neither comes in bursts. */
export function halfPaceOf(round: UploadRound): Pace {
  return (sizeBytes) => round.throttle(sizeBytes / 2)
}

export function isCompactable({ isCompacted, kind, hasDelays }: TopicConfig): boolean {
  return isCompacted || kind === 'streams' || hasDelays
}

export class PartitionUpload {
  /** It is valid after each step, so a failure of the log keeps what was uploaded before. */
  entry: PartitionEntry
  /** Whether it has read batches of transactions that the stored entry lacks. */
  hasTransactions = false
  private readonly round: UploadRound
  private readonly partition: CutPartition

  constructor(round: UploadRound, partition: CutPartition, stored: PartitionEntry) {
    this.round = round
    this.partition = partition
    this.entry = stored
  }

  /** Stops early once `isOverdue`, which leaves the entry behind. */
  async run(isOverdue: () => boolean): Promise<void> {
    const { cut, config } = this.partition
    if (this.entry.state === 'diverged') return
    if (this.entry.state === 'reset') await this.reset()
    this.update({ state: 'behind' })
    if (await this.hasDiverged()) return this.update({ state: 'diverged' })
    this.followStart()
    this.update({ leaderEpoch: cut.leaderEpoch })
    if (isOverdue() && this.entry.end < cut.end) return
    const largeBytes = Math.max(this.tailSpace(), leastDirectBytes)
    const lease = new Lease()
    const options = { maxBytes: largeBytes, lease }
    const first = this.entry.end < cut.end ? await this.read('raw', this.entry.end, cut.end, options) : undefined
    if ((first?.sizeBytes ?? 0) >= largeBytes && cut.stable > this.entry.chunkedEnd) {
      await this.uploadChunks(isOverdue, first!.hasTransactions ? undefined : { ...first!, lease })
    } else if (first !== undefined) {
      // A pack keeps its parts until it is full, and a pooled block may be far larger than its part.
      await this.addToTail({ ...first, parts: first.parts.map((part) => part.slice()) })
    }
    lease.end()
    while (this.entry.end < cut.end && !isOverdue())
      await this.addToTail(await this.read('raw', this.entry.end, cut.end))
    // Only a topic that doesn't sync each write may lack its newest records in a whole point.
    const isCurrent = this.entry.end >= (config.flush === 'commit' ? cut.highWatermark : cut.end)
    const stable = Math.max(this.entry.stable, Math.min(cut.stable, this.entry.end))
    this.update({ stable, state: isCurrent ? 'current' : 'behind' })
  }

  private update(changes: Partial<PartitionEntry>): void {
    this.entry = { ...this.entry, ...changes }
  }

  /** Keeps only what the log can't provide any more. */
  private async reset(): Promise<void> {
    const { cut, archiveStart } = this.partition
    const end = archiveStart < 0 ? 0 : Math.min(cut.start, this.entry.chunkedEnd)
    const all = end === 0 ? [] : await this.round.objects.allChunks(this.entry)
    const rows = all.filter(({ baseOffset }) => baseOffset < end)
    const chunks = rows.map((row) => (row.endOffset <= end ? row : { ...row, endOffset: end, records: undefined }))
    this.entry = { ...emptyEntry, start: Math.min(this.entry.start, end), chunkedEnd: end, stable: end, end, chunks }
  }

  /** A log loses its end when a set is recovered from one copy, or a damaged file is given up. */
  async hasDiverged(): Promise<boolean> {
    const { partitionId, cut, config } = this.partition
    const { last, end, chunkedEnd, leaderEpoch } = this.entry
    if (cut.highWatermark < end || (await this.isEndReplaced())) return true
    if (last === undefined || last.offset < cut.start || (cut.end === end && cut.leaderEpoch === leaderEpoch))
      return false
    if (last.offset < chunkedEnd && isCompactable(config)) return false
    if (last.offset < cut.cleanOffset) return false
    const bytes = await this.round.logs.read(partitionId, last.offset, 'raw', 1)
    const batch = bytes.length === 0 ? undefined : new RecordBatchView(bytes)
    // A copy that was filled from a compacted one may have an empty batch there.
    return batch !== undefined && batch.recordCount > 0 && (batch.baseOffset !== last.offset || batch.crc !== last.crc)
  }

  /** Whether a later leader has written the last archived offset. This also works for markers and compacted batches. */
  async isEndReplaced(): Promise<boolean> {
    const { partitionId, cut } = this.partition
    const { end, leaderEpoch } = this.entry
    if (leaderEpoch < 0 || cut.leaderEpoch <= leaderEpoch || end <= cut.start) return false
    const bytes = await this.round.logs.read(partitionId, end - 1, 'raw', 1)
    const batch = bytes.length === 0 ? undefined : new RecordBatchView(bytes)
    return batch !== undefined && batch.baseOffset < end && batch.partitionLeaderEpoch > leaderEpoch
  }

  private followStart(): void {
    const { cut, archiveStart, config } = this.partition
    const { chunkedEnd, floor, leaderEpoch, uncompactedEnd } = this.entry
    const { number } = this.round
    // Without compaction, nothing would ever remove the archived values that the log has dropped.
    const wasCompacted = cut.cleanOffset > 0 && !isCompactable(config) && archiveStart < 0
    if (leaderEpoch < 0) {
      // A standby may have values from a lost archive, whose tombstones the log has dropped.
      const rewritten = cut.cleanOffset > 0 ? { number, endOffset: cut.cleanOffset } : undefined
      this.update({ floor: cut.end, leaderEpoch: cut.leaderEpoch, rewritten })
    } else if (cut.cleanOffset > Math.max(chunkedEnd, floor) || (wasCompacted && uncompactedEnd === undefined)) {
      // If compaction ran while nothing was archived, tombstones for the archived values may be gone.
      const rewritten = { number, endOffset: cut.end }
      this.entry = { ...emptyEntry, floor: cut.end, leaderEpoch: cut.leaderEpoch, rewritten }
    }
    if (wasCompacted) this.update({ uncompactedEnd: uncompactedEnd ?? chunkedEnd })
    else if (uncompactedEnd !== undefined && isCompactable(config)) this.update({ uncompactedEnd: undefined })
    // An archive that was begun anew lacks what was only in the old one.
    const hasOlder = archiveStart >= 0 && chunkedEnd >= cut.start
    this.entry = trimmed(this.entry, hasOlder ? Math.min(archiveStart, cut.end) : cut.start)
  }

  /** Retention and compaction wait for chunks, so a topic with small limits gets small ones. */
  private tailLimits(): { readonly sizeBytes: number; readonly ageMs: number } {
    const { config } = this.partition
    const isWaiting = config.isTiered || isCompactable(config)
    const lowest = (usual: number, ...limits: number[]): number =>
      isWaiting ? Math.min(usual, ...limits.filter((limit) => limit >= 0)) : usual
    return {
      sizeBytes: lowest(chunkBytes, config.segmentBytes),
      ageMs: lowest(maxTailMs, config.segmentMs, config.isTiered ? config.retentionMs : config.maxCompactionLagMs),
    }
  }

  private tailSpace(): number {
    return this.tailLimits().sizeBytes - bytesOf(this.entry.tail)
  }

  /** Whether a chunk should replace the tail. A damaged one should, and one with a part from before point `number`. */
  isChunkDue(number: number): boolean {
    const { tail, tailSinceMs, chunkedEnd, state, damaged, uncompactedEnd = 0 } = this.entry
    if (state !== 'current' || tail.length === 0 || this.partition.cut.stable <= chunkedEnd) return false
    if (damaged?.some(({ endOffset }) => endOffset > chunkedEnd) === true) return true
    const isOld = this.round.timeMs - tailSinceMs >= this.tailLimits().ageMs || isBefore(tail[0]!, number)
    return isOld || tail.length >= maxTailRows || this.tailSpace() <= 0 || chunkedEnd < uncompactedEnd
  }

  /** Reads the next chunk while the last one is being stored. */
  async uploadChunks(isOverdue: () => boolean, first?: Piece & { readonly lease: Lease }): Promise<void> {
    const { stable } = this.partition.cut
    let storing: Promise<void> | undefined
    try {
      for (let offset = this.entry.chunkedEnd; offset < stable && (storing === undefined || !isOverdue());) {
        const lease = new Lease()
        const piece = await this.read('committed', offset, stable, { known: first?.parts, lease })
        offset = piece.facts.endOffset
        const leases = first !== undefined && offset >= first.facts.endOffset ? [lease, first.lease] : [lease]
        if (leases.length > 1) first = undefined
        await storing
        storing = started(this.addChunk(piece).then(() => leases.forEach((one) => one.end())))
      }
    } finally {
      await storing
    }
  }

  private async addChunk({ parts, facts, last }: Piece): Promise<void> {
    const { objects, number, timeMs } = this.round
    const pace = this.paceAt(facts.baseOffset)
    const row: Row = { ...(await objects.put(number, sealBatches(parts, objects.key), pace)), ...facts }
    const { pages, chunks, tail, stable, end } = this.entry
    this.entry = withDamage(this.entry, row)
    this.update({
      ...(pages.length + chunks.length === 0 && { verifiedMs: timeMs }),
      chunks: [...chunks, row],
      tail: tail.filter(({ endOffset }) => endOffset > row.endOffset),
      tailSinceMs: timeMs,
      chunkedEnd: row.endOffset,
      stable: Math.max(stable, row.endOffset),
      ...(row.endOffset > end && { end: row.endOffset, last }),
    })
  }

  private async addToTail(piece: Piece): Promise<void> {
    await this.paceAt(piece.facts.baseOffset)?.(piece.sizeBytes)
    const row = await this.round.packs.add(piece)
    const { tail, tailSinceMs, last } = this.entry
    const sinceMs = tail.length === 0 ? this.round.timeMs : tailSinceMs
    this.update({ tail: [...tail, row], tailSinceMs: sinceMs, end: row.endOffset, last: piece.last ?? last })
  }

  /** New records never wait, because the age of the newest point is what the archive promises. */
  private paceAt(offset: number): Pace | undefined {
    return offset < this.entry.floor ? halfPaceOf(this.round) : undefined
  }

  private async read(
    view: 'committed' | 'raw',
    fromOffset: number,
    endOffset: number,
    options: Pick<PieceRange, 'maxBytes' | 'known' | 'lease'> = {},
  ): Promise<Piece> {
    const { partitionId } = this.partition
    const { logs, timeMs } = this.round
    const pace = this.paceAt(fromOffset)
    const piece = await readPiece(logs, { partitionId, view, fromOffset, endOffset, timeMs, pace, ...options })
    this.hasTransactions ||= piece.hasTransactions && piece.facts.endOffset > this.entry.end
    return piece
  }
}
