/**
 * A broker's part of a round: it cuts the partitions that it leads, and then uploads what they have gained.
 * Runs on: the archive worker. Touches: the shards' rings, the store.
 */
import type { ArchiveProblem } from '#core/archive/archive-api.js'
import {
  bytesOf,
  type Catalog,
  emptyEntry,
  archivedTopicsOf,
  groupsTopicName,
  type PartitionEntry,
  type StoredCatalog,
  storedTopicOf,
} from '#core/archive/catalog.js'
import type { PartitionResult } from '#core/archive/next-catalog.js'
import { entryPatchOf } from '#core/archive/point-format.js'
import { type TopicConfig, topicConfigOf } from '#core/base/config/topic-config.js'
import { holdsStreams } from '#core/base/config/topic-kind.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { regionOf } from '#core/cluster/metadata/archive-image.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { ArchivedEnds } from './archived-ends.js'
import type { Archives } from './archives.js'
import { sealingKeyId } from './blob-format.js'
import type { ArchiveHost } from './host.js'
import { assertUpload, checkInvariants } from './invariants.js'
import { PackWriter } from './pack-writer.js'
import { type CutPartition, isCompactable, maxTailRows, PartitionUpload, type UploadRound } from './partition-upload.js'
import { problemOf } from './refusal.js'
import { bytesBefore, rekeyed } from './rekey.js'
import { Rewriter } from './rewriter.js'
import { Scrubber } from './scrubber.js'
import { eachOf } from './tasks.js'
import { tieredStartOf } from './tiered-retention.js'

export interface CutCall {
  readonly roundId: string
  /** Groups are cut first, so that none is ahead of the records. */
  readonly phase: 'groups' | 'records'
  readonly syncs: boolean
}

export interface UploadCall {
  readonly roundId: string
  /** The object of the noted point, or empty. */
  readonly parent: string
  readonly number: number
  readonly timeMs: number
  /** See RoundOptions. */
  readonly closesTails?: boolean | undefined
}

export interface UploadResult {
  readonly partitions: readonly PartitionResult[]
  readonly problems: readonly ArchiveProblem[]
  /** The key of its uploads. */
  readonly keyId: string
}

interface CutPlace extends CutPartition {
  readonly topic: TopicImage
  readonly partition: number
}

/** A round uploads a backlog for this long. Partitions that were current get twice that. */
export const uploadBudgetMs = 5000
const partitionsAtOnce = 4
const [smallTailBytes, smallTailsAtOnce] = [1 << 20, 32]
/** How long a round goes on with work that its point doesn't need. */
const maxSpareMs = 2000
const maxProblems = 5
/** A throttled upload may make up for a timer that was this late. */
const timerSlackMs = 4

/** Returns the same entry if it has the cut's hold, so that an idle partition stays out of the point. */
function withHold(entry: PartitionEntry, { config, cut }: CutPlace): PartitionEntry {
  const { heldOffset, heldMs, heldTombstoneOffset } = cut
  const hold = isCompactable(config) ? { heldOffset, heldMs, heldTombstoneOffset } : undefined
  return JSON.stringify(hold) === JSON.stringify(entry.hold) ? entry : { ...entry, hold }
}

export class Uploader {
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly rewriter: Rewriter
  private readonly scrubber: Scrubber
  private readonly configs = new WeakMap<TopicImage['configs'], TopicConfig>()
  private roundId = ''
  private places: CutPlace[] = []
  private throttledUntilMs = 0

  constructor(host: ArchiveHost, archives: Archives, ends: ArchivedEnds) {
    this.host = host
    this.archives = archives
    this.rewriter = new Rewriter(ends)
    this.scrubber = new Scrubber(host)
  }

  async cut({ roundId, phase, syncs }: CutCall): Promise<void> {
    const { host } = this
    if (roundId !== this.roundId) this.places = []
    this.roundId = roundId
    const { places } = this
    const cutOne = async (topic: TopicImage, partition: number, partitionId: number): Promise<void> => {
      if (phase === 'groups' && holdsStreams(topic.configs)) return host.logs.holdForks(partitionId)
      if ((phase === 'groups') !== (topic.isInternal === true)) return
      const cut = await host.logs.cut(partitionId, syncs)
      // The shard may have trimmed a tiered log by metadata that has arrived meanwhile.
      const newest = host.image().topicById(topic.topicId) ?? topic
      const archiveStart = newest.archive?.starts?.[partition] ?? -1
      places.push({ topic, partition, partitionId, cut, archiveStart, config: this.configOf(newest) })
    }
    // The log of a topic that adopts chunks ends below them for a while.
    const topics = archivedTopicsOf(host.image()).filter((topic) => topic.archive?.isAdopting !== true)
    // Only the leader's copy answers.
    await Promise.allSettled(
      topics.flatMap((topic) =>
        topic.partitions.flatMap(({ partition, partitionId }) =>
          host.holds(partitionId) ? cutOne(topic, partition, partitionId) : [],
        ),
      ),
    )
  }

