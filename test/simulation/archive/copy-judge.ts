/**
 * Judges the logs that the archive fills or serves: restored topics, a promoted region, a standby, tiered partitions.
 * Runs on: the process that simulates.
 */
import { storedTopicOf, userTopicsOf } from '#core/archive/catalog.js'
import { isTiered } from '#core/base/config/topic-config.js'
import { decodeRecord, recordKinds } from '#core/coordinators/group/group-records.js'
import type { Ledger } from './archive-clients.js'
import type { ArchiveCluster } from './archive-cluster.js'
import { committedIn, generationOf, type ModelLog } from './model-log.js'
import { differenceOf, isCompacted, type PointJudge } from './point-judge.js'
import type { VirtualTime } from './virtual-time.js'

const topicOf = (cluster: ArchiveCluster, log: ModelLog) => cluster.image.topicById(log.topicId)!

function visibleStartOf(cluster: ArchiveCluster, log: ModelLog): number {
  const start = topicOf(cluster, log).archive?.starts?.[log.partition] ?? -1
  return start < 0 ? log.start : Math.min(start, log.end)
}

/** What a consumer gets. `checkTiers` vouches for the records below the local start. */
function readable(cluster: ArchiveCluster, log: ModelLog, start: number) {
  return committedIn(isTiered(topicOf(cluster, log).configs) ? log.history : log.batches, start)
}

/** The committed offsets in the groups' logs, by "group/topic id/partition". */
function offsetsOf(cluster: ArchiveCluster): Map<string, number> {
  const offsets = new Map()
  for (const entry of cluster.logsOf('__consumer_offsets').flatMap(({ history }) => committedIn(history))) {
    const key = Buffer.from(entry.key, 'latin1')
    if (key[1] !== recordKinds.offset.type || entry.value === null) continue
    const record = decodeRecord(key, Buffer.from(entry.value, 'latin1'))
    offsets.set(`${record.key.group}/${record.value.topicId}/${record.key.partition}`, record.value.offset)
  }
  return offsets
}

export class CopyJudge {
  /** False in a history without faults, where the regions always read each other's archives. */
  mayBeCutOff = true
  private readonly time: VirtualTime
  private readonly ledger: Ledger
  private readonly points: PointJudge

  constructor(time: VirtualTime, ledger: Ledger, points: PointJudge) {
    this.time = time
    this.ledger = ledger
    this.points = points
  }

  /** Call it at the moment when a copy of `source` opens to clients. */
  opened(cluster: ArchiveCluster, name: string, point, source): void {
    const { time } = this
    const logs = cluster.logsOf(name)
    time.require(logs.length === source.partitions.length, () => `${cluster.name} lacks partitions of ${name}`)
    for (const log of logs) {
      const wanted = point.records.get(source.topicId)[log.partition]
      const what = `${log.label} on ${cluster.name}, from ${point.label},`
      const [sourceStart, start] = [source.partitions[log.partition].start, visibleStartOf(cluster, log)]
      this.adopt(cluster, log, wanted)
      const mayExpire =
        topicOf(cluster, log).configs['retention.ms'] !== '-1' || source.configs['retention.ms'] !== '-1'
      time.require(
        mayExpire || start <= Math.max(sourceStart, log.deletedTo),
        () => `${what} begins at offset ${start}`,
      )
      const from = Math.max(start, sourceStart)
      const rest = wanted.filter(({ offset }) => offset >= from)
      const difference = differenceOf(readable(cluster, log, from), rest, isCompacted(source))
      time.require(difference === undefined, () => `${what} ${difference}`)
      const isPromotion = cluster.image.archive?.restore === undefined
      const highest = this.earlierOf(log)
      // A known gap: a region that can't see the other one doesn't know the offsets that it has given out.
      const isTakeOver = !isPromotion && cluster.image.archive.restore.topics === undefined
      const writer = this.points.clusters.find(({ allLogs }) => allLogs.includes(highest?.log))
      const isCutOff = isPromotion && writer?.hasLeaptAlone === true && this.mayBeCutOff
      const isUnseen = writer?.store !== cluster.store && (isTakeOver || isCutOff)
      const earlier = cluster.region.role === 'fenced' || isUnseen ? undefined : highest
      time.require(log.end >= (earlier?.end ?? 0), () => `${what} uses offset ${log.end} a second time`)
      const last =
        name === 'chats' ? earlier?.log.history.findLast((one) => one.entries.length > 0)?.entries[0] : undefined
      const isLossy = last !== undefined && !wanted.some(({ value }) => value === last.value)
      const isSameGeneration = generationOf(topicOf(cluster, log)) === earlier?.log.generation
      time.require(!isLossy || !isSameGeneration, () => `${what} lacks records, but its streams keep their generation`)
      log.keptFrom = mayExpire ? Infinity : start
      log.openedEnd = log.end
      if (name === source.name) this.checkGroups(cluster, log, point, source)
    }
  }

