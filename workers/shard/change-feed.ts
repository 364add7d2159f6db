/**
 * Reports to one front end which of the partitions that it surveyed have changed since. Each survey earns one report,
 * so the shard keeps at most one entry for a partition, however many clients wait for it.
 * Runs on: shard worker. Touches: the front end's reply port.
 */
import { maxSurveyed, type PartitionEnd, type ReplyPort } from './reply-port.js'

export class ChangeFeed {
  private readonly port: ReplyPort
  private readonly endOf: (partitionId: number) => PartitionEnd
  private readonly changed = new Set<number>()
  private requestId: number | undefined

  constructor(port: ReplyPort, endOf: (partitionId: number) => PartitionEnd) {
    this.port = port
    this.endOf = endOf
  }

  /** Holds the request, to be answered with the next changes. */
  await(requestId: number): void {
    this.requestId = requestId
  }

  add(partitionId: number): void {
    this.changed.add(partitionId)
  }

  flush(): void {
    if (this.requestId === undefined || this.changed.size === 0) return
    const ends: PartitionEnd[] = []
    for (const partitionId of this.changed) {
      this.changed.delete(partitionId)
      if (ends.push(this.endOf(partitionId)) === maxSurveyed) break
    }
    this.port.ends(this.requestId, ends)
    this.requestId = undefined
  }
}