  /** Rejects if the store fails. */
  async upload({ roundId, parent, number, timeMs, closesTails }: UploadCall): Promise<UploadResult> {
    const { host, archives } = this
    const places = roundId === this.roundId ? this.places : []
    const startMs = host.clock.steadyMs()
    this.places = []
    const catalog = await this.parentCatalog(parent)
    const { objects } = archives.own
    const packs = new PackWriter(objects, number)
    const round = { logs: host.logs, objects, packs, number, timeMs, throttle: (bytes: number) => this.throttle(bytes) }
    const uploads: [CutPlace, PartitionUpload][] = []
    const problems: ArchiveProblem[] = []
    const attempt = (place: CutPlace, step: Promise<unknown>): Promise<unknown> =>
      step.catch((error: unknown) => {
        const { name, retriable } = StreamBusError.from(error)
        if (name === 'ARCHIVE_UNAVAILABLE' || name === 'DATA_FORMAT_TOO_NEW') throw error
        const hasPassed = retriable || name === 'OFFSET_OUT_OF_RANGE' || name === 'UNKNOWN_TOPIC_ID'
        if (!hasPassed) problems.push(problemOf(`${place.topic.name}-${place.partition} can't be archived`, error))
      })
    await eachOf(this.inOrder(catalog, places), partitionsAtOnce, (place) => {
      const before = this.entryOf(catalog, place)
      const budgetMs = before.state === 'current' ? 2 * uploadBudgetMs : uploadBudgetMs
      const upload = new PartitionUpload(round, place, before)
      uploads.push([place, upload])
      return attempt(
        place,
        upload.run(() => host.clock.steadyMs() > startMs + budgetMs),
      )
    })
    const keyId = sealingKeyId(host.key)
    const rekeyNumber = catalog?.head.rekey?.keyId === keyId ? catalog.head.rekey.number : 0
    // Writes wait for the rounds of a switch.
    if (regionOf(host.image()).change !== 'switch') {
      const spareMs =
        closesTails === true ? 2 * uploadBudgetMs : Math.min(maxSpareMs, host.config.archiveIntervalMs / 2)
      await this.closeTails(uploads, closesTails === true ? number : rekeyNumber, spareMs, attempt)
      const untilMs = host.clock.steadyMs() + maxSpareMs
      await eachOf(rekeyNumber === 0 ? [] : uploads, partitionsAtOnce, ([place, upload]) => {
        const next = rekeyed(round, upload.entry, rekeyNumber, () => host.clock.steadyMs() > untilMs)
        return attempt(
          place,
          next.then((entry) => (upload.entry = entry)),
        )
      })
    }
    const results: [CutPlace, boolean, PartitionEntry, number | undefined][] = []
    await eachOf(uploads, partitionsAtOnce, async ([place, { entry, hasTransactions }]) => {
      results.push([place, hasTransactions, ...(await this.finish(round, catalog, place, entry))])
    }).finally(() => this.scrubber.start(round))
    await packs.flush()
    const led = new Set(places.map(({ partitionId }) => partitionId))
    this.rewriter.keepOnly((partitionId) => led.has(partitionId))
    const partitions = results.map(([place, hasTransactions, entry, start]) => {
      const before = this.entryOf(catalog, place)
      checkInvariants(host, () => assertUpload(before, entry, place.cut, number))
      const result = { ...resultOf(place, before, entry, start), hasTransactions }
      return rekeyNumber === 0
        ? result
        : { ...result, backlogBytes: result.backlogBytes + bytesBefore(entry, rekeyNumber) }
    })
    return { partitions, problems: problems.slice(0, maxProblems), keyId }
  }

  /**
   * Replaces the tails that are due by chunks, the longest first. That takes two requests each, and the tails of busy
   * partitions are all due at once. So it happens after every partition is current, and continues in the next round.
   */
  private async closeTails(
    uploads: readonly (readonly [CutPlace, PartitionUpload])[],
    beforeNumber: number,
    spareMs: number,
    attempt: (place: CutPlace, step: Promise<unknown>) => Promise<unknown>,
  ): Promise<void> {
    const untilMs = this.host.clock.steadyMs() + spareMs
    const isOverdue = (): boolean => this.host.clock.steadyMs() > untilMs
    const due = uploads.filter(([, upload]) => upload.isChunkDue(beforeNumber))
    due.sort(([, one], [, other]) => other.entry.tail.length - one.entry.tail.length)
    const isSmall = ([, { entry }]: (typeof due)[number]): boolean => bytesOf(entry.tail) < smallTailBytes
    const close = (some: typeof due, width: number): Promise<void> =>
      eachOf(some.entries(), width, async ([index, [place, upload]]) => {
        // This share keeps the tails from growing without end, however slow the store is.
        if (index < uploads.length / maxTailRows || !isOverdue()) await attempt(place, upload.uploadChunks(isOverdue))
      })
    const [small, large] = [due.filter(isSmall), due.filter((one) => !isSmall(one))]
    await close(small, smallTailsAtOnce)
    await close(large, partitionsAtOnce)
  }

