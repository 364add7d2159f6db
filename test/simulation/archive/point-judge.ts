/**
 * Reads each point with the real code when it is noted, and compares it with the history. It then watches that the
 * store keeps what the kept points need.
 * Runs on: the process that simulates.
 */
import { groupsTopicName, isKept } from '#core/archive/catalog.js'
import { lastWholeOf, newerTopicsOf } from '#core/archive/whole-topics.js'
import { committedPieces } from '#workers/archive/committed-batches.js'
import { storedOffsets } from '#workers/archive/group-offsets.js'
import { Objects } from '#workers/archive/objects.js'
import { Repository } from '#workers/archive/repository.js'
import type { Ledger } from './archive-clients.js'
import { type ArchiveCluster, retentionMs } from './archive-cluster.js'
import { committedIn, type Entry, entriesOf, type ModelLog } from './model-log.js'
import type { VirtualTime } from './virtual-time.js'

const textOf = ({ offset, value }: Entry) => `${value ?? 'a tombstone'} at offset ${offset}`

/** Returns the first difference, if any. A compacted partition needs only the last value of each key. */
export function differenceOf(found: readonly Entry[], wanted: readonly Entry[], isCompacted: boolean) {
  const live = (all: readonly Entry[]) =>
    isCompacted ? [...new Map(all.map((one) => [one.key, one])).values()].filter(({ value }) => value !== null) : all
  const [has, needs] = [new Set(live(found).map(textOf)), new Set(live(wanted).map(textOf))]
  for (const one of has)
    if (!needs.has(one)) return `has ${one}, which ${isCompacted ? 'is not live' : 'is not committed'}`
  for (const one of needs) if (!has.has(one)) return `lacks ${one}`
  return has.size === live(found).length ? undefined : 'has a record twice'
}

export const isCompacted = ({ configs }) => configs['cleanup.policy'] === 'compact'

async function recordsOf(objects: Objects, entry): Promise<Entry[]> {
  const records: Entry[] = []
  for await (const { batches } of committedPieces(objects, entry, entry.start, entry.end)) {
    for (const batch of batches) records.push(...entriesOf(batch))
  }
  return records.filter(({ offset }) => offset >= entry.start)
}

export class PointJudge {
  /** By the name of the point's object: its catalog, its records by topic id and partition, and its groups' offsets. */
  readonly points = new Map()
  /** By cluster. A point that was noted at this instant has not been judged yet. */
  readonly lastJudged = new Map()
  /** An operator has given up the points before this time. */
  forgottenMs = -1
  private readonly time: VirtualTime
  private readonly ledger: Ledger
  readonly clusters: readonly ArchiveCluster[]

  constructor(time: VirtualTime, ledger: Ledger, clusters: readonly ArchiveCluster[]) {
    this.time = time
    this.ledger = ledger
    this.clusters = clusters
  }

  notedOf(cluster: ArchiveCluster) {
    return this.points.get(cluster.image.archive?.point?.name)
  }

  /** Returns the point with this number in the chain of the cluster's noted point. */
  pointOf(cluster: ArchiveCluster, number: number) {
    let point = this.lastJudged.get(cluster)
    while (point !== undefined && point.head.number > number) point = point.parent
    return point
  }

  logsOf({ home, topicId }): ModelLog[] {
    const cluster = this.clusters.find(({ image }) => home.startsWith(image.clusterId))!
    return cluster.allLogs.filter((log) => log.topicId === topicId)
  }

  async judge(cluster: ArchiveCluster, { name, number }): Promise<void> {
    if (this.points.has(name)) return this.checkKept(cluster)
    const keys = new Set([name])
    const objects = new Objects(cluster.store.direct(keys), undefined)
    const label = `point ${number} of ${cluster.name}`
    const parent = this.points.get((await objects.json(name)).head.parent)
    const catalog = await objects.catalog(name, parent?.catalog)
    const { head } = catalog
    const chain = head.base === number ? [name] : [...parent.chain, name]
    const point = {
      label,
      catalog,
      head,
      parent,
      chain,
      keys,
      store: cluster.store,
      notedMs: this.time.nowMs,
      records: new Map(),
      offsets: [],
    }
    this.points.set(name, point)
    for (const topic of catalog.topics.values()) await this.readTopic(objects, point, topic)
    if (head.isWhole) this.checkWhole(point)
    else if (head.wholeTopics !== undefined) this.checkWholeTopics(point)
    this.checkHorizon(point)
    this.lastJudged.set(cluster, point)
    this.checkKept(cluster)
    const job = cluster.image.archive?.restore
    const isSourceKept = job?.point.archiveId !== head.archiveId || isKept(head, job.point.number)
    this.time.require(isSourceKept, () => `${label} gives up the point that is being restored`)
    this.time.count(head.isWhole ? 'whole points' : 'other points')
  }