  /** The older records of a tiered topic stay in the archive, so they join its history here. */
  private adopt(cluster: ArchiveCluster, log: ModelLog, records): void {
    if (!isTiered(topicOf(cluster, log).configs) || cluster.image.archive?.restore === undefined) return
    const first = log.history.find(({ entries }) => entries.length > 0)?.base ?? log.end
    const entries = records.filter(({ offset }) => offset < Math.min(first, log.start))
    log.history.unshift({ base: 0, end: 0, bytes: new Uint8Array(0), entries })
  }

  /** Returns how far readers of this name can have got. */
  private earlierOf(log: ModelLog) {
    const highest = this.ledger.highest.get(log.label)
    // A power cut takes back unsynced offsets, and so does a recovery.
    if (highest === undefined || highest.end > highest.log.end || highest.log.lostHistories.length > 0) return undefined
    return highest
  }

  private checkGroups(cluster: ArchiveCluster, log: ModelLog, point, source): void {
    const offsets = offsetsOf(cluster)
    const records = point.records.get(source.topicId)[log.partition]
    for (const { group, topicId, partition, offset } of point.offsets) {
      if (topicId !== source.topicId || partition !== log.partition) continue
      const now = offsets.get(`${group}/${log.topicId}/${partition}`) ?? -1
      const isRight =
        now >= Math.min(offset, log.end) && !records.some((one) => one.offset >= offset && one.offset < now)
      this.time.require(isRight, () => `group ${group} was at ${offset} in ${point.label}, and is at ${now} now`)
    }
  }

  promoted(cluster: ArchiveCluster, old: ArchiveCluster, { number, isLossy }): void {
    const point = this.points.pointOf(old, number)
    for (const source of userTopicsOf(point.catalog)) this.opened(cluster, source.name, point, source)
    if (isLossy) return
    const difference = this.regionDifference(old, cluster)
    this.time.require(difference === undefined, () => `after a switch, ${difference}`)
  }

  /** Returns undefined if both clusters have the same topics, with the same records at the same offsets. */
  regionDifference(primary: ArchiveCluster, copy: ArchiveCluster): string | undefined {
    for (const topic of primary.image.topics.filter(({ isInternal, archive }) => !isInternal && !archive?.state)) {
      for (const log of primary.logsOf(topic.name)) {
        const other = copy.logsOf(topic.name)[log.partition]
        if (other?.end !== log.stable) return `${log.label} ends at ${other?.end} on ${copy.name}, not at ${log.stable}`
        const start = Math.max(visibleStartOf(primary, log), visibleStartOf(copy, other))
        const wanted = readable(primary, log, start).filter(({ offset }) => offset < log.stable)
        const difference = differenceOf(readable(copy, other, start), wanted, isCompacted(topic))
        if (difference !== undefined) return `${log.label} on ${copy.name} ${difference}`
      }
    }
    return undefined
  }

  /** Returns the committed records of the old primary that the promoted region lacks, by their logs. */
  unsentOf(old: ArchiveCluster, promoted: ArchiveCluster) {
    const fork = this.points.pointOf(old, promoted.region.fork!.number)
    return ['bank', 'tiered'].flatMap((name) =>
      old.logsOf(name).map((log) => {
        const sent = new Set(fork.records.get(log.topicId)?.[log.partition].map(({ offset }) => offset))
        return { log, records: committedIn(log.history, log.keptFrom).filter(({ offset }) => !sent.has(offset)) }
      }),
    )
  }

  checkUnsent(old: ArchiveCluster, unsent): void {
    const pinned = Object.entries(this.points.lastJudged.get(old).head.pins).filter(([name]) =>
      name.startsWith('unsent'),
    )
    const points = pinned.map(([, number]) => this.points.pointOf(old, number))
    for (const { log, records } of unsent) {
      const kept = new Set(
        points.flatMap((one) => one.records.get(log.topicId)?.[log.partition] ?? []).map((one) => one.value),
      )
      const lost = records.find(({ value }) => !kept.has(value))
      this.time.require(lost === undefined, () => `no named point has the unsent offset ${lost.offset} of ${log.label}`)
    }
  }

  /** The noted point must have every record between a tiered partition's visible start and its local start. */
  checkTiers(cluster: ArchiveCluster): void {
    const noted = this.points.notedOf(cluster)
    for (const log of noted === undefined ? [] : cluster.logs.values()) {
      const topic = topicOf(cluster, log)
      if (!isTiered(topic.configs) || topic.archive?.state === 'restoring') continue
      const start = visibleStartOf(cluster, log)
      const what = `${log.label} on ${cluster.name}`
      const isEarly = topic.configs['retention.ms'] === '-1' && start > log.keptFrom
      this.time.require(!isEarly, () => `${what} begins at offset ${start}, but nobody has deleted ${log.keptFrom}`)
      const entry = storedTopicOf(noted.catalog, cluster.image, topic)?.partitions[log.partition]
      const hasHole = start < log.start && (entry === undefined || entry.start > start || entry.chunkedEnd < log.start)
      const archived = () => `${noted.label} has ${entry?.start} to ${entry?.chunkedEnd}`
      this.time.require(!hasHole, () => `${what} needs ${start} to ${log.start} from the archive, and ${archived()}`)
    }
  }
}
