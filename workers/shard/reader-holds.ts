/**
 * Decides what a partition keeps for its readers: unfinished jobs, and tombstones that a group has yet to read. What is
 * unknown is kept.
 * Runs on: shard worker. Touches: compaction's checkpoints (reads).
 */
import { hasQueues } from '#core/cluster/metadata/internal-topics.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { type Hold, holdOfAll, type NeedsReport, unheld } from '#core/coordinators/common/holds.js'
import { expiredOffset } from '../shared/segmented-log/compaction-checkpoint.js'
import type { Partition } from './partition.js'

export class ReaderHolds {
  report: NeedsReport = { knownMs: 0, nextPartitionId: 0, rows: new Map() }
  /** By partition id. A standby's readers are in the other region, whose points say what they need. */
  readonly ofPrimary = new Map<number, Hold>()
  private readonly image: () => MetadataImage | undefined

  constructor(image: () => MetadataImage | undefined) {
    this.image = image
  }

  of(partition: Partition): Hold {
    const { config, identity } = partition
    const closed = config.access === 'standby' ? (this.ofPrimary.get(identity.partitionId) ?? holdOfAll) : holdOfAll
    const hold = config.access === 'open' ? this.ofOpen(partition) : closed
    return config.keepsTombstonesForGroups ? hold : { ...hold, heldTombstoneOffset: unheld }
  }

  private ofOpen({ config, identity: { partitionId, isInternal }, log }: Partition): Hold {
    const image = this.image()
    const { knownMs, nextPartitionId, rows } = this.report
    const hasGroups = isInternal !== true && image?.topicByName('__consumer_offsets')?.isInternal === true
    const hasJobs = hasGroups && hasQueues(image)
    const { jobOffset = unheld, jobDueMs = unheld, groupOffset = unheld } = rows.get(partitionId) ?? {}
    // A reader that has appeared since the report may need all that was there then.
    const sinceMs = partitionId < nextPartitionId ? knownMs : 0
    const isRead = hasGroups && config.keepsTombstonesForGroups
    return {
      heldOffset: jobOffset === unheld && config.awaitsQueue ? 0 : jobOffset,
      heldMs: hasJobs && config.totalRetentionMs >= 0 ? Math.min(jobDueMs, sinceMs - config.totalRetentionMs) : unheld,
      heldTombstoneOffset: isRead
        ? Math.min(groupOffset, expiredOffset(log.compaction.checkpoint, config.deleteRetentionMs, sinceMs))
        : unheld,
    }
  }
}
