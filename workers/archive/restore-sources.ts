/**
 * Chooses the point that each topic of a restore comes from.
 * Runs on: the archivist. Touches: the store (reads).
 */
import type { RestoreRequest } from '#core/archive/archive-api.js'
import { type CatalogTopic, isFinal, isKept, type StoredCatalog, userTopicsOf } from '#core/archive/catalog.js'
import { recordsText } from '#core/archive/record-counts.js'
import { type Configs, restoreCommand, scopeOf } from '#core/archive/restore-request.js'
import { nearestOf } from '#core/base/errors/nearest.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RestoreJob } from '#core/cluster/metadata/archive-image.js'
import { isAuditTopic } from '#core/cluster/metadata/internal-topics.js'
import { listText, refusal, timeText } from './refusal.js'
import type { Repository } from './repository.js'
import type { Holding, TopicLives } from './topic-lives.js'

/** The topics that come from one point. */
export interface Stage {
  readonly catalog: StoredCatalog
  readonly topics: readonly CatalogTopic[]
}

/** Reading a point takes up to 120 requests. */
const maxSearchedNames = 3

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
  async choose(): Promise<Stage[]> {
    const { at, topics } = this.request
    const byPoint = new Map<number, string[] | undefined>()
    const deletionOf = (name: string): number =>
      (at === undefined ? this.lives.deletionOf(name) : undefined) ?? Infinity
    for (const name of new Set(topics)) byPoint.set(deletionOf(name), [...(byPoint.get(deletionOf(name)) ?? []), name])
    if (byPoint.size === 0) byPoint.set(Infinity, topics && [])
    const stages = new Map<number, Stage>()
    for (const [number, names] of [...byPoint].sort(([one], [other]) => one - other)) {
      const catalog = await this.pointFor(number, names)
      const sources = sourcesOf(catalog, { topics: names })
      const missing = names?.find((name) => !sources.some((source) => source.name === name))
      if (missing !== undefined) throw await this.lacks(catalog, missing)
      const earlier = stages.get(catalog.head.number)?.topics ?? []
      stages.set(catalog.head.number, { catalog, topics: [...earlier, ...sources] })
    }
    return [...stages].sort(([one], [other]) => one - other).map(([, stage]) => stage)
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
    const link = await repository.choose(head, isDeletion ? { number: deletion } : at, rough)
    if (wantsNewest && link.region.term < head.region.term) throw this.ofStandby()
    const catalog = await repository.catalog(link.name)
    const sources = sourcesOf(catalog, { topics: names })
    if (link.isWhole || rough || (sources.length === names?.length && sources.length > 0 && sources.every(isFinal)))
      return catalog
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
      if (sourcesOf(catalog, { topics: [name] }).length === 0) continue
      const request = requestFor(this.request, name, { point, isComplete: catalog.head.isWhole })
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