  private async finish(
    round: UploadRound,
    catalog: Catalog | undefined,
    place: CutPlace,
    uploaded: PartitionEntry,
  ): Promise<[PartitionEntry, number | undefined]> {
    if (uploaded.state === 'diverged') return [uploaded, undefined]
    const rewritten = catalog === undefined ? uploaded : await this.rewriter.step(round, catalog.head, place, uploaded)
    const entry = withHold(
      this.scrubber.step(place, await round.objects.paged(rewritten, round.number), round.timeMs),
      place,
    )
    // A shard may still go by the chunks that were replaced, and trims its log once the partition has a start.
    const isReplacing = entry.chunkedEnd < (entry.uncompactedEnd ?? 0)
    if (!place.config.isTiered || place.cut.isTiered === 0 || isReplacing) return [entry, undefined]
    const start = await tieredStartOf(round.objects, place, entry, this.host.clock.trustedMs())
    return [entry, start > place.archiveStart ? start : undefined]
  }

  /** A checkpoint soon deletes the groups' records. A large backlog must not hold up the other partitions. */
  private inOrder(catalog: Catalog | undefined, places: readonly CutPlace[]): CutPlace[] {
    const rankOf = (place: CutPlace): number =>
      place.topic.name === groupsTopicName
        ? -2
        : this.entryOf(catalog, place).state === 'current'
          ? -1
          : place.cut.sizeBytes
    const ranked = places.map((place) => [rankOf(place), place] as const)
    return ranked.sort(([one], [other]) => one - other).map(([, place]) => place)
  }

  private entryOf(catalog: Catalog | undefined, { topic, partition }: CutPlace): PartitionEntry {
    return storedTopicOf(catalog, this.host.image(), topic)?.partitions[partition] ?? emptyEntry
  }

  private configOf({ configs }: TopicImage): TopicConfig {
    if (!this.configs.has(configs)) this.configs.set(configs, topicConfigOf(configs))
    return this.configs.get(configs)!
  }

  private async throttle(sizeBytes: number): Promise<void> {
    const { clock, config, budget } = this.host
    const nowMs = clock.steadyMs()
    const dueMs = Math.max(this.throttledUntilMs, nowMs - timerSlackMs)
    this.throttledUntilMs = dueMs + (1000 * sizeBytes) / config.archiveBytesPerSecond
    const waitMs = budget?.spend('backup', sizeBytes, dueMs - nowMs) ?? dueMs - nowMs
    if (waitMs >= 1) await clock.sleep(waitMs)
  }

  /** Throws if this broker's archiveUrl is another store, such as a folder that isn't shared. */
  private async parentCatalog(name: string): Promise<StoredCatalog | undefined> {
    try {
      if (name !== '') return await this.archives.own.catalog(name)
    } catch (error) {
      if (StreamBusError.from(error).name === 'ARCHIVE_DAMAGED') await this.requireShared()
      throw error
    }
    await this.requireShared()
    return undefined
  }

  private async requireShared(): Promise<void> {
    const { own } = this.archives
    if ((await own.owner())?.clusterId === this.host.image().clusterId) return
    throw new StreamBusError('ARCHIVE_UNAVAILABLE', `${own.url} is not the store that the other brokers use`, {
      remedy: 'Give all brokers the same archiveUrl. A folder must be on a file system that they share.',
    })
  }
}

function resultOf(
  place: CutPlace,
  before: PartitionEntry,
  entry: PartitionEntry,
  start: number | undefined,
): PartitionResult {
  const { partitionId, cut, config } = place
  const share = Math.max(0, cut.end - entry.end) / Math.max(1, cut.highWatermark - cut.start)
  return {
    partitionId,
    patch: entryPatchOf(before, entry),
    start,
    backlogBytes: Math.round(cut.sizeBytes * Math.min(1, share)),
    isClosed: cut.isClosed === 1,
    isShort: cut.end < cut.highWatermark,
    isUnheld: config.kind === 'streams' && cut.hadForksHeld === 0,
  }
}
