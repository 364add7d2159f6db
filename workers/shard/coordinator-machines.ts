/**
 * The coordinators that a shard runs, keyed by the topic that holds their state.
 * Runs on: shard worker. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { queueLimits } from '#core/base/config/queue-limits.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { TopicView } from '#core/coordinators/common/machine.js'
import { SharedBudget } from '#core/coordinators/common/shared-budget.js'
import { GroupCoordinator } from '#core/coordinators/group/group-coordinator.js'
import { TransactionBudget } from '#core/coordinators/transaction/transaction-budget.js'
import { TransactionCoordinator } from '#core/coordinators/transaction/transaction-coordinator.js'
import type { MachineMakers } from './coordinators.js'

const isShown = (topic: TopicImage): boolean => topic.archive?.state !== 'restoring'

/**
 * Always reads the current metadata, because a snapshot may replace the image during a machine's lifetime. Members
 * don't get a topic that is being restored, because they would begin before its groups' offsets are in place.
 */
function currentTopics(image: () => TopicView): TopicView {
  return {
    get topics() {
      return image().archive?.restore === undefined ? image().topics : image().topics.filter(isShown)
    },
    get archive() {
      return image().archive
    },
    get nextPartitionId() {
      return image().nextPartitionId ?? 0
    },
    get rows() {
      return image().rows
    },
    topicByName(name) {
      const topic = image().topicByName(name)
      return topic && isShown(topic) ? topic : undefined
    },
    topicById: (topicId) => image().topicById(topicId),
  }
}

/** A memory shortage affects one request after another, so each message is logged once an hour. */
function hourly(warn: (message: string) => void): (message: string) => void {
  const loggedMs = new Map<string, number>()
  return (message) => {
    const nowMs = performance.now()
    if (nowMs < (loggedMs.get(message) ?? Number.NEGATIVE_INFINITY) + 3_600_000) return
    loggedMs.set(message, nowMs)
    warn(message)
  }
}

/** Returns the makers for one shard. Its groups share one part of its heap, and its transactional ids another. */
export function coordinatorMachines(config: BrokerConfig, logWarning: (message: string) => void): MachineMakers {
  const warn = hourly(logWarning)
  const groupBytes = config.shardHeapBytes * fixedLimits.coordinatorsHeapShare
  const budgetWarning =
    `groups have used up their ${Math.round(groupBytes / 2 ** 20)} MiB on this shard, or one principal its half of ` +
    'that; new groups, members and offsets are refused. Delete unused groups, or raise shardHeapBytes'
  const groupBudget = new SharedBudget(groupBytes, () => warn(budgetWarning))
  const queueBytes = config.shardHeapBytes * queueLimits.heapShare
  const queueWarning =
    `queues have used up their ${Math.round(queueBytes / 2 ** 20)} MiB on this shard, or one principal its half of ` +
    'that; new queues are refused, and the others read less far ahead. Delete unused queues, or raise shardHeapBytes'
  const queueBudget = new SharedBudget(queueBytes, () => warn(queueWarning))
  const budget = new TransactionBudget(config.shardHeapBytes * fixedLimits.transactionsHeapShare, warn)
  return {
    __consumer_offsets: (image, batchBytes) =>
      new GroupCoordinator(currentTopics(image), groupBudget, config, batchBytes, queueBudget),
    __transaction_state: (image) => new TransactionCoordinator(budget, config, currentTopics(image)),
  }
}
