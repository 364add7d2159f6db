/**
 * Tells this broker's shards how far the noted point's chunks reach. Retention of tiered topics and compaction stop
 * there.
 * Runs on: the archive worker. Touches: the port to main.
 */
import { type Catalog, storedTopicOf } from '#core/archive/catalog.js'
import type { ArchiveHost } from './host.js'

export class ArchivedEnds {
  private readonly host: ArchiveHost
  private sent = new Map<number, number>()
  private catalog: Catalog | undefined
  private pausedId: number | undefined

  constructor(host: ArchiveHost) {
    this.host = host
  }

  /** `catalog` must have been noted. */
  follow(catalog: Catalog | undefined): void {
    const { host } = this
    const image = host.image()
    const ends = new Map<number, number>()
    this.catalog = catalog
    for (const topic of image.topics) {
      const stored = storedTopicOf(catalog, image, topic)
      for (const { partition, partitionId } of topic.partitions) {
        const entry = stored?.partitions[partition]
        // The chunks of a diverged partition hold other records than its log.
        if (entry === undefined || entry.state === 'diverged' || entry.state === 'reset') continue
        if (partitionId !== this.pausedId && host.holds(partitionId)) ends.set(partitionId, entry.chunkedEnd)
      }
    }
    const ids = [...new Set([...this.sent.keys(), ...ends.keys()])]
    const changed = ids.filter((partitionId) => (ends.get(partitionId) ?? 0) !== (this.sent.get(partitionId) ?? 0))
    if (changed.length > 0) host.logs.tellEnds(changed.map((partitionId) => [partitionId, ends.get(partitionId) ?? 0]))
    this.sent = ends
  }

  /** No compaction of this partition begins until the next call. */
  pause(partitionId: number | undefined): void {
    this.pausedId = partitionId
    this.follow(this.catalog)
  }
}
