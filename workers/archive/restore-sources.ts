/**
 * Chooses the point that each topic of a restore comes from.
 * Runs on: the archivist. Touches: the store (reads).
 */
import type { RestoreRequest } from '#core/archive/archive-api.js'
import {
  type CatalogTopic,
  isFinal,
  isKept,
  type PointLink,
  type StoredCatalog,
  userTopicsOf,
} from '#core/archive/catalog.js'
import { recordsText } from '#core/archive/record-counts.js'
import { type Configs, restoreCommand, scopeOf } from '#core/archive/restore-request.js'
import { isRestorable, lastWholeOf } from '#core/archive/whole-topics.js'
import type { Uuid } from '#core/base/bytes/uuid.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RestoreJob } from '#core/cluster/metadata/archive-image.js'
import { isAuditTopic } from '#core/cluster/metadata/internal-topics.js'
import { listText, refusal, timeText } from './refusal.js'
import type { Repository } from './repository.js'
import type { Holding, TopicLives } from './topic-lives.js'

/** The topics that come from one point. */
export interface Stage {
  readonly catalog: StoredCatalog & { readonly origins?: ReadonlyMap<Uuid, StoredCatalog> }
  readonly topics: readonly CatalogTopic[]
}

/** Reading a point takes up to 120 requests. */
const maxSearchedNames = 3
const maxSearchedPoints = 8

/** For a restore whose topics are all whole in the point. */
export function asWhole(catalog: StoredCatalog): StoredCatalog {
  return { ...catalog, head: { ...catalog.head, isWhole: true } }
}

function areWhole({ head }: StoredCatalog, topics: readonly CatalogTopic[]): boolean {
  return topics.every((topic) => lastWholeOf(head, topic) === head.number)
}

export function sourcesOf(catalog: StoredCatalog, { topics }: Pick<RestoreJob, 'topics'>): CatalogTopic[] {
  // A topic that was being deleted comes back only by name, and so does the audit topic.
  if (topics === undefined) return userTopicsOf(catalog).filter(({ state }) => state === 'open')
  const all = [...userTopicsOf(catalog), ...[...catalog.topics.values()].filter(isAuditTopic)]
  return all.filter(({ name }) => topics.includes(name))
}

/** The same request for one topic, from another point. */
export function requestFor(
  request: RestoreRequest,
  name: string,
  { point, isComplete }: Omit<Holding, 'count'>,
): RestoreRequest {
  const { as, from, replace } = request
  const configs = configsWithin(request, [name, as])
  return { topics: [name], at: { number: point }, as, from, replace, configs, rough: !isComplete }
}

/** A sentence that follows the remedy for one topic of a refused request, so that the rest isn't forgotten. */
export function restText(request: RestoreRequest, name: string): string {
  const topics = request.topics?.filter((other) => other !== name) ?? []
  if (topics.length === 0) return ''
  return `. Then restore the others: ${restoreCommand({ ...request, topics, configs: configsWithin(request, topics) })}`
}

function configsWithin({ configs = {} }: RestoreRequest, topics: readonly (string | undefined)[]): Configs {
  const scopes = [undefined, ...topics]
  return Object.fromEntries(Object.entries(configs).filter(([key]) => scopes.includes(scopeOf(key).topic)))
}

export class RestoreSources {
  private readonly repository: Repository
  private readonly latest: StoredCatalog
  private readonly lives: TopicLives
  private readonly request: RestoreRequest

  constructor(repository: Repository, latest: StoredCatalog, lives: TopicLives, request: RestoreRequest) {
    this.repository = repository
    this.latest = latest
    this.lives = lives
    this.request = request
  }

  /** Oldest first. By default, each deleted topic comes from its own last point. */
  async choose(mayJoin: boolean): Promise<Stage[]> {
    const { at, topics } = this.request
    const byPoint = new Map<number, string[] | undefined>()
    const deletionOf = (name: string): number =>
      (at === undefined ? this.lives.deletionOf(name) : undefined) ?? Infinity
    for (const name of new Set(topics)) byPoint.set(deletionOf(name), [...(byPoint.get(deletionOf(name)) ?? []), name])
    if (byPoint.size === 0) byPoint.set(Infinity, topics && [])
    const stages = new Map<number, Stage>()
    for (const [number, names] of [...byPoint].sort(([one], [other]) => one - other)) {
      const point = await this.pointFor(number, names)
      const catalog = names === undefined && mayJoin ? await this.withNewerTopics(point) : point
      const sources = sourcesOf(catalog, { topics: names })
      const missing = names?.find((name) => !sources.some((source) => source.name === name))
      if (missing !== undefined) throw await this.lacks(catalog, missing)
      const earlier = stages.get(catalog.head.number)?.topics ?? []
      stages.set(catalog.head.number, { catalog, topics: [...earlier, ...sources] })
    }
    return [...stages].sort(([one], [other]) => one - other).map(([, stage]) => stage)
  }

