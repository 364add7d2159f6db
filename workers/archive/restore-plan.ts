/**
 * Plans a restore: chooses the point, and refuses what would lose or overwrite records by surprise.
 * Runs on: the archivist. Touches: the stores (reads).
 */
import type { PlannedTopic, RestorePlan, RestoreRequest } from '#core/archive/archive-api.js'
import * as catalogs from '#core/archive/catalog.js'
import { bytesFrom, bytesOf, type CatalogTopic, type PointLink, type StoredCatalog } from '#core/archive/catalog.js'
import { isTiered, plainTopicEntries, topicConfigOf } from '#core/base/config/topic-config.js'
import { checkTopicKind } from '#core/base/config/topic-kind.js'
import { checkTiering } from '#core/base/config/topic-tiering.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import { spanText } from '#core/base/text/quantities.js'
import { roleText } from '#core/cluster/metadata/archive-commands.js'
import { regionOf, type RestoreJob } from '#core/cluster/metadata/archive-image.js'
import { checkCommand } from '#core/cluster/metadata/metadata-command.js'
import { collisionKeyOf } from '#core/cluster/metadata/topic-name.js'
import { checkCopies } from '#core/cluster/placement/copy-rules.js'
import { planAccess } from './access-plan.js'
import type { Archives } from './archives.js'
import type { ArchiveHost } from './host.js'
import { Leaps } from './leaps.js'
import { listText, refusal, timeText } from './refusal.js'
import type { Repository } from './repository.js'
import { creationOf, shapeOf } from './topic-copies.js'
import { restoreSchemas } from './stored-schemas.js'

export interface PlannedRestore {
  readonly plan: RestorePlan
  readonly job: RestoreJob
  /** The newest point of the archive that is read. */
  readonly newest: PointLink
}

/** A cluster that runs writes to its archive in each interval. */
const silentIntervals = 3
/** How far the operator's clock may be ahead. */
const maxSkewMs = 60_000

export function sourcesOf(catalog: StoredCatalog, { topics }: Pick<RestoreJob, 'topics'>): CatalogTopic[] {
  const all = catalogs.userTopicsOf(catalog)
  // A topic that was being deleted comes back only by name.
  return all.filter(({ name, state }) => (topics === undefined ? state === 'open' : topics.includes(name)))
}

export class RestorePlanner {
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly request: RestoreRequest
  private readonly repository: Repository
  private readonly notes: string[] = []

  constructor(host: ArchiveHost, archives: Archives, request: RestoreRequest) {
    this.host = host
    this.archives = archives
    const topics = request.topics ?? (request.access === 'only' ? [] : undefined)
    this.request = { ...request, topics, configs: request.configs && plainTopicEntries(request.configs) }
    this.repository = archives.at(request.from === undefined ? 'own' : { url: request.from })
  }

  async plan(): Promise<PlannedRestore> {
    const { host, archives, request, repository } = this
    const { topics, as, from, configs, replace = false, takeOver } = request
    this.checkState()
    const newest = await repository.requireNewest()
    const latest = await repository.catalog(newest.name)
    const catalog = await this.choosePoint(latest)
    const sources = this.select(catalog, latest)
    const { access, rows, notes } = await planAccess(host, repository.objects, request, { chosen: catalog, latest })
    this.notes.push(...notes, ...(await restoreSchemas(host, repository.objects, catalog.head, request, 'plan')))
    for (const { name, state } of topics === undefined ? catalog.topics.values() : []) {
      if (state === 'restoring') this.notes.push(`${name} was being restored at that point. Restore it again by name.`)
    }
    const own = from === undefined ? latest : await archives.noted()
    const leaps = new Leaps(host, archives, own, from === undefined ? undefined : latest)
    const planned: PlannedTopic[] = []
    for (const source of sources) planned.push(await this.planTopic(source, catalog, own, leaps))
    const waitMs = takeOver === true ? newest.currentMs + silentIntervals * newest.intervalMs - host.clock.timeMs() : 0
    const point = catalogs.summaryOf(catalog.head)
    const plan = {
      point,
      topics: planned,
      access,
      notes: this.notes.slice(0, 100),
      waitMs: Math.max(0, Math.ceil(waitMs)),
    }
    return { plan, newest, job: { from, point: catalogs.refOf(catalog), topics, as, configs, replace, rows } }
  }

