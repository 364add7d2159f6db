/**
 * Makes a standby's topics those of a point of the primary: deletes, creates, extends and configures them.
 * Runs on: the archivist. Touches: the metadata.
 */
import { type Catalog, type CatalogTopic, isArchived, lineageOf, userTopicsOf } from '#core/archive/catalog.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { askAll } from './cluster-calls.js'
import type { FillTarget } from './filler.js'
import type { ArchiveHost } from './host.js'
import { refusal } from './refusal.js'
import type { Rounds } from './rounds.js'
import { eachOf } from './tasks.js'
import { creationOf, shapeOf } from './topic-copies.js'

/** Where the logs end, by partition id. A partition without a leader is missing. */
export type LogEnds = ReadonlyMap<number, number>

export async function logEnds(host: ArchiveHost): Promise<LogEnds> {
  return new Map((await askAll(host, 'ends', null, 5000)).results.flat())
}

export class StandbyTopics {
  private readonly host: ArchiveHost
  private readonly rounds: Rounds

  constructor(host: ArchiveHost, rounds: Rounds) {
    this.host = host
    this.rounds = rounds
  }

  /** Returns this cluster's copy of the topic, if the point can continue it. */
  copyOf(source: CatalogTopic, ends: LogEnds): TopicImage | undefined {
    const topic = this.host.image().topicByName(source.name)
    if (topic === undefined || topic.archive?.state !== undefined || lineageOf(topic) !== source.lineage)
      return undefined
    // Rewritten chunks may lack the tombstones for values that the copy has.
    const hasMissedDeletions = source.partitions.some(({ rewritten, start }, partition) => {
      const partitionId = topic.partitions[partition]?.partitionId
      if (partitionId === undefined || rewritten === undefined || rewritten.number <= (topic.archive?.since ?? -1))
        return false
      const end = ends.get(partitionId)
      if (end === undefined)
        throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', `${topic.name}-${partition} has no leader`)
      return start < end && end < rewritten.endOffset
    })
    return hasMissedDeletions ? undefined : topic
  }

  /** All archivists of one revision must ask for the same, since the commands of a replaced one may arrive late. */
  async follow(
    catalog: Catalog,
    ends: LogEnds,
    archiveRevision: number,
    lossesOf: (source: CatalogTopic) => number,
  ): Promise<FillTarget[]> {
    const { host } = this
    const sources = userTopicsOf(catalog)
    const copies = new Map(sources.map((source) => [source, this.copyOf(source, ends)]))
    const kept = new Set([...copies.values()].map((topic) => topic?.topicId))
    // A topic with backup.enable=false exists only here, so it is never deleted.
    const stale = host
      .image()
      .topics.filter((topic) => !topic.isInternal && isArchived(topic) && !kept.has(topic.topicId))
    await eachOf(stale, 32, ({ topicId }) => this.rounds.deleteTopic(topicId, archiveRevision))
    await eachOf(copies, 8, async ([source, copy]) => {
      const losses = lossesOf(source)
      if (copy !== undefined) return this.update(copy, { ...source, losses }, archiveRevision)
      if (host.image().topicByName(source.name) !== undefined) {
        const what = `topic ${source.name} has backup.enable=false here, and the primary has another of that name`
        throw refusal(what, 'Set backup.enable=false on the primary too, or switch back and delete it here')
      }
      const archive = {
        lineage: source.lineage,
        since: catalog.head.number,
        ...(losses > 0 && { losses }),
      }
      return host.change({
        ...creationOf(host, source, { name: source.name, keepsId: true, archive }),
        archiveRevision,
      })
    })
    return sources.map(({ name, topicId }) => ({ topicId: host.image().topicByName(name)!.topicId, sourceId: topicId }))
  }

  private async update(topic: TopicImage, source: CatalogTopic, archiveRevision: number): Promise<void> {
    const { host } = this
    const { name, topicId } = topic
    const { partitions, configs } = shapeOf(host.image(), source)
    const names = Object.keys({ ...topic.configs, ...configs }).filter((key) => topic.configs[key] !== configs[key])
    const alter = (keys: readonly string[]) =>
      host.change({
        type: 'alterTopicConfig',
        version: 1,
        archiveRevision,
        topicId,
        configs: Object.fromEntries(keys.map((key) => [key, configs[key] ?? ''])),
      })
    if (partitions > topic.partitions.length) {
      // The primary had no key index when it added them.
      if (topic.configs['key.index'] !== undefined) {
        await host.change({
          type: 'alterTopicConfig',
          version: 1,
          archiveRevision,
          topicId,
          configs: { 'key.index': '' },
        })
        names.push('key.index')
      }
      await host.change({ type: 'addPartitions', version: 1, archiveRevision, name, partitions })
    }
    if (names.length > 0) await alter(names)
    if (source.losses !== (topic.archive?.losses ?? 0)) {
      await host.change({ type: 'markTopic', version: 1, archiveRevision, topicId, marks: { losses: source.losses } })
    }
  }
}
