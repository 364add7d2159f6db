/**
 * Decides when a partition's commits go straight to its segment, so that the disk writes its records once. That pays
 * only while a few partitions fill the shard's commits, because each segment needs its own sync (decision 13).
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
/** Their syncs run one after the other, and every answer of the commit waits for all. */
const maxPartitions = 4

/** What a partition has written since the last review. */
interface Tally {
  sizeBytes: number
  commitCount: number
}

export class JournalBypass {
  private readonly journal: Journal
  private readonly volatileRing: Journal
  private readonly settler: Settler
  private readonly largeBytes: number
  /** The partitions that bypass the journal, or are switching. They leave together, because each switch is a pause. */
  private members: Partition[] = []
  /** Of the members, and of partitions with a large write. */
  private readonly tallies = new Map<Partition, Tally>()
  private commitCount = 0
  private committedBytes = 0

  constructor(journal: Journal, volatileRing: Journal, settler: Settler) {
    this.journal = journal
    this.volatileRing = volatileRing
    this.settler = settler
    this.largeBytes = Math.min(largeCommitBytes, journal.lapBytes / 64)
  }

  /** Call it after each commit. */
  committed(partitions: readonly Partition[], sizeBytes: number): void {
    for (const partition of partitions) this.count(partition)
    this.committedBytes += sizeBytes
    if (++this.commitCount < commitsPerReview) return
    if (this.members.length > 0 || this.tallies.size > 0) {
      this.review()
      this.tallies.clear()
    }
    this.commitCount = this.committedBytes = 0
  }

  private count(partition: Partition): void {
    const sizeBytes = partition.appendedBytes - partition.talliedBytes
    partition.talliedBytes = partition.appendedBytes
    const tally = this.tallies.get(partition)
    if (tally !== undefined) {
      tally.sizeBytes += sizeBytes
      tally.commitCount++
    } else if (sizeBytes >= this.largeBytes / 2 || partition.isBypassing) {
      this.tallies.set(partition, { sizeBytes, commitCount: 1 })
    }
  }

  private review(): void {
    this.members = this.members.filter((one) => this.settler.isHere(one) && (one.isBypassing || one.isSwitching))
    if (this.members.some(({ isSwitching }) => isSwitching)) return
    // Writes wait while the journal is settled, so add members only when settling holds them up anyway.
    if (this.settler.isUnderPressure && this.addMembers()) return
    if (!this.pays(this.members, shareToStay, this.largeBytes / 2)) for (const one of this.members) this.end(one)
  }

  /** Adds the fewest partitions with which the bypass pays. Returns false if there are no such. */
  private addMembers(): boolean {
    const chosen = [...this.members]
    const others = [...this.tallies].filter(([one]) => this.mayBegin(one))
    others.sort(([, one], [, other]) => one.sizeBytes - other.sizeBytes)
    while (!this.pays(chosen, shareToBegin, this.largeBytes)) {
      if (chosen.length === maxPartitions || others.length === 0) return false
      chosen.push(others.pop()![0])
    }
    for (const one of chosen.slice(this.members.length)) this.settler.switchRing(one, this.volatileRing)
    this.members = chosen
    return true
  }

  private pays(partitions: readonly Partition[], share: number, bytesPerSync: number): boolean {
    const tallies = partitions.flatMap((one) => this.tallies.get(one) ?? [])
    const sizeBytes = tallies.reduce((sum, one) => sum + one.sizeBytes, 0)
    const syncCount = tallies.reduce((sum, one) => sum + one.commitCount, 0)
    // A commit's first sync replaces the journal's. Further ones replace nothing, so they count double.
    const weight = commitsPerReview + 2 * Math.max(0, syncCount - commitsPerReview)
    return sizeBytes >= share * this.committedBytes && sizeBytes >= weight * bytesPerSync
  }

  private mayBegin(partition: Partition): boolean {
    const { ring, hasOnlyPlainBatches, isSwitching } = partition
    const fits = this.volatileRing.largestEntryBytes >= ring.largestEntryBytes
    return ring.isDurable && hasOnlyPlainBatches && !isSwitching && fits && this.settler.isHere(partition)
  }

  /** Brings the partition back into the journal. */
  end(partition: Partition): void {
    this.settler.switchRing(partition, this.journal)
  }
}
