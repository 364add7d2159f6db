/**
 * Finds what the queues and groups of one coordinator still need of their topics.
 * Runs on: shard workers. Touches: nothing.
 */
import { keepsTombstonesForGroups } from '#core/base/config/topic-config.js'
import { NeedsTable, type PartitionNeeds } from '../common/holds.js'
import type { TopicView } from '../common/machine.js'
import type { ShareGroup } from '../share/share-group.js'
import type { Group } from './group.js'
import { Pace } from './pace.js'

export function* needsOf(
  topics: TopicView,
  groups: Iterable<Group>,
  queues: Iterable<ShareGroup>,
): Generator<undefined, PartitionNeeds[]> {
  const table = new NeedsTable()
  const pace = new Pace()
  for (const group of groups) {
    for (const [, partition, { topicId, offset }] of group.offsets.entries()) {
      const topic = topics.topicById(topicId)
      const partitionId = topic?.partitions[partition]?.partitionId
      // A group at offset 0 has read no value that a tombstone could delete.
      if (partitionId !== undefined && offset > 0 && keepsTombstonesForGroups(topic!.configs))
        table.add(partitionId, { groupOffset: offset })
      if (pace.isDue(10)) yield
    }
  }
  for (const queue of queues) {
    const { isOrdered } = queue.config
    for (const [topicId, windows] of queue.topics) {
      for (const { partition, partitionId } of topics.topicById(topicId)?.partitions ?? []) {
        const { startOffset, firstDueMs } = windows[partition] ?? { startOffset: 0, firstDueMs: 0 }
        table.add(partitionId, { jobOffset: Math.max(0, startOffset), jobDueMs: firstDueMs, isOrdered })
      }
    }
    if (pace.isDue(10 + 10 * queue.windowCount)) yield
  }
  return [...table.rows.values()]
}
