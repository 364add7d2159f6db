/**
 * The rings from a shard that has borrowed sockets to one shard. Every pair of shards may have them, so they are small.
 * Runs on: main. Touches: nothing.
 */
import { batchWrappingBytes } from '#core/base/config/batch-limits.js'
import type { RingPair } from '#core/threads/mailbox/control.js'
import { maxLaneRequestBytes } from '#core/threads/mailbox/socket-loans.js'
import { createRing } from '#core/threads/ring/ring.js'

/** A borrower's request rings have about this much together, which fills two commits. */
const allRequestBytes = 2 << 20
const smallestBytes = 128 * 1024

export function createSocketRings(shardCount: number): Omit<RingPair, 'doorbell'> {
  const requestBytes = Math.max(smallestBytes, allRequestBytes >> Math.floor(Math.log2(shardCount)))
  const requests = createRing(requestBytes, maxLaneRequestBytes + batchWrappingBytes)
  return { requests, replies: createRing(smallestBytes) }
}
