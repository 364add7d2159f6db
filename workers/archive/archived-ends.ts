/**
 * Tells this broker's shards how far the noted point's chunks reach. Compaction stops there, and retention of tiered
 * topics where the verified ones end.
 * Runs on: the archive worker. Touches: the port to main.
 */
import { type Catalog, storedTopicOf } from '#core/archive/catalog.js'
import { isTiered } from '#core/base/config/topic-config.js'
import type { ArchivedEnd } from '#core/threads/mailbox/archive-messages.js'
import type { ArchiveHost } from './host.js'

export class ArchivedEnds {
  private readonly host: ArchiveHost
  private sent = new Map<number, ArchivedEnd>()
  private catalog: Catalog | undefined
  private pausedId: number | undefined

  constructor(host: ArchiveHost) {
    this.host = host
  }

  /** `catalog` must have been noted. */
  follow(catalog: Catalog | undefined): void {
    const { host } = this
    const image = host.image()
    const ends = new Map<number, ArchivedEnd>()
    this.catalog = catalog
    for (const topic of image.topics) {
      const stored = storedTopicOf(catalog, image, topic)
      for (const { partition, partitionId } of topic.partitions) {
        const entry = stored?.partitions[partition]
        // The chunks of a diverged partition hold other records than its log.
        if (entry === undefined || entry.state === 'diverged' || entry.state === 'reset') continue
        const end = isTiered(topic.configs) ? Math.min(entry.chunkedEnd, entry.verifiedEnd ?? 0) : entry.chunkedEnd
        if (end === 0 || partitionId === this.pausedId || !host.holds(partitionId)) continue
        ends.set(partitionId, [partitionId, end, entry.leaderEpoch])
      }
    }
    const changed = [...ends.values()].filter(([partitionId, end, leaderEpoch]) => {
      const sent = this.sent.get(partitionId)
      return sent?.[1] !== end || sent[2] !== leaderEpoch
    })
    for (const partitionId of this.sent.keys()) if (!ends.has(partitionId)) changed.push([partitionId, 0, -1])
    if (changed.length > 0) host.logs.tellEnds(changed)
    this.sent = ends
  }

  /** No compaction of this partition begins until the next call. */
  pause(partitionId: number | undefined): void {
    this.pausedId = partitionId
    this.follow(this.catalog)
  }
}
