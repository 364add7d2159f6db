/**
 * Finds the sessions that keep main busy with batches that another thread could handle.
 * Runs on: main. Touches: nothing.
 */

/** What one session has sent and received since the last review, for one destination. */
export interface Load {
  weightBytes: number
  /** The part that a socket could have carried, and its partitions. */
  suitedBytes: number
  readonly partitionIds: Set<number>
  readonly readPartitionIds: Set<number>
}

/** A shard's number, for a produce socket. Any network worker can serve a data socket. */
export type Destination = number | 'network'

export const reviewIntervalMs = 250
/** In each review: 2 MiB or 128 batches a second. */
export const busyBytes = 512 * 1024
/** A request costs main about as much as this many bytes do. */
const requestBytes = 16 * 1024

export class ProducerLoads<Session> {
  /** By session, and then by destination. */
  private current = new Map<Session, Map<Destination, Load>>()
  private previous = new Map<Session, Map<Destination, Load>>()

  get isEmpty(): boolean {
    return this.current.size + this.previous.size === 0
  }

  /** Returns the load, to which the caller adds the partition if the batch is suited. */
  add(session: Session, to: Destination, sizeBytes: number, isSuited: boolean): Load {
    let loads = this.current.get(session)
    if (loads === undefined) this.current.set(session, (loads = new Map()))
    let load = loads.get(to)
    if (load === undefined) {
      loads.set(to, (load = { weightBytes: 0, suitedBytes: 0, partitionIds: new Set(), readPartitionIds: new Set() }))
    }
    load.weightBytes += sizeBytes + requestBytes
    if (isSuited) load.suitedBytes += sizeBytes + requestBytes
    return load
  }

  /** Reports the loads that were busy in this review and the last. A single burst isn't worth a handshake. */
  review(onBusy: (session: Session, to: Destination, load: Load) => void): void {
    const { current, previous } = this
    this.previous = current
    this.current = new Map()
    for (const [session, loads] of current) {
      for (const [to, load] of loads) {
        const earlierBytes = previous.get(session)?.get(to)?.weightBytes ?? 0
        if (Math.min(earlierBytes, load.weightBytes) >= busyBytes) onBusy(session, to, load)
      }
    }
  }
}
