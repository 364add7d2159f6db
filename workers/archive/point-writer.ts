/**
 * One round of the archive:
 *
 *   check the store -> cut -> the leaders upload -> store the point -> note it in the metadata -> publish it
 *
 * Runs on: the archivist. Touches: the store, the metadata, the archive workers of all brokers.
 */
import type { ArchiveProblem } from '#core/archive/archive-api.js'
import {
  type Catalog,
  type CatalogTopic,
  groupsTopicName,
  type HeadRegion,
  type PointHead,
  refOf,
  type StoredCatalog,
} from '#core/archive/catalog.js'
import { nextDeleted, nextTopics, type PartitionResult, type Results } from '#core/archive/next-catalog.js'
import { isBase, pointDocumentOf } from '#core/archive/point-format.js'
import { nextReservations } from '#core/archive/reservations.js'
import { judgeTopics, type RoundFacts } from '#core/archive/whole-topics.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type RegionImage, regionOf } from '#core/cluster/metadata/archive-image.js'
import { hasLevel10 } from '#core/cluster/metadata/feature-level.js'
import { isAuditTopic } from '#core/cluster/metadata/internal-topics.js'
import type { Archives } from './archives.js'
import { sealingKeyId } from './blob-format.js'
import { askAll, revisionOf } from './cluster-calls.js'
import { ClusterCut } from './cluster-cut.js'
import { Horizon } from './horizon.js'
import type { ArchiveHost } from './host.js'
import { assertHorizon, assertLastPoint, checkInvariants } from './invariants.js'
import { linkOf, type OpenedArchive, type Ownership } from './ownership.js'
import { nextRekey } from './rekey.js'
import { damagedTablesOf, storeTables, withStaleTables } from './stored-tables.js'
import { moveStarts } from './topic-starts.js'
import { uploadBudgetMs } from './uploader.js'
import { storeSchemas } from './stored-schemas.js'

/** What an operator's command asks of the next point. */
export interface RoundOptions {
  /** Writes a point even if nothing has changed, with the records that are not synced yet. */
  readonly isForced?: boolean
  /** Turns the tails into chunks, so that no pack holds the records of deleted topics. */
  readonly closesTails?: boolean | undefined
  readonly beforeMs?: number | undefined
  readonly sweptMs?: number | undefined
  /** These change the catalog before it is stored. One that throws ends the round. */
  readonly edits?: readonly ((catalog: Catalog) => Catalog)[]
}

export interface RoundOutcome {
  /** The noted point, which is the previous one if nothing has changed. */
  readonly catalog: StoredCatalog
  readonly timeMs: number
  readonly holdMs: number
  readonly backlogBytes: number
  /** Some records were left out because they were not synced yet. */
  readonly isShort: boolean
  /** The cluster takes no writes, no transaction is open, and the point has everything. */
  readonly isFinal: boolean
  /** The brokers that have not answered, or encrypt with another key than this one. */
  readonly keyUnconfirmedIds: readonly number[]
  readonly problems: readonly ArchiveProblem[]
}

interface Round extends OpenedArchive {
  readonly timeMs: number
  readonly region: RegionImage
  /** See CutOutcome.isConsistent and CutOptions.exceptedIds. */
  readonly isHeld: boolean
  readonly exceptedIds: ReadonlySet<number>
  /** No group was cut after any records. */
  readonly isOrdered: boolean
  readonly results: Results
  readonly wasClosed: boolean
  /** The keys with which the brokers have encrypted their uploads. */
  readonly keyIds: readonly string[]
  /** The topics that were being restored when the cut began. */
  readonly restoring: readonly Uuid[]
}

const idleIntervalMs = 60_000
const pointsPerBase = 120
const uploadTimeoutMs = 2 * uploadBudgetMs + 120_000
const noteAttempts = 3
const maxExceptedIds = 10_000

export class PointWriter {
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly ownership: Ownership
  private readonly cut: ClusterCut
  private readonly horizon: Horizon
  /** The revision under which the last round found all partitions closed. */
  private closedRevision = -1
  /** The partitions that the last round didn't get, if transactions may be waiting for them. */
  private leaderlessIds: readonly number[] = []

  constructor(host: ArchiveHost, archives: Archives, ownership: Ownership) {
    this.host = host
    this.archives = archives
    this.ownership = ownership
    this.cut = new ClusterCut(host)
    this.horizon = new Horizon(host, archives.own)
  }

