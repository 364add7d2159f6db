/**
 * Answers the shards' questions about records that are only in the archive: it caches chunks, and searches by time.
 * Runs on: the archive worker. Touches: the store (reads), the cache.
 */
import type { ArchiveProblem } from '#core/archive/archive-api.js'
import { type Catalog, type PartitionEntry, type Row, storedTopicOf } from '#core/archive/catalog.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { epochsAfterLoss } from '#core/cluster/placement/apply-placement.js'
import { largestTime } from '#core/storage/log/time-in-batch.js'
import type { ArchiveFinding, ArchiveQuestion } from '#core/threads/mailbox/archive-messages.js'
import type { Archives } from './archives.js'
import { batchesIn } from './batches.js'
import type { ChunkCache } from './chunk-cache.js'
import type { ArchiveHost } from './host.js'

const steadyReadAhead = 4
/** Each holds a chunk in memory. A shard repeats the questions that get no answer. */
const maxSearches = 4
const warningIntervalMs = 10_000
/** Damage stays in the status this long after a reader has met it, unless it is repaired. */
const damageShownMs = 3_600_000
const damageRemedy =
  'Put the object back from a copy, or let readers begin after it. `streambus backup verify` names its offsets.'

interface Damage extends Pick<ArchiveQuestion, 'key' | 'partitionId' | 'offset'> {
  readonly untilMs: number
  readonly problem: ArchiveProblem
}

export class TieredReads {
  /** The newest noted point that this broker has read. It serves readers while the store is down. */
  catalog: Catalog | undefined
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly cache: ChunkCache
  private readonly searches = new Set<string>()
  private nextWarningMs = 0
  private nextCheckMs = 0
  private damage: Damage | undefined

  constructor(host: ArchiveHost, archives: Archives, cache: ChunkCache) {
    this.host = host
    this.archives = archives
    this.cache = cache
  }

  problems(): ArchiveProblem[] {
    const { damage } = this
    if (damage === undefined || this.host.clock.steadyMs() >= damage.untilMs) return []
    const entry = this.entryIn(this.catalog, damage.partitionId, damage.offset)
    // The records may have been deleted, or given up with their archive.
    if (entry === undefined) return []
    void this.checkAgain(damage, entry)
    return [damage.problem]
  }

  /** The object may have been put back. */
  private async checkAgain(damage: Damage, entry: PartitionEntry): Promise<void> {
    const nowMs = this.host.clock.steadyMs()
    if (nowMs < this.nextCheckMs) return
    this.nextCheckMs = nowMs + warningIntervalMs
    const isSound = await this.load(damage.partitionId, entry, damage.offset).then(
      () => true,
      () => false,
    )
    if (isSound && this.damage === damage) this.damage = undefined
  }

  async answer({ key, partitionId, offset, timestamp }: ArchiveQuestion): Promise<void> {
    const { logs } = this.host
    if (timestamp !== undefined && (this.searches.has(key) || this.searches.size === maxSearches)) return
    if (timestamp !== undefined) this.searches.add(key)
    try {
      const entry = await this.entryFor(partitionId, offset, timestamp !== undefined)
      if (timestamp === undefined) await this.load(partitionId, entry, offset)
      else logs.tell(partitionId, { kind: 'archiveAnswer', key, finding: await this.search(entry, offset, timestamp) })
      if (this.damage?.key === key) this.damage = undefined
    } catch (error) {
      logs.tell(partitionId, { kind: 'archiveAnswer', key })
      this.report({ key, partitionId, offset }, StreamBusError.from(error))
    } finally {
      this.searches.delete(key)
    }
  }

  private report(place: Omit<Damage, 'untilMs' | 'problem'>, error: StreamBusError): void {
    const nowMs = this.host.clock.steadyMs()
    const topic = this.host.image().partitionById(place.partitionId)?.topic.name
    const what = `reader of ${topic} has to wait: ${error.message}.`
    const remedy = error.name === 'ARCHIVE_DAMAGED' ? damageRemedy : error.remedy
    if (error.name === 'ARCHIVE_DAMAGED') {
      this.damage = {
        ...place,
        untilMs: nowMs + damageShownMs,
        problem: { code: 'ARCHIVE_DAMAGED', severity: 'error', what: `A ${what}`, remedy },
      }
    }
    if (nowMs < this.nextWarningMs) return
    this.nextWarningMs = nowMs + warningIntervalMs
    this.host.log('warn', `archive: a ${what} ${remedy}`)
  }

