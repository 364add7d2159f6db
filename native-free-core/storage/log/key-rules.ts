/**
 * What a partition requires of the keys of new records.
 * Runs on: shards and front-end threads. Touches: nothing.
 */
import { hasCompactPolicy, isMigrating, keyIndexModeOf } from '#core/base/config/topic-config.js'
import { holdsFlowState } from '#core/base/config/topic-tables.js'
import { partitionForKey } from './murmur2.js'

export interface KeyRules {
  readonly needsKeys: boolean
  /** Above 1, a key must belong in `partition`, because reads by key look only there. */
  readonly partitionCount: number
  readonly partition: number
}

interface Topic {
  readonly name: string
  readonly configs: Readonly<Record<string, string>>
  readonly partitions: readonly unknown[]
}

export const anyKeys: KeyRules = { needsKeys: false, partitionCount: 0, partition: 0 }

export function keyRulesOf(topic: Topic, partition: number): KeyRules {
  const { configs, partitions } = topic
  const needsKeys = hasCompactPolicy(configs)
  const isPlaced = keyIndexModeOf(configs) !== 'none' && !holdsFlowState(topic)
  if (isMigrating(configs) || !(needsKeys || isPlaced)) return anyKeys
  return { needsKeys, partitionCount: isPlaced ? partitions.length : 0, partition }
}

/** The key is bytes[start, end). */
export function isMisplaced(
  { partitionCount, partition }: KeyRules,
  bytes: Uint8Array,
  start: number,
  end: number,
): boolean {
  return partitionCount > 1 && partitionForKey(bytes, partitionCount, start, end) !== partition
}
