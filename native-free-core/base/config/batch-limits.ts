/**
 * How large a record batch may be on this broker, and the space that journals reserve for it.
 * Runs on: every thread. Touches: nothing.
 */
import { type BrokerConfig, journalBytesOf } from './broker-config.js'

const MiB = 1 << 20

/** The highest max.message.bytes. */
export const largestBatchBytes = 16 * MiB
/** An upper bound on what any frame or journal entry adds to its batch. */
export const batchWrappingBytes = 4096

/** See Journal. */
export interface JournalShape {
  readonly capacityBytes: number
  readonly lapBytes: number
  readonly largestEntryBytes: number
}

type JournalKey = 'journalMemoryBytes' | 'volatileMemoryBytes'
type JournalConfig = Pick<BrokerConfig, JournalKey | 'clusterPeers'>

/**
 * A batch may take the setting divided by this number. Both defaults allow the largest batch with any number of shards.
 */
export const batchesPerSetting = { journalMemoryBytes: 8, volatileMemoryBytes: 2 } as const

/** In a cluster any partition may move, so every broker must be able to store every batch. */
export function largestBatchIn(config: JournalConfig, key: JournalKey, shardCount: number): number {
  if (config.clusterPeers.length > 0) return largestBatchBytes
  const ofShard = journalBytesOf(config[key], shardCount) / 4
  return Math.min(largestBatchBytes, Math.floor(Math.max(ofShard, config[key] / batchesPerSetting[key])))
}

/** An entry always fits before or behind the head if it takes less than half of the capacity. */
export function journalShapeOf(config: JournalConfig, key: JournalKey, shardCount: number): JournalShape {
  const lapBytes = journalBytesOf(config[key], shardCount)
  if (lapBytes < 2 * MiB) return { capacityBytes: lapBytes, lapBytes, largestEntryBytes: lapBytes / 4 }
  const batchBytes = largestBatchIn(config, key, shardCount)
  const capacityBytes = Math.max(lapBytes, Math.ceil((2.25 * batchBytes) / MiB) * MiB)
  return { capacityBytes, lapBytes, largestEntryBytes: batchBytes + batchWrappingBytes }
}