  /** The newest point within the request's time, unless the request names a point or accepts any. */
  private async newestWanted(): Promise<PointLink | undefined> {
    const { at, rough } = this.request
    if (rough === true || (at !== undefined && !('timeMs' in at))) return undefined
    return this.repository.choose(this.latest.head, at, true)
  }

  private async withNewerTopics(whole: StoredCatalog): Promise<Stage['catalog']> {
    const newest = await this.newestWanted()
    if (newest?.wholeTopics === undefined || newest.lastWhole !== whole.head.number) return whole
    const joined = await this.repository.joined(whole.name, newest.name)
    return joined.origins.size === 0 ? whole : joined
  }

  /** Returns the newest point in which all these topics are whole, if that is later than the last whole point. */
  private async newerPointFor(names: readonly string[]): Promise<StoredCatalog | undefined> {
    const newest = await this.newestWanted()
    if (newest?.wholeTopics === undefined || newest.region.term < this.latest.head.region.term) return undefined
    for (let [catalog, left] = [await this.repository.catalog(newest.name), maxSearchedPoints]; left > 0; left--) {
      const sources = sourcesOf(catalog, { topics: names })
      if (sources.length < names.length) break
      if (areWhole(catalog, sources)) return asWhole(catalog)
      const number = Math.min(...sources.map((topic) => lastWholeOf(catalog.head, topic)))
      if (number <= newest.lastWhole || !isKept(this.latest.head, number)) break
      catalog = await this.repository.catalogAt(newest, number)
    }
    return undefined
  }

  /** A point needn't be whole if it has all of the named topics. */
  private async pointFor(deletion: number, names: readonly string[] | undefined): Promise<StoredCatalog> {
    const { repository, request } = this
    const { head } = this.latest
    const { at, rough = false } = request
    const isDeletion = deletion !== Infinity
    const isNewest = !isDeletion && at === undefined
    const wantsNewest = isNewest && !rough && names?.length !== 0
    if (wantsNewest && head.region.role === 'standby') throw this.ofStandby()
    const newer = isDeletion || !names?.length ? undefined : await this.newerPointFor(names)
    if (newer !== undefined) return newer
    const link = await repository.choose(head, isDeletion ? { number: deletion } : at, rough)
    if (wantsNewest && link.region.term < head.region.term) throw this.ofStandby()
    const catalog = await repository.catalog(link.name)
    const sources = sourcesOf(catalog, { topics: names })
    const hasAll = sources.length === names?.length && sources.length > 0
    if (hasAll && areWhole(catalog, sources)) return asWhole(catalog)
    if (link.isWhole || rough || (hasAll && sources.every(isFinal))) return catalog
    if (isDeletion && isKept(head, link.lastWhole)) {
      const whole = await repository.catalogAt(head, link.lastWhole)
      if (sources.every(({ topicId }) => whole.topics.has(topicId))) return whole
    }
    throw refusal(
      `point ${link.number} is not whole`,
      `To accept missing records and split transactions, run ${restoreCommand({ ...request, rough: true })}`,
    )
  }

  /** A standby's points are never whole. */
  private ofStandby(): StreamBusError {
    const names = userTopicsOf(this.latest).map(({ name }) => name)
    const topics = names.length === 0 ? 'no topics yet' : `these topics: ${listText(names)}`
    return refusal(
      `${this.repository.url} has had no whole point since its cluster became a standby, but its newest has ` + topics,
      "Prefer the other region's archive. If that is lost, accept split transactions, and groups " +
        `without their offsets: ${restoreCommand({ ...this.request, rough: true })}`,
    )
  }

  private async lacks({ head }: StoredCatalog, name: string): Promise<StreamBusError> {
    const what = `point ${head.number} of ${timeText(head.timeMs)} has no topic ${name}`
    const lives = await this.lives.of(name)
    const life = lives.findLast(({ count }) => count.records > 0) ?? lives.at(-1)
    if (life !== undefined) {
      const command = restoreCommand(requestFor(this.request, name, life)) + restText(this.request, name)
      return refusal(what, `Point ${life.point} has it, with ${recordsText(life.count)}: ${command}`)
    }
    const { pins, horizon } = this.latest.head
    const named = Object.entries(pins).filter(([, number]) => number < horizon && number !== head.number)
    for (const [pin, point] of named.sort(([, one], [, other]) => other - one).slice(0, maxSearchedNames)) {
      const catalog = await this.repository.catalogAt(this.latest.head, point)
      const [topic] = sourcesOf(catalog, { topics: [name] })
      if (topic === undefined) continue
      const request = requestFor(this.request, name, { point, isComplete: isRestorable(catalog.head, topic) })
      const command = restoreCommand({ ...request, at: { name: pin } }) + restText(this.request, name)
      return refusal(what, `The point named ${pin} has it: ${command}`)
    }
    const nearest = nearestOf(name, this.lives.names)
    const guess = nearest === undefined ? '' : `Did you mean ${nearest}? `
    const excluded = 'No point has a topic with backup.enable=false. '
    return refusal(
      what,
      `${guess || excluded}${this.repository.listCommand} shows the deleted topics, and the named points`,
    )
  }
}
