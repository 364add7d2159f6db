/**
 * A coordinator's transactional ids that have no transaction, in the order in which they are evicted for new ones.
 * Runs on: shard workers. Touches: itself.
 *
 * Each principal has three queues, for ids that have had no transaction, one, and more than one. The largest queue
 * gives up its longest-idle id. So a program that takes a new id for each transaction, as Flink does, evicts its own
 * old ids. Reused ids and those of other principals stay.
 */
import type { Transaction } from './transaction.js'

export interface IdleId {
  readonly transaction: Transaction
  readonly principal: string
  readonly serial: number
  readonly heapBytes: number
}

interface Queue {
  readonly ids: Set<IdleId>
  heapBytes: number
}

const queueNameOf = ({ serial, principal }: IdleId): string => `${Math.min(serial, 2)} ${principal}`

export class IdleIds {
  heapBytes = 0
  private readonly queues = new Map<string, Queue>()

  add(id: IdleId): void {
    const name = queueNameOf(id)
    const queue = this.queues.get(name) ?? { ids: new Set(), heapBytes: 0 }
    this.queues.set(name, queue)
    queue.ids.add(id)
    queue.heapBytes += id.heapBytes
    this.heapBytes += id.heapBytes
  }

  delete(id: IdleId): void {
    const name = queueNameOf(id)
    const queue = this.queues.get(name)!
    queue.ids.delete(id)
    queue.heapBytes -= id.heapBytes
    this.heapBytes -= id.heapBytes
    if (queue.ids.size === 0) this.queues.delete(name)
  }

  /** Returns the id to evict next. There must be one. */
  next(): Transaction {
    let largest: Queue | undefined
    for (const queue of this.queues.values()) if (queue.heapBytes > (largest?.heapBytes ?? 0)) largest = queue
    return largest!.ids.values().next().value!.transaction
  }
}
