/**
 * Finds the sessions that keep main busy with batches for a shard.
 * Runs on: main. Touches: nothing.
 */
import type { ProducedBatch } from '#core/frontend/shards/produce-target.js'
import { maxLaneRequestBytes } from '#core/threads/mailbox/socket-loans.js'
import { suitsProduceSocket } from '#core/wire/protocol/produce-socket.js'

/** What one session has sent to one shard since the last review. */
export interface Load {
  weightBytes: number
  /** The part that a produce socket could have carried, and its partitions. */
  suitedBytes: number
  readonly partitionIds: Set<number>
}

export const reviewIntervalMs = 250
/** In each review: 2 MiB or 128 batches a second. */
export const busyBytes = 512 * 1024
/** A request costs main about as much as this many bytes do. */
const requestBytes = 16 * 1024

export class ProducerLoads<Session> {
  /** By session, and then by shard. */
  private current = new Map<Session, Map<number, Load>>()
  private previous = new Map<Session, Map<number, Load>>()

  get isEmpty(): boolean {
    return this.current.size + this.previous.size === 0
  }

  add(session: Session, shard: number, { bytes, start, length, acks, partitionId }: ProducedBatch): void {
    let byShard = this.current.get(session)
    if (byShard === undefined) this.current.set(session, (byShard = new Map()))
    let load = byShard.get(shard)
    if (load === undefined) byShard.set(shard, (load = { weightBytes: 0, suitedBytes: 0, partitionIds: new Set() }))
    load.weightBytes += length + requestBytes
    if (length > maxLaneRequestBytes || !suitsProduceSocket(bytes, start, length, acks)) return
    load.suitedBytes += length + requestBytes
    load.partitionIds.add(partitionId)
  }

  /** Reports the loads that were busy in this review and the last. A single burst isn't worth a handshake. */
  review(onBusy: (session: Session, shard: number, load: Load) => void): void {
    const { current, previous } = this
    this.previous = current
    this.current = new Map()
    for (const [session, byShard] of current) {
      for (const [shard, load] of byShard) {
        const earlierBytes = previous.get(session)?.get(shard)?.weightBytes ?? 0
        if (Math.min(earlierBytes, load.weightBytes) >= busyBytes) onBusy(session, shard, load)
      }
    }
  }
}
