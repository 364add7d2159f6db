/**
 * Cuts a partition for a point of the archive: reports where its log ends, once this broker is known to lead it.
 * Runs on: shard worker. Touches: the partition, the reply port.
 */
import type { Completion } from '#core/storage/replica/completions.js'
import { type Cut, cutFields } from '#core/threads/mailbox/archive-messages.js'
import type { Partition } from './partition.js'
import type { ReplyPort } from './reply-port.js'
import type { Shard } from './shard.js'

export function cutPartition(shard: Shard, partition: Partition, port: ReplyPort, requestId: number): void {
  // If only the next write did this, a waiting reader would be reset past its records. The next cut retries a refusal.
  partition.skipToStart()
  // Whatever was accepted before the partition closed is agreed by the time of the answer.
  const isClosed = partition.config.access !== 'open' || !shard.coordinators.isPrimary
  // Otherwise a successor with older metadata would take writes after the partition's last point.
  if (isClosed && !partition.config.takesCopies) partition.set?.announceImage()
  const answer: Completion = {
    agreed() {
      const cut = cutOf(shard, partition, isClosed)
      port.unread(requestId, new Float64Array(cutFields.map((field) => cut[field])))
    },
    takenBack: (_requestId, _replica, code) => port.offsets(requestId, code, -1, -1),
  }
  partition.awaitAgreement(answer, requestId, partition.logEndOffset)
}

function cutOf({ rewrites, streams, coordinators }: Shard, partition: Partition, isClosed: boolean): Cut {
  const { config, log, highWatermark, logStartOffset: start, sizeBytes } = partition
  const isSynced = partition.isSynced || (partition.isBypassing && !partition.isSwitching)
  const end = isSynced ? highWatermark : Math.max(start, Math.min(highWatermark, log.durablePoint.endOffset))
  const { checkpoint } = log.compaction
  return {
    start,
    stable: Math.min(end, partition.lastStableOffset),
    end,
    highWatermark,
    sizeBytes,
    cleanOffset: Math.max(checkpoint.cleanOffset, checkpoint.wantedOffset),
    rewrites: rewrites.of(partition.identity.partitionId),
    leaderEpoch: partition.replica.leaderEpoch,
    // A deletion that began before the topic was tiered may still move the start.
    isTiered: Number(config.isTiered && partition.nextLogStartOffset === start),
    isClosed: Number(isClosed),
    hadForksHeld: Number(streams.forkHolds.end(partition)),
    ...coordinators.holds.of(partition),
  }
}
