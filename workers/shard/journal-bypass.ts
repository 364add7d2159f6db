/**
 * Decides when a partition's commits go straight to its segment, so that the disk writes its records once. That pays
 * only while one partition fills the shard's commits, because each segment needs a sync of its own (decision 13).
 * Runs on: shard worker of a standalone broker. Touches: nothing; RingSwitch moves the partition between the rings.
 *
 * Invariant: a partition changes its ring only once a recovery point covers all of its records. So replaying the
 * journal never cuts records that only a segment holds.
 */
import type { Journal } from '../shared/journal.js'
import type { Partition } from './partition.js'
import type { Settler } from './settler.js'

const commitsPerReview = 16
/** A sync that also allocates blocks costs about as much as writing this much a second time. */
const largeCommitBytes = 256 * 1024
const shareToBegin = 0.9
const shareToStay = 0.5

export class JournalBypass {
  private readonly journal: Journal
  private readonly volatileRing: Journal
  private readonly settler: Settler
  private readonly largeBytes: number
  /** The partition that bypasses the journal, or may do so next. */
  private watched: Partition | undefined
  private watchedFromBytes = 0
  private commitCount = 0
  private committedBytes = 0

  constructor(journal: Journal, volatileRing: Journal, settler: Settler) {
    this.journal = journal
    this.volatileRing = volatileRing
    this.settler = settler
    this.largeBytes = Math.min(largeCommitBytes, journal.lapBytes / 64)
  }

  /** Call it after each commit, with one of its partitions. */
  committed(partition: Partition, sizeBytes: number): void {
    this.committedBytes += sizeBytes
    if (++this.commitCount < commitsPerReview) return
    if (this.watched !== undefined && !this.watched.isSwitching) this.review(this.watched)
    if (!this.isBusyWith(this.watched)) this.watched = partition
    this.watchedFromBytes = this.watched!.appendedBytes
    this.commitCount = this.committedBytes = 0
  }

  private isBusyWith(partition: Partition | undefined): boolean {
    return partition !== undefined && this.settler.isHere(partition) && (partition.isBypassing || partition.isSwitching)
  }

  private review(partition: Partition): void {
    if (!this.settler.isHere(partition)) return
    const sizeBytes = partition.appendedBytes - this.watchedFromBytes
    const share = sizeBytes / this.committedBytes
    const meanBytes = sizeBytes / commitsPerReview
    if (partition.isBypassing) {
      if (share < shareToStay || meanBytes < this.largeBytes / 2) this.end(partition)
    } else if (share >= shareToBegin && meanBytes >= this.largeBytes && this.mayBegin(partition)) {
      this.settler.switchRing(partition, this.volatileRing)
    }
  }

  /** Writes wait while the journal is settled, so begin only when settling holds them up anyway. */
  private mayBegin({ ring, hasOnlyPlainBatches }: Partition): boolean {
    const fits = this.volatileRing.largestEntryBytes >= ring.largestEntryBytes
    return ring.isDurable && hasOnlyPlainBatches && fits && this.settler.isUnderPressure
  }

  /** Brings the partition back into the journal. */
  end(partition: Partition): void {
    this.settler.switchRing(partition, this.journal)
  }
}