  async run(options: RoundOptions): Promise<RoundOutcome> {
    const { host } = this
    const opened = await this.ownership.open()
    const [region, revision, roundId] = [regionOf(host.image()), revisionOf(host), host.newId()]
    const isFenced = region.role === 'fenced'
    const isDeleting = host.image().topics.some(({ archive }) => archive?.state === 'deleting')
    const restoring = host
      .image()
      .topics.flatMap(({ topicId, archive }) => (archive?.state === 'restoring' ? topicId : []))
    const timeMs = host.clock.timeMs()
    const syncs = options.isForced === true || isFenced || isDeleting
    const exceptedIds = isFenced || !hasLevel10(host.image()) ? [] : this.leaderlessIds
    const cut = await this.cut.run({ roundId, syncs, endsAll: isFenced, exceptedIds })
    const { holdMs, onTimeBrokerIds } = cut
    const { closesTails } = options
    const call = { roundId, parent: opened.noted?.name ?? '', number: nextNumberOf(opened), timeMs, closesTails }
    const uploads = await askAll(host, 'upload', call, uploadTimeoutMs)
    const all = uploads.results.flatMap(({ partitions }) => partitions)
    const matters = this.mattersToWholeness()
    const needed = all.filter(matters)
    const results = new Map(all.map((result): [number, PartitionResult] => [result.partitionId, result]))
    const isOrdered = uploads.results.every(
      ({ partitions }, index) => !partitions.some(matters) || onTimeBrokerIds.includes(uploads.brokerIds[index]!),
    )
    const isShort = needed.some((result) => result.isShort)
    const isClosed = isFenced && needed.every((result) => result.isClosed)
    // Transactions are aborted before the cut, so a partition that was still open then may have got another one.
    const wasClosed = isClosed && !isShort && this.closedRevision === revision
    const round = {
      ...opened,
      timeMs,
      region,
      results,
      wasClosed,
      keyIds: [sealingKeyId(host.key), ...uploads.results.map(({ keyId }) => keyId)],
      restoring,
      isHeld: cut.isConsistent,
      exceptedIds: new Set(exceptedIds),
      isOrdered,
    }
    const catalog = await this.commit(round, options)
    const mayWait = !cut.isConsistent || (exceptedIds.length > 0 && !catalog.head.isWhole)
    this.leaderlessIds = mayWait ? this.partitionIdsWithout(results) : []
    this.closedRevision = isClosed && catalog.head.isWhole ? revision : -1
    await moveStarts(host, results)
    return {
      catalog,
      timeMs,
      holdMs,
      backlogBytes: all.reduce((sum, { backlogBytes }) => sum + backlogBytes, 0),
      isShort,
      isFinal: wasClosed && catalog.head.isWhole,
      keyUnconfirmedIds: host.image().brokers.flatMap(({ brokerId }) => {
        const result = uploads.results[uploads.brokerIds.indexOf(brokerId)]
        return result !== undefined && result.keyId === round.keyIds[0] ? [] : brokerId
      }),
      problems: [...uploads.problems, ...uploads.results.flatMap(({ problems }) => problems)],
    }
  }