  private checkState(): void {
    const { topics, as, from, replace, takeOver, access } = this.request
    const image = this.host.image()
    const region = regionOf(image)
    if (region.role !== 'primary') throw refusal(`this cluster is ${roleText(region)}`, 'Restore in the primary region')
    if (image.archive?.restore !== undefined) {
      throw refusal('another restore is running', 'Follow it with `streambus restore --wait`, or end it with --cancel')
    }
    if (access === 'only' && topics?.length !== 0)
      throw refusal('access is "only", but topics are named', 'Use true to restore both')
    if (as !== undefined && (topics?.length !== 1 || replace))
      throw refusal('--as takes one topic, without --replace', 'Name one with --topics')
    if (takeOver !== true) {
      if (image.archive?.point !== undefined) return
      throw refusal(
        'this cluster has not written a point of its own yet',
        "`streambus backup status` shows why. To bring back the archive's own cluster, use --all --take-over",
      )
    }
    if (topics !== undefined || from !== undefined)
      throw refusal('--take-over restores all of archiveUrl', 'Use it with --all, and without --from')
    if (image.archive?.point !== undefined)
      throw refusal('this cluster already owns an archive', 'Leave out --take-over')
    const names = image.topics.flatMap(({ name, isInternal }) => (isInternal ? [] : name))
    if (names.length > 0 && !replace)
      throw refusal(
        `this cluster has topics: ${listText(names)}`,
        'Stop the clients that create them, and add --replace',
      )
  }

  /** By default, a deleted topic comes from its last point. That needn't be whole if it has all of the topic. */
  private async choosePoint(latest: StoredCatalog): Promise<StoredCatalog> {
    const { repository } = this
    const { at, rough = false, topics = [] } = this.request
    if (at !== undefined && 'timeMs' in at && at.timeMs > this.host.clock.timeMs() + maxSkewMs)
      throw refusal(`${timeText(at.timeMs)} is in the future`, 'Check the date and the time zone, or leave out --at')
    const present = new Set(catalogs.userTopicsOf(latest).map(({ name }) => name))
    const deleted = topics.flatMap((name) =>
      present.has(name) ? [] : (latest.deleted.findLast((one) => one.name === name) ?? []),
    )
    const number = at === undefined && deleted.length > 0 ? Math.min(...deleted.map(({ point }) => point)) : undefined
    const link = await repository.choose(latest.head, number === undefined ? at : { number }, rough)
    const catalog = await repository.catalog(link.name)
    const isComplete = ({ state, partitions }: CatalogTopic): boolean =>
      state === 'closed' && partitions.every((entry) => entry.state === 'current')
    if (link.isWhole || (topics.length > 0 && sourcesOf(catalog, this.request).every(isComplete))) return catalog
    if (rough) this.notes.push('The point is not whole: records may be missing, and transactions may be split.')
    if (rough) return catalog
    if (number !== undefined && catalogs.isKept(latest.head, link.lastWhole)) {
      this.notes.push(`The last point before the deletion, ${number}, is not whole. It has more, and needs --rough.`)
      return repository.catalog((await repository.link(latest.head, link.lastWhole)).name)
    }
    throw refusal(
      `point ${link.number} is not whole`,
      'Choose another, or accept missing records and split transactions with --rough',
    )
  }

  private select(catalog: StoredCatalog, latest: StoredCatalog): CatalogTopic[] {
    const sources = sourcesOf(catalog, this.request)
    const missing = this.request.topics?.find((name) => !sources.some((source) => source.name === name))
    if (missing === undefined) return sources
    const { number, timeMs } = catalog.head
    const last = latest.deleted.findLast(({ name }) => name === missing)
    const nearest = nearestOf(
      missing,
      [...catalogs.userTopicsOf(catalog), ...latest.deleted].map(({ name }) => name),
    )
    const guess = nearest === undefined || nearest === missing ? '' : `Did you mean ${nearest}? `
    const remedy =
      last === undefined
        ? `${guess}\`streambus backup list\` shows the deleted topics`
        : `Its last point is ${last.point}: use --at ${last.point} --rough`
    throw refusal(`point ${number} of ${timeText(timeMs)} has no topic ${missing}`, remedy)
  }

