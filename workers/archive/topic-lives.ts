/**
 * The topics that have had one name, and the points that hold the most of them. All of it is in the newest point.
 * Runs on: the archivist. Touches: the store (reads).
 */
import type { RecordCount } from '#core/archive/archive-api.js'
import { type CatalogTopic, isKept, type StoredCatalog, trimmed, userTopicsOf } from '#core/archive/catalog.js'
import { countOfTopic, recordsText } from '#core/archive/record-counts.js'
import { isRestorable } from '#core/archive/whole-topics.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { timeText } from './refusal.js'
import type { Repository } from './repository.js'

/** A topic in a point. */
export interface Holding {
  readonly point: number
  readonly count: RecordCount
  /** Whether a restore takes it without `rough`. */
  readonly isComplete: boolean
}

/** One topic of that name, in the last point that has it. */
export interface Life extends Holding {
  readonly topicId: Uuid
  /** Absent while the newest point has it. */
  readonly deletedMs?: number
  readonly isLeftOut?: boolean | undefined
}

/** A topic of a restore, in the point that it comes from. */
export interface Source {
  readonly topic: CatalogTopic
  readonly catalog: StoredCatalog
}

/** A point with records that the restore leaves out. `what` continues "Point 12 has". */
export interface Fuller extends Holding {
  readonly what: string
  /** The records are those of the topic that the newest point has. */
  readonly isPresent?: boolean
}

/** Deletions that 0.18 or earlier recorded have no count, and reading a point takes up to 120 requests. */
const maxReadPoints = 3

export class TopicLives {
  private readonly repository: Repository
  private readonly latest: StoredCatalog
  private readonly present: ReadonlyMap<string, CatalogTopic>
  private readonly deleted = new Map<string, StoredCatalog['deleted'][number][]>()
  private readonly read = new Map<number, StoredCatalog>()

  constructor(repository: Repository, latest: StoredCatalog) {
    this.repository = repository
    this.latest = latest
    this.present = new Map(userTopicsOf(latest).map((topic) => [topic.name, topic]))
    for (const one of latest.deleted) this.deleted.set(one.name, [...(this.deleted.get(one.name) ?? []), one])
  }

  get names(): string[] {
    return [...new Set([...this.present.keys(), ...this.deleted.keys()])]
  }

  /** The last point of a name that the newest point lacks. */
  deletionOf(name: string): number | undefined {
    return this.present.has(name) ? undefined : this.deleted.get(name)?.at(-1)?.point
  }

  /** Oldest first. */
  async of(name: string): Promise<Life[]> {
    const { head } = this.latest
    const topic = this.present.get(name)
    const lives: Life[] = topic === undefined ? [] : [lifeIn({ topic, catalog: this.latest })]
    for (const entry of (this.deleted.get(name) ?? []).toReversed()) {
      const { point, topicId, count, deletedMs, isLeftOut } = entry
      if (count === undefined && !this.read.has(point) && this.read.size < maxReadPoints)
        this.read.set(point, await this.repository.catalogAt(head, point))
      const catalog = count === undefined ? this.read.get(point) : undefined
      const isComplete = entry.isComplete ?? entry.wholePoint === point
      const known = { point, topicId, isComplete, count: count ?? { records: 0, isExact: false } }
      lives.unshift({
        ...(catalog ? lifeIn({ topic: catalog.topics.get(topicId)!, catalog }) : known),
        deletedMs,
        isLeftOut,
      })
    }
    return lives
  }

  /** Returns the points that have more of the name than `source`. Those of its own life come first. */
  async fullerThan(source: Source): Promise<Fuller[]> {
    const { topic, catalog } = source
    const lives = await this.of(topic.name)
    const own = lives[indexOfLife(lives, source)]
    const { records } = countOfTopic(topic)
    const fuller: Fuller[] = []
    if (own !== undefined && own.point > catalog.head.number) {
      const last = own.deletedMs === undefined ? this.present.get(topic.name) : undefined
      const count = last === undefined ? { ...own.count, records: own.count.records - records } : newerThan(topic, last)
      const what = `${recordsText(count, last === undefined ? 'more' : 'newer')} of ${topic.name}`
      if (count.records > 0) fuller.push({ ...own, what, isPresent: last !== undefined })
    }
    const earlier = this.untrimmed(topic)
    if (earlier !== undefined && earlier.count.records > records) fuller.push(earlier)
    for (const life of lives.toReversed()) {
      if (life === own || life.count.records <= records) continue
      const what = `${recordsText(life.count)} of ${lifeText(topic.name, life)}`
      fuller.push({ ...life, what, isPresent: life.deletedMs === undefined })
    }
    return fuller
  }

  /** The last point before many records of the topic went. */
  untrimmed({ name, fuller }: CatalogTopic): Fuller | undefined {
    if (fuller === undefined || !isKept(this.latest.head, fuller.point)) return undefined
    const what = `${recordsText(fuller)} of ${name}, from before some were deleted or expired`
    return { point: fuller.point, count: fuller, isComplete: fuller.isWhole, what }
  }
}

/** Returns -1 if the life's last point has expired, and only a named point has it. */
export function indexOfLife(lives: readonly Life[], { topic, catalog }: Source): number {
  return lives.findIndex(({ topicId, point }) => topicId === topic.topicId && point >= catalog.head.number)
}

export function lifeText(name: string, { deletedMs, isLeftOut }: Life): string {
  if (deletedMs === undefined) return `the present topic ${name}`
  const ending = isLeftOut === true ? 'got backup.enable=false' : 'was deleted'
  return `the topic ${name} that ${ending} at ${timeText(deletedMs)}`
}

function lifeIn({ topic, catalog: { head } }: Source): Life {
  const isComplete = isRestorable(head, topic)
  return { topicId: topic.topicId, point: head.number, count: countOfTopic(topic), isComplete }
}

function newerThan(source: CatalogTopic, last: CatalogTopic): RecordCount {
  const partitions = last.partitions.map((entry, at) => trimmed(entry, source.partitions[at]?.end ?? 0))
  return countOfTopic({ partitions })
}