  /** A new plan makes the note fail, because the point may give up what that plan needs. The uploads are still good. */
  private async commit(round: Round, options: RoundOptions): Promise<StoredCatalog> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.note(round, options)
      } catch (error) {
        const isSameParent = this.host.image().archive?.point?.name === round.noted?.name
        if (StreamBusError.from(error).name !== 'NOT_CONTROLLER' || !isSameParent || attempt === noteAttempts)
          throw error
      }
    }
  }

  private async note(round: Round, options: RoundOptions): Promise<StoredCatalog> {
    const { host } = this
    const { own } = this.archives
    const { noted, timeMs } = round
    const archiveRevision = revisionOf(host)
    // The other region takes over from the last point of a switch, so none may follow its end or its cancellation.
    if (round.region.change === 'switch' && regionOf(host.image()).change !== 'switch')
      throw new StreamBusError('NOT_CONTROLLER', 'the switch has ended meanwhile')
    const next = await this.nextCatalog(round, options)
    checkInvariants(host, () =>
      assertLastPoint(next.head, [...round.results.values()].filter(this.mattersToWholeness())),
    )
    // If the plan has changed meanwhile, the metadata refuses this point.
    if (noted !== undefined && revisionOf(host) === archiveRevision)
      checkInvariants(host, () => assertHorizon(noted.head, next.head, host.image().archive ?? {}))
    const changes = pointDocumentOf(noted, next)
    if (noted !== undefined && options.isForced !== true && timeMs - noted.head.timeMs < idleIntervalMs) {
      const factsOf = ({ era, isWhole, region, tables, rekey, reservations }: PointHead): string =>
        JSON.stringify([era, isWhole, region, tables, rekey, reservations])
      const isSame = changes.topics.length + changes.removed.length === 0 && factsOf(noted.head) === factsOf(next.head)
      // Others see that this cluster runs by its hint, or else by a new point.
      if (isSame && (await own.touch(linkOf(host, noted, timeMs)))) return noted
    }
    const document = isBase(next.head) ? pointDocumentOf(undefined, next) : changes
    const catalog = { ...next, name: (await own.objects.putPoint(next, document)).name }
    await host.change({
      type: 'noteArchive',
      version: 1,
      archiveRevision,
      parent: next.head.parent,
      point: refOf(catalog),
    })
    own.remember(catalog)
    this.horizon.moved()
    await own.publish(linkOf(host, catalog))
    return catalog
  }

  private async nextCatalog(round: Round, { beforeMs, sweptMs, edits = [] }: RoundOptions): Promise<Catalog> {
    const { host } = this
    const { noted, owner, timeMs } = round
    const parent = noted?.head
    const job = host.image().archive?.restore
    const source = job && job.from === undefined ? await this.archives.at('own').catalog(job.point.name) : undefined
    const number = nextNumberOf(round)
    const first = { horizon: number, oldestMs: timeMs, horizonMs: timeMs - host.config.backupRetentionMs }
    const horizon = parent === undefined ? first : await this.horizon.next(parent, beforeMs)
    const { objects } = this.archives.own
    // Points share a table for as long as it doesn't change, so each base reads it back.
    const known = parent && isBaseDue(parent) ? withStaleTables(parent, await damagedTablesOf(objects, parent)) : parent
    const schemas = await storeSchemas(host, objects, known)
    const access = await storeTables(host, objects, known)
    const tables = schemas.table === undefined ? access : { ...access, schemas: schemas.table }
    const image = host.image()
    const all = nextTopics(image, noted, round.results, source)
    const { isWhole, topics, wholeTopics } = this.judge(round, all, schemas.isCurrent)
    const head: PointHead = {
      ...owner,
      eras: Array.from({ length: owner.era + 1 }, (_, era) => parent?.eras[era] ?? number),
      number,
      timeMs,
      isWhole,
      parent: noted?.name ?? '',
      base: parent === undefined || isBaseDue(parent) ? number : parent.base,
      lastWhole: isWhole ? number : (parent?.lastWhole ?? -1),
      wholeTopics,
      wholeMs: isWhole ? timeMs : parent?.wholeMs,
      ...horizon,
      pins: pinsOf(round),
      sweptMs: sweptMs ?? parent?.sweptMs ?? timeMs,
      nextProducerId: Math.max(image.nextProducerId, parent?.nextProducerId ?? 0),
      region: this.headRegionOf(round, topics, isWhole && round.wasClosed),
      tables,
      rekey: await nextRekey(this.archives.own, noted, { topics, tables, timeMs, keyIds: round.keyIds }),
    }
    const reservations = nextReservations({ head, topics }, parent, this.archives.peerReservations)
    return edits.reduce<Catalog>((catalog, edit) => edit(catalog), {
      head: { ...head, reservations },
      topics,
      deleted: nextDeleted(image, noted, topics, head),
    })
  }

  /** Decides whether the point is whole, and otherwise which of its topics are. */
  private judge(round: Round, topics: Catalog['topics'], hasSchemas: boolean) {
    const restore = this.host.image().archive?.restore
    // A standby's partitions are filled one after another, and so are those of a cluster that is being restored.
    if (round.region.role === 'standby' || (restore !== undefined && restore.topics === undefined))
      return { isWhole: false, topics, wholeTopics: undefined }
    const facts = this.factsOf(round, topics, hasSchemas)
    const isDone = (topic: CatalogTopic): boolean =>
      topic.state === 'restoring' || isAuditTopic(topic) || facts.isComplete(topic)
    if (facts.isSound && facts.isHeld && [...topics.values()].every(isDone))
      return { isWhole: true, topics, wholeTopics: undefined }
    return { isWhole: false, ...judgeTopics(round.noted, topics, facts) }
  }

  private factsOf(round: Round, topics: Catalog['topics'], hasSchemas: boolean): RoundFacts {
    const { results, restoring, exceptedIds, isHeld, isOrdered } = round
    const image = this.host.image()
    const idsOf = ({ topicId }: CatalogTopic): number[] =>
      image.topicById(topicId)!.partitions.map(({ partitionId }) => partitionId)
    const groups = topics.get(image.topicByName(groupsTopicName)?.topicId ?? '')
    // The offsets of a partition without a leader are only older. One that is partly uploaded may lack some.
    const isHalfway = (id: number, at: number): boolean => results.has(id) && groups!.partitions[at]!.state === 'behind'
    return {
      number: nextNumberOf(round),
      isSound: isOrdered && hasSchemas && (groups === undefined || !idsOf(groups).some(isHalfway)),
      isHeld,
      isComplete: (topic) =>
        // The cut may have only a part of a topic that has opened since, or lack its groups' offsets.
        !(topic.state === 'open' && restoring.includes(topic.topicId)) &&
        topic.partitions.every(({ state }) => state === 'current') &&
        idsOf(topic).every((id) => !exceptedIds.has(id) && results.get(id)?.isUnheld !== true),
      hasTransacted: (topic) =>
        idsOf(topic).some((id) => results.has(id) && results.get(id)!.hasTransactions !== false),
    }
  }

  private partitionIdsWithout(results: Results): number[] {
    const ids = this.host.image().topics.flatMap(({ partitions }) => partitions.map(({ partitionId }) => partitionId))
    return ids.filter((id) => !results.has(id)).slice(0, maxExceptedIds)
  }

  /** No other topic depends on the audit's entries, and they go on while the cluster is fenced. */
  private mattersToWholeness(): (result: PartitionResult) => boolean {
    const auditId = this.host.image().topics.find(isAuditTopic)?.partitions[0]!.partitionId
    return ({ partitionId }) => partitionId !== auditId
  }

  private headRegionOf({ region, noted }: Round, topics: Catalog['topics'], isFinal: boolean): HeadRegion {
    const { role, term, peerId, fork, change, staged, isForced } = region
    const hasPeer = this.host.config.peerArchiveUrl !== ''
    const wasUnpaired =
      noted === undefined || noted.head.region.isUnpaired === true || noted.head.region.hasPeer === false
    return {
      role,
      term,
      peerId,
      fork,
      isLast: (isFinal && change === 'switch') || undefined,
      isReady: staged && true,
      isPromoting: isForced,
      isSwitching: change === 'switch' || undefined,
      hasPeer,
      isEmpty: (hasPeer && [...topics.values()].every(({ isInternal }) => isInternal)) || undefined,
      isUnpaired: (hasPeer && wasUnpaired && peerId === undefined && !this.archives.hasSeenPeer) || undefined,
    }
  }
}

/** A point needs its ancestors back to the base, so none of those may have an old key. */
function isBaseDue({ number, base, rekey }: PointHead): boolean {
  return number + 1 - base >= pointsPerBase || base < (rekey?.number ?? 0)
}

function nextNumberOf({ noted, owner }: OpenedArchive): number {
  return noted === undefined ? (owner.firstNumber ?? 0) : noted.head.number + 1
}

/** The first point after a takeover keeps the old cluster's last one, if that has unsent records. */
function pinsOf({ noted, owner, region: { unsentName } }: Round): PointHead['pins'] {
  if (noted === undefined) return {}
  const { pins, era, number } = noted.head
  return unsentName !== undefined && era < owner.era ? { ...pins, [unsentName]: number } : pins
}

/** Marks the diverged partitions of a topic, so that their leaders archive them again. */
export function withReset(catalog: Catalog, topicId: Uuid): Catalog {
  const topic = catalog.topics.get(topicId)
  if (topic === undefined) return catalog
  const partitions = topic.partitions.map((entry) =>
    entry.state === 'diverged' ? { ...entry, state: 'reset' as const } : entry,
  )
  return { ...catalog, topics: new Map(catalog.topics).set(topicId, { ...topic, partitions }) }
}
