/**
 * Decides when a shard in a cluster reports to main, and what.
 * Runs on: shard worker, after its turns. Touches: its sets (reads), the journal's superblock.
 */
import type { ShardReport } from '#core/cluster/reports/shard-report.js'
import { nextTickAfter } from '#core/cluster/replica-set/set-ticker.js'
import { PurgeTracker } from '../purge-tracker.js'
import type { Placement } from '../placement.js'
import type { Shard } from '../shard.js'

const intervalMs = 250
/** The interval while all sets are quiet. Main considers a shard down after twice that. */
const quietIntervalMs = 1000

export class Reporter {
  private readonly number: number
  private readonly shard: Shard
  private readonly placement: Placement
  private readonly purgeTracker: PurgeTracker
  /** Copies that were given up by this version are gone from the journal and from the recovery points. */
  private clearedVersion = 0
  /** Like `clearedVersion`, but for their folders. An earlier run may have left some. */
  private freedVersion = -1
  private followedVersion = -1
  private reportedMs = Number.NEGATIVE_INFINITY
  private lastChangeCount = -1
  private caughtUpBytes = 0

  constructor(number: number, shard: Shard, placement: Placement) {
    this.number = number
    this.shard = shard
    this.placement = placement
    this.purgeTracker = new PurgeTracker(shard, 0)
  }

  /** When to call `step` even if the shard has nothing else to do. */
  get nextMs(): number {
    const { isQuiet, placementVersion } = this.shard.sets!
    const isSettled = isQuiet && this.followedVersion === placementVersion
    return isSettled ? nextTickAfter(this.reportedMs, quietIntervalMs) : this.reportedMs + intervalMs
  }

  /** Returns undefined if no report is due. */
  step(nowMs: number): ShardReport | undefined {
    const { gate, failure } = this.shard
    const { byId, moves, budget } = this.shard.sets!
    this.follow(nowMs)
    let news = this.followedVersion + moves.readyCount + (failure !== undefined || gate.reserve.isReached ? 1 : 0)
    for (const set of byId.values()) news += set.changeCount
    if (news === this.lastChangeCount && nowMs < this.nextMs) return undefined
    this.lastChangeCount = news
    this.reportedMs = nowMs
    for (const set of byId.values()) this.caughtUpBytes += set.takeCaughtUpBytes()
    return {
      shard: this.number,
      followedVersion: this.followedVersion,
      trouble: failure !== undefined ? 'disk failed' : gate.reserve.isReached ? 'disk full' : undefined,
      copies: Array.from(byId.values(), (set) => set.report(nowMs)),
      moves: failure === undefined ? moves.report() : [],
      pulledBytes: budget.pulledBytes + this.caughtUpBytes,
    }
  }

  private follow(nowMs: number): void {
    const { openedVersion, image, placementVersion } = this.shard.sets!
    if (this.followedVersion === placementVersion || openedVersion < image.version || this.shard.failure) return
    const { givenUpVersion, hasDeletedFolders } = this.placement
    if (givenUpVersion > this.clearedVersion) this.purgeTracker.want(givenUpVersion)
    this.clearedVersion = this.purgeTracker.step(nowMs) ?? this.clearedVersion
    if (!hasDeletedFolders) this.freedVersion = this.clearedVersion
    if (this.freedVersion >= givenUpVersion) this.followedVersion = placementVersion
  }
}
