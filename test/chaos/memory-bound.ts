/**
 * How much memory a broker process may take, whatever connections do to it.
 * Runs on: the process of a long run. Touches: nothing.
 */
import { type BrokerConfig, memoryBoundBytes } from '#core/base/config/broker-config.js'

/** What Node.js, its threads, and garbage not yet collected take beside rings and queues. */
const aroundBytes = 250 * 2 ** 20

/** Resident bytes of a broker with one shard: what docs/reference/memory.md says, and what is around it. */
export function maxResidentBytes(config: BrokerConfig, connectionCount: number): number {
  return memoryBoundBytes(config, 1, connectionCount) + aroundBytes
}