  private async planTopic(
    source: CatalogTopic,
    catalog: StoredCatalog,
    own: StoredCatalog | undefined,
    leaps: Leaps,
  ): Promise<PlannedTopic> {
    const { as = source.name, configs: changes, replace = false, from } = this.request
    const image = this.host.image()
    const { partitions, replicationFactor, configs } = shapeOf(image, source, changes)
    checkCommand(creationOf(this.host, source, { name: as, configs: changes, keepsId: false, archive: {} }))
    checkTopicKind(as, configs, source.configs)
    checkTiering(as, configs)
    checkCopies({ name: as, configs }, replicationFactor)
    const live = image.topics.find(({ name }) => collisionKeyOf(name) === collisionKeyOf(as))
    if (live !== undefined && live.archive?.state !== 'deleting' && !(replace && live.name === as)) {
      throw refusal(
        `topic ${live.name} exists`,
        `Use \`streambus restore --topics ${source.name} --at ${catalog.head.number}\` with --as NAME or --replace`,
      )
    }
    if (replicationFactor !== source.replicationFactor) {
      this.notes.push(
        `The copies of ${as} go from ${source.replicationFactor} to ${replicationFactor} in this cluster.`,
      )
    }
    if (changes?.['retention.ms'] === undefined) this.checkRetention(source, as, catalog.head.timeMs)
    const leap = await leaps.of(source, as)
    if (leap.isLossy && configs['kind'] === 'streams') {
      this.notes.push(`Readers of the streams in ${as} get STREAM_GONE for earlier offsets, and have to start again.`)
    }
    const skipsChunks = from === undefined && isTiered(configs)
    if (skipsChunks && source.partitions.some(({ start, chunkedEnd }) => start < chunkedEnd))
      this.notes.push(`The older records of ${as} stay in the archive, unread. \`backup verify\` checks them.`)
    const sizeBytes = source.partitions.reduce(
      (sum, entry) => sum + bytesFrom(entry, skipsChunks ? entry.chunkedEnd : entry.start),
      0,
    )
    const stored = live && catalogs.storedTopicOf(own, image, live)
    const isDiverged = stored?.partitions.some(({ state }) => state === 'diverged') === true
    if (isDiverged) {
      this.notes.push(
        `Topic ${as} has diverged. Records that its diverged partitions got since then are in no backup, ` +
          'and --replace deletes them for good. To keep them, restore with --as NAME instead.',
      )
    }
    // A topic that is replaced is closed first, so its end will be known unless it has diverged.
    const isClosedFirst =
      live !== undefined && from === undefined && catalogs.isArchived(live) && this.request.takeOver !== true
    const size = isClosedFirst && !isDiverged ? leaps.shortLeap : leap.size
    return {
      name: source.name,
      as,
      partitions,
      replicationFactor,
      sizeBytes,
      isReplacing: live !== undefined,
      leap: size,
    }
  }

  private checkRetention({ configs, partitions }: CatalogTopic, name: string, pointMs: number): void {
    const { totalRetentionMs } = topicConfigOf(configs)
    if (totalRetentionMs < 0) return
    const rows = partitions.flatMap(({ pages, chunks, tail }) => [...pages, ...chunks, ...tail])
    const keptAt = (timeMs: number): number =>
      bytesOf(rows.filter(({ maxTimeMs }) => maxTimeMs >= timeMs - totalRetentionMs))
    const [then, now] = [keptAt(pointMs), keptAt(this.host.clock.timeMs())]
    const share = `${Math.round(100 - (100 * now) / then)} % of what is restored`
    const what = `the retention of ${name}, ${spanText(totalRetentionMs)}, would soon delete ${share}`
    if (2 * now < then)
      throw refusal(
        what,
        `Keep the records with --config retention.ms=-1, or accept that with --config retention.ms=${totalRetentionMs}`,
      )
    if (now < 0.99 * then) this.notes.push(`Note that ${what}.`)
  }
}