  private entryIn(catalog: Catalog | undefined, partitionId: number, offset: number): PartitionEntry | undefined {
    const image = this.host.image()
    const place = image.partitionById(partitionId)
    const entry = place && storedTopicOf(catalog, image, place.topic)?.partitions[place.partition.partition]
    return entry !== undefined && offset >= entry.start && offset < entry.chunkedEnd ? entry : undefined
  }

  private async entryFor(partitionId: number, offset: number, needsNewest: boolean): Promise<PartitionEntry> {
    const known = needsNewest ? undefined : this.entryIn(this.catalog, partitionId, offset)
    const entry = known ?? this.entryIn(await this.archives.noted(), partitionId, offset)
    if (entry !== undefined) return entry
    throw new StreamBusError('ARCHIVE_UNAVAILABLE', `the point that this broker knows lacks offset ${offset}`)
  }

  /** A reader who finds its chunk cached is a steady one. */
  private async load(partitionId: number, entry: PartitionEntry, offset: number): Promise<void> {
    const rows: Row[] = []
    for await (const row of this.archives.own.objects.chunks(entry, offset)) if (rows.push(row) > steadyReadAhead) break
    const [wanted, ...next] = rows as [Row, ...Row[]]
    const ahead = this.cache.has(partitionId, wanted) ? next : []
    const restoredEnd = this.restoredEndOf(partitionId, entry)
    const loading = this.cache.load(partitionId, wanted, restoredEnd)
    for (const row of ahead) this.cache.readAhead(partitionId, row, restoredEnd)
    await loading
  }

  /** A restored topic may share the chunks below this offset with its source, whose leader epochs they have. */
  private restoredEndOf(partitionId: number, { leaderEpoch, chunkedEnd, floor }: PartitionEntry): number {
    const isCopy = this.host.image().partitionById(partitionId)?.topic.archive?.lineage !== undefined
    // After a loss, consumers need the true epochs to find where the log has changed.
    if (!isCopy || leaderEpoch >= epochsAfterLoss) return 0
    return leaderEpoch < 0 ? chunkedEnd : floor
  }

  /** The rows' times rule out all chunks but the one with the answer, and perhaps the first. */
  async search(entry: PartitionEntry, fromOffset: number, timestamp: number): Promise<ArchiveFinding> {
    const { objects } = this.archives.own
    const isLargest = timestamp === largestTime
    let best = { offset: -1, timestamp: -1, endOffset: entry.chunkedEnd }
    const wholeRows = [...entry.pages, ...entry.chunks].filter(({ baseOffset }) => baseOffset >= fromOffset)
    let wantedMs = isLargest ? wholeRows.reduce((most, row) => Math.max(most, largestTimeOf(row)), 0) : timestamp
    if (isLargest) wantedMs = await this.largestInFirstPage(entry, fromOffset, wantedMs)
    for await (const row of objects.chunks(entry, fromOffset, (one) => largestTimeOf(one) >= wantedMs)) {
      for (const batch of batchesIn(await objects.payload(row))) {
        if (batch.baseOffset >= row.endOffset) break
        if (batch.lastOffset < fromOffset || batch.recordCount === 0 || batch.maxTimestamp < wantedMs) continue
        best = { ...best, offset: Math.max(fromOffset, batch.baseOffset), timestamp: batch.maxTimestamp }
        if (!isLargest) return best
        wantedMs = batch.maxTimestamp + 1
      }
    }
    return best
  }

  private async largestInFirstPage(entry: PartitionEntry, fromOffset: number, knownMs: number): Promise<number> {
    const page = entry.pages.find(({ baseOffset, endOffset }) => baseOffset < fromOffset && fromOffset < endOffset)
    const rows = page === undefined ? [] : await this.archives.own.objects.page(page)
    return Math.max(knownMs, ...rows.filter(({ baseOffset }) => baseOffset >= fromOffset).map(largestTimeOf))
  }
}

/** As in a segment, and in Kafka, a search by time also finds markers. */
function largestTimeOf({ maxTimeMs, markerMs = -1 }: Row): number {
  return Math.max(maxTimeMs, markerMs)
}
