/**
 * Carries out the restore that the metadata holds. Every step can be repeated, so any archivist continues it:
 *
 *   check, schemas, delete what is replaced -> create -> users, ACLs, quotas, settings -> a point adopts the chunks
 *     -> fill, leap -> groups' offsets, queues -> a point reserves the offsets -> open
 *
 * Runs on: the archivist. Touches: the metadata, the stores (reads), the archive workers of all brokers.
 */
import {
  type CatalogTopic,
  isArchived,
  lineageOf,
  refOf,
  restoredNameOf,
  type Row,
  type StoredCatalog,
  storedTopicOf,
} from '#core/archive/catalog.js'
import type { PointDocument } from '#core/archive/point-format.js'
import { configsFor } from '#core/archive/restore-request.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { isTiered } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RestoreJob } from '#core/cluster/metadata/archive-image.js'
import { isAuditTopic } from '#core/cluster/metadata/internal-topics.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { keptSettingsOf } from './access-plan.js'
import type { Archives, Place } from './archives.js'
import { changePlan, revisionOf } from './cluster-calls.js'
import { restoreOffsets } from './group-offsets.js'
import type { ArchiveHost } from './host.js'
import { type Leap, Leaps } from './leaps.js'
import { refusal } from './refusal.js'
import type { Regions } from './regions.js'
import { Reserver } from './reserver.js'
import { sourcesOf } from './restore-sources.js'
import type { Rounds } from './rounds.js'
import { QueueRestore } from './stored-queues.js'
import { copyTables } from './stored-tables.js'
import { eachOf } from './tasks.js'
import { creationOf, type FillOutcome, fillOnce, followStarts } from './topic-copies.js'
import { restoreSchemas } from './stored-schemas.js'

const placeOf = ({ from }: RestoreJob): Place => (from === undefined ? 'own' : { url: from })

export class Restorer {
  /** Of the running restore. */
  outcome: FillOutcome | undefined
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly rounds: Rounds
  private readonly regions: Regions
  private readonly reserver: Reserver
  private checked = { revision: -1, entries: new WeakSet<object>() }
  private leaps = { revision: -1, byTopic: new Map<Uuid, Leap>() }

  constructor(host: ArchiveHost, archives: Archives, rounds: Rounds, regions: Regions) {
    this.host = host
    this.archives = archives
    this.rounds = rounds
    this.regions = regions
    this.reserver = new Reserver(host, archives, rounds, regions)
  }

  /** Returns whether the next step should follow at once. */
  async step(): Promise<boolean> {
    const { host } = this
    const [job, archiveRevision] = [host.image().archive?.restore, revisionOf(host)]
    if (job?.isCreated !== true) this.outcome = undefined
    if (job === undefined) return false
    const place = placeOf(job)
    const repository = this.archives.at(place)
    const catalog = await repository.catalog(job.point.name)
    if (job.isCreated !== true) return this.create(job, catalog, archiveRevision)
    if (job.rows !== undefined) return this.restoreAccessEntries(job, job.rows, archiveRevision)
    const topics = host.image().topics.filter(({ archive }) => archive?.state === 'restoring')
    if (!(await this.isAdopted(topics))) return true
    const leaps = await this.leapsOf(job, catalog, topics, archiveRevision)
    const targets = topics.map(({ topicId, archive }) => ({
      topicId,
      sourceId: archive!.sourceId!,
      ends: leaps.get(topicId)!.ends,
    }))
    await followStarts(host, catalog, targets)
    const before = this.outcome?.progress.doneBytes
    this.outcome = await fillOnce(host, catalog, { place, point: job.point.name, targets })
    if (!this.outcome.isDone) return this.outcome.progress.doneBytes !== before
    const present = targets.filter(({ topicId }) => host.image().topicById(topicId)?.archive?.state === 'restoring')
    // A group's offsets in the old audit topic don't belong to its copy, which has another name.
    const isAudit = ({ sourceId }: { sourceId: Uuid }): boolean => isAuditTopic(catalog.topics.get(sourceId)!)
    const namesakes = present.filter((target) => !isAudit(target))
    if (job.as === undefined) {
      await restoreOffsets(host, repository.objects, catalog, namesakes)
      const queues = new QueueRestore(host, repository.objects, catalog, archiveRevision)
      await queues.restore(namesakes, job.topics === undefined ? 'all' : 'topics')
    }
    const lossesOf = (topicId: Uuid): number => leaps.get(topicId)!.losses + Number(leaps.get(topicId)!.isLossy)
    await this.reserver.forRestore(
      present.flatMap(({ topicId, ends }) => {
        const topic = host.image().topicById(topicId)
        if (topic === undefined || !isArchived(topic)) return []
        const timeMs = host.clock.timeMs()
        return { name: topic.name, lineage: lineageOf(topic), ends, losses: lossesOf(topicId), timeMs }
      }),
    )
    // After a takeover, the other region may have been promoted before it saw this cluster's first point.
    if (job.topics === undefined) await this.regions.tryReadPeer()
    await eachOf(present, 8, ({ topicId }) => {
      const losses = lossesOf(topicId)
      const marks = { state: 'open', ...(losses > 0 && { losses }) } as const
      return host.change({ type: 'markTopic', version: 1, archiveRevision, topicId, marks })
    })
    await changePlan(host, archiveRevision, { restore: await this.nextOf(job) })
    host.log('info', `archive: the restore from point ${job.point.number} is done`)
    this.rounds.runSoon()
    return job.later !== undefined
  }