  /** The point that a restore names. It may be a whole one that is joined with newer topics. */
  named(name: string) {
    const [whole, newest] = name.split('+').map((one) => this.points.get(one))
    if (newest === undefined) return whole
    const [topics, records] = [new Map(whole.catalog.topics), new Map(whole.records)]
    for (const [topicId, number] of newerTopicsOf(whole.catalog, newest.catalog)) {
      let origin = newest
      while (origin.head.number > number) origin = origin.parent
      if (origin.catalog.topics.get(topicId)?.state !== 'open') continue
      topics.set(topicId, origin.catalog.topics.get(topicId))
      records.set(topicId, origin.records.get(topicId))
    }
    return { ...whole, label: `${whole.label}, joined with ${newest.label},`, catalog: { topics }, records }
  }

  /** Both the topics that a point calls whole and its joined point must pass for a whole point. */
  private checkWholeTopics(point): void {
    const { head, catalog, label } = point
    const topics = new Map([...catalog.topics].filter(([, topic]) => lastWholeOf(head, topic) === head.number))
    this.checkWhole({ ...point, label: `the whole part of ${label}`, catalog: { topics } })
    this.time.count(topics.size > 0 ? 'points with whole topics' : 'points without whole topics')
    let whole = point
    while (whole !== undefined && whole.head.number > head.lastWhole) whole = whole.parent
    if (whole === undefined || newerTopicsOf(whole.catalog, catalog).size === 0) return
    this.checkWhole(this.named(`${whole.catalog.name}+${catalog.name}`))
  }

  private async readTopic(objects: Objects, point, topic): Promise<void> {
    const all: Entry[][] = []
    point.records.set(topic.topicId, all)
    for (const [partition, entry] of topic.partitions.entries()) {
      if (topic.name === groupsTopicName) point.offsets.push(...(await storedOffsets(objects, entry)))
      else all.push(await recordsOf(objects, entry))
      if (topic.isInternal || topic.state === 'restoring') continue
      const log = this.logsOf(topic)[partition]!
      const difference = this.compare(point, topic, log, all[partition]!)
      this.time.require(difference === undefined, () => `in ${point.label}, ${log.label} ${difference}`)
    }
  }

  private compare({ parent }, topic, log: ModelLog, records: readonly Entry[]): string | undefined {
    const { start, end, state } = topic.partitions[log.partition]
    if (topic.configs.flush === 'os' && end > log.durableEnd) return `has the unsynced offset ${end - 1}`
    // An entry that isn't current may be left from before a loss.
    const sinceMs = state === 'current' ? (parent?.notedMs ?? 0) : 0
    const histories = [
      log.history,
      ...log.lostHistories.flatMap((one) => (one.endedMs >= sinceMs ? [one.batches] : [])),
    ]
    if (state !== 'current' && (isCompacted(topic) || log.lostHistories.length > 0)) return undefined
    if (topic.configs['retention.ms'] === '-1' && start > log.keptFrom) return `begins at offset ${start}`
    const differences = histories.map((one) => differenceOf(records, committedIn(one, start, end), isCompacted(topic)))
    return differences.includes(undefined) ? undefined : differences[0]
  }

