/**
 * Tracks the image version up to which everything deleted is gone from this shard's journal and folders, even after a
 * power cut. The ids of those topics then need not be remembered.
 * Runs on: shard worker, after its turns. Touches: its journal's superblock, and that once in `clearAfterMs` at most.
 *
 * What can name a deleted topic, and when it can't any more:
 *
 * | names it                          | until                                                                  |
 * |-----------------------------------|------------------------------------------------------------------------|
 * | an entry of the journal           | both copies of the superblock have a head behind it                    |
 * | its folder, before it was renamed | the folder above is synced: before the head passes its delete entry    |
 * | what an earlier run left          | recovery is over: journals empty, folders renamed, names synced        |
 * | what a failed write or sync left  | the next start: a shard that is offline says nothing                   |
 */
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { Shard } from './shard.js'

/** A journal position past every entry of the topics that this image or an earlier one deleted. */
interface Mark {
  readonly version: number
  readonly position: number
  /** When to force settling, however little there is to settle. */
  readonly dueMs: number
}

export class PurgeTracker {
  private readonly shard: Shard
  private readonly clearAfterMs: number
  /** The version that was last reported as cleared. */
  private clearedVersion = -1
  /** The newest applied image, if it or an earlier one deleted something that may still be here. */
  private wantedVersion = -1
  /** There is one mark at a time, so purging causes a disk write at most once per `clearAfterMs`. */
  private mark: Mark | undefined

  constructor(shard: Shard, clearAfterMs: number) {
    this.shard = shard
    this.clearAfterMs = clearAfterMs
  }

  /**
   * Call it once every partition that `image` lacks is closed here, and every other one is open or listed as unopened.
   */
  applied({ version, deletedTopics }: MetadataImage): void {
    const last = deletedTopics.at(-1)
    if (last !== undefined && last.version > this.clearedVersion) this.want(version)
  }

  /** Call it once the partitions that images up to this version removed are closed. */
  want(version: number): void {
    this.wantedVersion = version
  }

  /**
   * Call it after each turn, with a monotonic clock. Returns the version up to which everything is gone, or undefined
   * if that hasn't changed.
   */
  step(nowMs: number): number | undefined {
    if (this.wantedVersion <= this.clearedVersion || this.shard.failure !== undefined) return undefined
    this.mark ??= this.markNow(nowMs)
    if (this.mark === undefined) return undefined
    const { version, position, dueMs } = this.mark
    const { journal } = this.shard
    if (nowMs >= dueMs && journal.reclaimedPosition < position) this.hurry(position)
    if (journal.reclaimedPosition < position) return undefined
    this.mark = undefined
    this.clearedVersion = version
    return version
  }

  /** Returns undefined while some entry isn't committed yet. */
  private markNow(nowMs: number): Mark | undefined {
    const { journal, commit, unopened } = this.shard
    // The name of an unopened partition may still be on a deleted topic's folder.
    if (unopened.size > 0 || commit.hasMetadataEntries || journal.hasOpenCommit) return undefined
    return { version: this.wantedVersion, position: journal.committedPosition, dueMs: nowMs + this.clearAfterMs }
  }

  private hurry(position: number): void {
    const { journal, settler } = this.shard
    if (journal.headPosition < position) return settler.settleUpTo(position)
    try {
      journal.repeatHead()
    } catch (error) {
      this.shard.takeOffline(error)
    }
  }
}