  private async nextOf(job: RestoreJob): Promise<RestoreJob | undefined> {
    const [next, ...later] = job.later ?? []
    if (next === undefined) return undefined
    const repository = this.archives.at(placeOf(job))
    const point = refOf(await repository.catalogAt(await repository.requireLast(), next.number))
    // The options of a restore of everything are not meant for the audit entries that follow it.
    const configs = job.topics === undefined ? undefined : job.configs
    return {
      ...job,
      point,
      configs,
      topics: next.topics,
      later: later.length === 0 ? undefined : later,
      isCreated: false,
    }
  }

  private async create(job: RestoreJob, catalog: StoredCatalog, archiveRevision: number): Promise<boolean> {
    const { host } = this
    const liveOf = (source: CatalogTopic): TopicImage | undefined =>
      host.image().topicByName(job.as ?? restoredNameOf(source))
    const sources = sourcesOf(catalog, job).filter((source) => liveOf(source)?.archive?.state !== 'restoring')
    const replacing = sources.filter((source) => job.replace && liveOf(source) !== undefined)
    if (!(await this.areReadable(job, replacing, archiveRevision))) return true
    const notes = await restoreSchemas(host, this.archives.at(placeOf(job)).objects, catalog.head, job, 'add')
    for (const note of notes) host.log('info', `archive: ${note}`)
    await eachOf(sources, 32, async (source) => {
      const live = liveOf(source)
      if (live !== undefined && !job.replace && live.archive?.state !== 'deleting') {
        throw refusal(
          `topic ${live.name} was created meanwhile`,
          `Stop the client that creates it, and run \`streambus topic delete ${live.name}\`. The restore then goes on`,
        )
      }
      if (live !== undefined) await this.rounds.deleteTopic(live.topicId, archiveRevision)
    })
    const keepsId = job.as === undefined && catalog.head.clusterId !== host.image().clusterId
    await eachOf(sources, 8, (source) => {
      // A standby must not take it for the topic that it has under this id.
      const archive = {
        state: 'restoring',
        sourceId: source.topicId,
        lineage: host.newId(),
        isAdopting: job.from === undefined,
      } as const
      const copy = { name: job.as ?? restoredNameOf(source), configs: configsFor(job, source.name), keepsId, archive }
      return host.change({ ...creationOf(host, source, copy), archiveRevision })
    })
    await changePlan(host, archiveRevision, { restore: { ...job, isCreated: true } })
    return true
  }

  /** The topics exist by now, so restored users can't create them first. They open after the denials are back. */
  private async restoreAccessEntries(
    job: RestoreJob,
    rows: NonNullable<RestoreJob['rows']>,
    revision: number,
  ): Promise<boolean> {
    const { objects } = this.archives.at(placeOf(job))
    const { head } = await objects.json<PointDocument>(rows.point)
    const refused = await copyTables(this.host, objects, head, keptSettingsOf(rows), revision)
    for (const { what } of refused) this.host.log('warn', `archive: ${what}`)
    await changePlan(this.host, revision, { restore: { ...job, rows: undefined } })
    return true
  }

  /**
   * A topic's last point shares its objects with earlier ones, so the topic may be the only good copy. Throws unless
   * they can be read. Returns false if the restore has been cancelled meanwhile.
   */
  private async areReadable(job: RestoreJob, sources: readonly CatalogTopic[], revision: number): Promise<boolean> {
    const { objects } = this.archives.at(placeOf(job))
    if (this.checked.revision !== revision) this.checked = { revision, entries: new WeakSet() }
    const { entries } = this.checked
    const check = async (row: Row, isAdopted: boolean): Promise<void> => {
      if (revisionOf(this.host) !== revision) return
      // The brokers verify tiered chunks by themselves, and there may be terabytes of them.
      const isThere = isAdopted && (await objects.store.get(row.name, { position: 0, sizeBytes: 1 })) !== undefined
      if (!isThere) await objects.sealed(row)
    }
    for (const { name, configs, partitions } of sources) {
      const adopts = job.from === undefined && isTiered(configs)
      try {
        for (const entry of partitions.filter((one) => !entries.has(one))) {
          await eachOf(objects.chunks(entry, entry.start), 4, (row) => check(row, adopts))
          await eachOf(entry.tail, 4, (row) => check(row, false))
          entries.add(entry)
        }
      } catch (error) {
        if (!StreamBusError.is(error) || error.name !== 'ARCHIVE_DAMAGED') throw error
        const remedy = `Put that object back, or keep ${job.as ?? name} as it is with \`streambus restore --cancel\`.`
        throw new StreamBusError(error.name, error.message, { remedy })
      }
    }
    return revisionOf(this.host) === revision
  }

  /** Until a noted point has a new topic, its chunks could be swept, and the topic it replaces is not on record. */
  private async isAdopted(topics: readonly TopicImage[]): Promise<boolean> {
    const noted = await this.archives.noted()
    const isStored = (topic: TopicImage): boolean =>
      topic.configs['backup.enable'] === 'false' || storedTopicOf(noted, this.host.image(), topic) !== undefined
    if (topics.every(isStored)) return true
    await this.rounds.request({})
    return false
  }

  private async leapsOf(job: RestoreJob, catalog: StoredCatalog, topics: readonly TopicImage[], revision: number) {
    if (this.leaps.revision === revision) return this.leaps.byTopic
    const foreign = job.from === undefined ? undefined : this.archives.at({ url: job.from })
    const latest = foreign && (await foreign.readable(await foreign.requireLast())).catalog
    const leaps = new Leaps(this.host, this.archives, await this.archives.noted(), latest)
    const byTopic = new Map<Uuid, Leap>()
    for (const { topicId, name, archive } of topics)
      byTopic.set(topicId, await leaps.of(catalog.topics.get(archive!.sourceId!)!, name, false, archive!.lineage))
    this.leaps = { revision, byTopic }
    return byTopic
  }
}
