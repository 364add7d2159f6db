/**
 * Copies what a standby lacks of a whole point into its own store, before it applies any of it. A promotion can then
 * finish that point, although the other region is gone.
 * Runs on: the archive worker. Touches: the other region's store (reads), `staged/` of the own one.
 */
import {
  type CatalogTopic,
  numberOf,
  type PartitionEntry,
  type StoredCatalog,
  tableObjectsOf,
} from '#core/archive/catalog.js'
import { pointDocumentOf } from '#core/archive/point-format.js'
import { isAuditTopic } from '#core/cluster/metadata/internal-topics.js'
import type { Archives } from './archives.js'
import type { ArchiveHost } from './host.js'
import { denialOf } from './stores/store-rules.js'
import { eachOf } from './tasks.js'

/** Each call to a broker copies this many objects. */
const objectsPerCall = 4
const copyTimeoutMs = 120_000
const lockedPauseMs = 3_600_000

/** Every broker takes a share of the copying. */
export async function copyObjects(archives: Archives, names: readonly string[]): Promise<void> {
  const [peer, staged] = [archives.at('peer').objects, archives.at('staged').objects]
  await eachOf(names, 2, async (name) => staged.putAs(name, [await peer.sealed({ name })]))
}

export function objectsOf({ head, topics }: StoredCatalog): Set<string> {
  const entries = [...topics.values()].flatMap(({ partitions }) => partitions)
  const records = entries.flatMap(({ chunks, tail }) => [...chunks, ...tail].map(({ name }) => name))
  return new Set([...records, ...tableObjectsOf(head)])
}

export class Staging {
  private readonly host: ArchiveHost
  private readonly archives: Archives
  /** The objects that were copied since this broker became the archivist, and haven't been deleted. */
  private readonly copied = new Set<string>()
  private lockedUntilMs = -Infinity

  constructor(host: ArchiveHost, archives: Archives) {
    this.host = host
    this.archives = archives
  }

  /** Returns a point without pages, whose rows begin at `fromOf`. */
  async stage(
    source: StoredCatalog,
    fromOf: (topic: CatalogTopic, partition: number) => number,
  ): Promise<StoredCatalog> {
    const { objects } = this.archives.at('peer')
    const topics = new Map<string, CatalogTopic>()
    for (const [topicId, topic] of source.topics) {
      // Each region has an audit topic of its own.
      if (isAuditTopic(topic)) continue
      const partitions: PartitionEntry[] = []
      for (const [partition, entry] of topic.partitions.entries()) {
        const from = Math.max(entry.start, topic.isInternal ? 0 : fromOf(topic, partition))
        const tail = entry.tail.filter(({ endOffset }) => endOffset > from)
        partitions.push({ ...entry, pages: [], chunks: await objects.allChunks(entry, from), tail })
      }
      if (topic.state !== 'restoring') topics.set(topicId, { ...topic, partitions })
    }
    const catalog = { head: { ...source.head, base: source.head.number }, topics, deleted: [], name: '' }
    await this.copy([...objectsOf(catalog)].filter((name) => !this.copied.has(name)))
    const { name } = await this.archives.at('staged').objects.putPoint(catalog, pointDocumentOf(undefined, catalog))
    return { ...catalog, name }
  }

  private async copy(names: readonly string[]): Promise<void> {
    const { host } = this
    const { brokers } = host.image()
    const calls = Array.from({ length: Math.ceil(names.length / objectsPerCall) }, (_, index) => index)
    await eachOf(calls, brokers.length, async (index) => {
      const some = names.slice(index * objectsPerCall, (index + 1) * objectsPerCall)
      const { brokerId } = brokers[index % brokers.length]!
      await host.ask(brokerId, 'copy', some, copyTimeoutMs).catch(() => copyObjects(this.archives, some))
      for (const name of some) this.copied.add(name)
    })
  }

  /** Deletes the copies that the noted staged point doesn't need, or all of them. A later point's copies stay. */
  async clear(kept: StoredCatalog | undefined): Promise<void> {
    const { store } = this.archives.at('staged').objects
    const { clock } = this.host
    if (clock.steadyMs() < this.lockedUntilMs) return
    const needed = kept === undefined ? new Set() : objectsOf(kept).add(kept.name)
    const names: string[] = []
    for await (const name of store.list('objects/'))
      if (!needed.has(name) && numberOf(name) <= (kept?.head.number ?? Infinity)) names.push(name)
    // In a locked bucket, the oldest come free first.
    names.sort((one, other) => numberOf(one) - numberOf(other))
    const deleting = eachOf(names, 4, (name) => {
      this.copied.delete(name)
      return store.delete(name)
    })
    if ((await denialOf(deleting)) !== undefined) this.lockedUntilMs = clock.steadyMs() + lockedPauseMs
  }

  hasCopied(catalog: StoredCatalog): boolean {
    return [...objectsOf(catalog)].every((name) => this.copied.has(name))
  }

  /** Call it if a copy may be missing. */
  forgetCopies(): void {
    this.copied.clear()
  }
}
