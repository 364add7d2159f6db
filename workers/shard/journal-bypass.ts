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
const maxQuietReviews = 8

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
  /** The partitions that bypass the journal or are switching, and for how many reviews each has been quiet. */
  private readonly members = new Map<Partition, number>()
  /** They join if that pays at the next review too. Each switch is a pause, so a passing load must not cause one. */
  private candidates: Partition[] = []
  /** Of members, candidates, and partitions with a large write. */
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
    if (this.members.size + this.candidates.length + this.tallies.size > 0) {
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
    } else if (sizeBytes >= this.largeBytes / 2 || partition.isBypassing || this.candidates.includes(partition)) {
      this.tallies.set(partition, { sizeBytes, commitCount: 1 })
    }
  }

  private review(): void {
    const { settler, largeBytes } = this
    for (const one of this.members.keys()) {
      if (!settler.isHere(one) || !(one.isBypassing || one.isSwitching)) this.members.delete(one)
    }
    const members = [...this.members.keys()]
    const candidates = this.candidates.splice(0).filter((one) => this.mayBegin(one))
    if (members.some(({ isSwitching }) => isSwitching)) return
    const isConfirmed = candidates.length > 0 && this.pays([...members, ...candidates], shareToBegin, largeBytes)
    // Writes wait while the journal is settled, so begin only when a large round is due anyway.
    if (isConfirmed && settler.isUnderPressure) {
      for (const one of candidates) this.begin(one)
      return
    }
    this.candidates = this.candidatesBeside(members)
    const isPaying = this.pays(members, shareToStay, largeBytes / 2)
    for (const [one, quietCount] of this.members) {
      const { sizeBytes = 0, commitCount = 1 } = this.tallies.get(one) ?? {}
      this.members.set(one, sizeBytes / commitCount < largeBytes / 2 ? quietCount + 1 : 0)
      if (!isPaying || this.members.get(one) === maxQuietReviews) this.end(one)
    }
  }

  /** Returns the fewest further partitions with which the bypass would pay, or none. */
  private candidatesBeside(members: readonly Partition[]): Partition[] {
    const chosen = [...members]
    const others = [...this.tallies].filter(([one]) => this.mayBegin(one))
    others.sort(([, one], [, other]) => one.sizeBytes - other.sizeBytes)
    while (!this.pays(chosen, shareToBegin, this.largeBytes)) {
      if (chosen.length === maxPartitions || others.length === 0) return []
      chosen.push(others.pop()![0])
    }
    return chosen.slice(members.length)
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

  private begin(partition: Partition): void {
    this.members.set(partition, 0)
    // The switch waits for a recovery point, which stores the key.
    partition.log.markKey ||= Number.parseInt(this.journal.runId.slice(0, 8), 16) || 1
    this.settler.switchRing(partition, this.volatileRing)
  }

  /** Brings the partition back into the journal. */
  end(partition: Partition): void {
    this.settler.switchRing(partition, this.journal)
  }
}