  private checkWhole(point): void {
    const { label, catalog, records, offsets } = point
    const entryOf = (log: ModelLog) => {
      const topic = catalog.topics.get(log.topicId)
      const isThere = topic?.state === 'open' && this.logsOf(topic).includes(log) && log.lostHistories.length === 0
      return isThere ? topic.partitions[log.partition] : undefined
    }
    const has = ({ log, offset }) => records.get(log.topicId)[log.partition].some((one) => one.offset === offset)
    for (const { id, group, parts } of this.ledger.transfers) {
      const visible = parts.filter(({ log, offset }) => offset >= (entryOf(log)?.start ?? Infinity))
      const count = visible.filter(has).length
      this.time.require(count === 0 || count === visible.length, () => `${label} has half of transaction ${id}`)
      if (visible[0]?.log.name !== 'bank') continue
      const stored = offsets.find((one) => one.group === group && one.topicId === visible[0]!.log.topicId)
      const last = Number(stored?.metadata ?? -1)
      this.time.require(
        count === 0 ? last !== id : last >= id,
        () => `${label} parts transaction ${id} from its offset`,
      )
    }
    for (const steps of this.ledger.forks.filter((one) => one.every(({ log }) => entryOf(log)))) {
      const [isCounted, isCreated, isDeleted, isUncounted] = steps.map(({ log, offset }) => offset < entryOf(log).end)
      const isOrphan = isCreated && !isDeleted && (!isCounted || isUncounted)
      this.time.require(!isOrphan, () => `${label} has a fork that its source doesn't count`)
    }
    for (const { group, topicId, partition, offset } of offsets) {
      const topic = catalog.topics.get(topicId)
      const end = (topic && entryOf(this.logsOf(topic)[partition]!)?.end) ?? Infinity
      this.time.require(offset <= end, () => `in ${label}, group ${group} is at ${offset}, beyond the end ${end}`)
    }
    for (const topic of [...catalog.topics.values()].filter(({ isInternal }) => !isInternal)) {
      for (const log of this.logsOf(topic)) {
        const isShort = (entryOf(log)?.end ?? Infinity) < log.openedEnd
        this.time.require(!isShort, () => `${label} is whole, but has only a part of the restored ${log.label}`)
      }
    }
  }

  /** However the clock jumps, a point lasts half of the retention. */
  private checkHorizon({ head, parent, label }): void {
    let expired = parent
    while (expired !== undefined && expired.head.number >= head.horizon) expired = expired.parent
    if (expired === undefined || expired.head.number < parent.head.horizon) return
    // A point is cut after its parent was noted.
    const cutMs = expired.parent?.notedMs ?? 0
    if (cutMs <= this.forgottenMs) return
    const ageMs = this.time.nowMs - cutMs
    this.time.require(ageMs >= retentionMs / 2, () => `${label} gives up ${expired.label} after ${ageMs} ms`)
  }

  private keptOf(cluster: ArchiveCluster) {
    const noted = this.notedOf(cluster)
    const kept = []
    for (let point = noted; point !== undefined; point = point.parent) {
      if (isKept(noted.head, point.head.number)) kept.push(point)
    }
    return kept
  }

  checkKept(cluster: ArchiveCluster): void {
    const { objects } = cluster.store
    for (const [age, { label, head, keys, chain }] of (cluster.isRetired ? [] : this.keptOf(cluster)).entries()) {
      // The noted point may not be published yet.
      const links = age === 0 ? [] : [`points/${head.era}/${head.number}`]
      const missing = [...keys, ...chain, ...links].find((key) => !objects.has(key))
      this.time.require(missing === undefined, () => `${label} is kept, but the store lacks ${missing}`)
    }
  }

  /** Finds and reads every kept point as a new cluster would, with nothing but the store. */
  async readAgain(cluster: ArchiveCluster): Promise<void> {
    const repository = new Repository(cluster.store.direct(), undefined)
    const newest = await repository.requireNewest()
    for (const { head, label, records } of this.keptOf(cluster).reverse()) {
      if (!isKept(newest, head.number)) continue
      const { topics } = await repository.catalog((await repository.link(newest, head.number)).name)
      for (const { topicId, name, partitions } of [...topics.values()].filter(({ isInternal }) => !isInternal)) {
        for (const [partition, entry] of partitions.entries()) {
          const found = await recordsOf(repository.objects, entry)
          const difference = differenceOf(found, records.get(topicId)?.[partition] ?? [], false)
          this.time.require(difference === undefined, () => `read again, ${name} in ${label} ${difference}`)
        }
      }
      this.time.count('points read again')
    }
  }
}
