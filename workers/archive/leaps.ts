/**
 * Decides where a restored topic ends. No offset of its name may be used twice, or a reader who had got further would
 * skip new records. So it ends beyond the earlier topics of that name: just beyond them if their true ends are known.
 * Runs on: the archivist. Touches: the stores (reads).
 */
import {
  type Catalog,
  type CatalogTopic,
  isFinal,
  isKept,
  type PointHead,
  type Reservation,
} from '#core/archive/catalog.js'
import { longLeap, markerLeap } from '#core/archive/record-counts.js'
import { byName, covers } from '#core/archive/reservations.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import type { Archives } from './archives.js'
import type { ArchiveHost } from './host.js'

export interface Leap {
  /** By partition. */
  readonly ends: readonly number[]
  /** How far they are beyond the highest known end. */
  readonly size: number
  /** Records that readers may have seen are missing. */
  readonly isLossy: boolean
  /** The highest count of losses that the name has had. */
  readonly losses: number
}

/** Each takes reading a point. */
const maxLives = 8

export class Leaps {
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly own: Catalog | undefined
  private readonly foreign: Catalog | undefined
  private readonly reserved: Record<'own' | 'foreign', (name: string) => readonly Reservation[]>

  /** `own` is this archive's newest point. `foreign` is that of the archive which the restore reads instead. */
  constructor(host: ArchiveHost, archives: Archives, own: Catalog | undefined, foreign: Catalog | undefined) {
    this.host = host
    this.archives = archives
    this.own = own
    this.foreign = foreign
    this.reserved = { own: byName(own?.head.reservations), foreign: byName(foreign?.head.reservations) }
  }

  /**
   * With `closesPresent`, the topic that has the name now is yet to be closed and deleted. `lineage` is that of the
   * restored topic, which doesn't leap beyond its own reservation.
   */
  async of(source: CatalogTopic, name: string, closesPresent = false, lineage?: Uuid): Promise<Leap> {
    const earlier = await this.topicsOfName(source, name)
    const [last] = earlier
    const unseen = [...this.reserved.own(name), ...(name === source.name ? this.reserved.foreign(name) : [])].filter(
      (one) => one.lineage !== lineage && !earlier.some((topic) => covers(topic, one)),
    )
    const isEndKnown =
      unseen.length === 0 &&
      last !== undefined &&
      earlier.length < maxLives &&
      earlier.every((topic) => isFinal(topic) || (topic === last && closesPresent))
    const abroad = name === source.name ? this.foreign && (named(this.foreign, name) ?? source) : undefined
    const isNewName = last === undefined && unseen.length === 0 && name !== source.name
    const shortLeap = this.host.image().topicByName('__transaction_state') === undefined ? 0 : markerLeap
    const size = isNewName ? 0 : isEndKnown && abroad === undefined ? shortLeap : longLeap
    const all = [source, ...earlier, ...(abroad === undefined ? [] : [abroad])]
    const known = [...all.map(({ partitions }) => partitions.map(({ end }) => end)), ...unseen.map(({ ends }) => ends)]
    const ends = source.partitions.map((_, at) => Math.max(...known.map((one) => one[at] ?? 0)) + size)
    const isSame =
      last?.home === source.home && source.partitions.every(({ end }, at) => end === last.partitions[at]?.end)
    return {
      ends,
      size,
      isLossy: !isNewName && !(isSame && isEndKnown),
      losses: Math.max(...[...all, ...unseen].map(({ losses }) => losses)),
    }
  }

  /**
   * Newest first, and back to the source itself. A topic that a client has created again begins at offset 0, whereas a
   * restored one ends beyond all those before it.
   */
  private async topicsOfName(source: CatalogTopic, name: string): Promise<CatalogTopic[]> {
    const { own } = this
    if (own === undefined) return []
    const present = named(own, name)
    const topics = present === undefined ? [] : [this.asKnown(own.head, present)]
    const isEnough = ({ home, lineage, topicId, partitions }: CatalogTopic): boolean =>
      name !== source.name ||
      this.foreign !== undefined ||
      home === source.home ||
      (lineage !== topicId && partitions.length >= source.partitions.length)
    for (const { point, topicId } of own.deleted
      .filter((one) => one.name === name && isKept(own.head, one.point))
      .reverse()) {
      if (topics.some(isEnough) || topics.length === maxLives) break
      const { head, topics: then } = await this.archives.at('own').catalogAt(own.head, point)
      topics.push(this.asKnown(head, then.get(topicId)!))
    }
    return topics
  }

  /** Closing a topic fixes its end only while this cluster stays the primary. Another one may have gone further. */
  private asKnown({ clusterId, region }: PointHead, topic: CatalogTopic): CatalogTopic {
    const image = this.host.image()
    const isOurs = clusterId === image.clusterId && region.role === 'primary' && region.term === regionOf(image).term
    return isOurs ? topic : { ...topic, state: 'open' }
  }
}

function named({ topics }: Catalog, name: string): CatalogTopic | undefined {
  for (const topic of topics.values()) if (topic.name === name && topic.state !== 'restoring') return topic
  return undefined
}
