/**
 * Plans a restore, and refuses what would lose or overwrite records by surprise.
 * Runs on: the archivist. Touches: the stores (reads).
 */
import type { RestorePlan, RestoreRequest } from '#core/archive/archive-api.js'
import {
  isFinal,
  isKept,
  type PointLink,
  refOf,
  restoredNameOf,
  type StoredCatalog,
  summaryOf,
  userTopicsOf,
} from '#core/archive/catalog.js'
import { countOfTopic, recordsText } from '#core/archive/record-counts.js'
import { copyNameOf, restoreCommand } from '#core/archive/restore-request.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { roleText } from '#core/cluster/metadata/archive-commands.js'
import { type RegionImage, regionOf, type RestoreJob } from '#core/cluster/metadata/archive-image.js'
import { hasLevel10 } from '#core/cluster/metadata/feature-level.js'
import { auditTopicName, isAuditTopic } from '#core/cluster/metadata/internal-topics.js'
import { planAccess } from './access-plan.js'
import type { Archives } from './archives.js'
import { ExactCounts } from './exact-counts.js'
import { remainingSilenceMs } from './fencing.js'
import type { ArchiveHost } from './host.js'
import { Leaps } from './leaps.js'
import { listText, refusal, requireNoRestore, timeText } from './refusal.js'
import type { Repository } from './repository.js'
import { checkExpiries, checkScopes, checkSharedSettings, expiryOf } from './restore-retention.js'
import { asWhole, requestFor, RestoreSources, restText, type Stage } from './restore-sources.js'
import { restoreSchemas } from './stored-schemas.js'
import { type PlannedRole, Takeover } from './takeover.js'
import { type Fuller, type Source, TopicLives } from './topic-lives.js'
import { copyCommand, holdingOf, planTopic, type PlanTools, type TopicPlan } from './topic-plan.js'

export interface PlannedRestore {
  readonly plan: RestorePlan
  /** Undefined if a takeover brings back a standby. */
  readonly job: RestoreJob | undefined
  /** The cluster's role afterwards. */
  readonly region: RegionImage
  /** The newest point of the archive that is read. */
  readonly newest: PointLink
}

/** How far the operator's clock may be ahead. */
const maxSkewMs = 60_000
/** Of each kind. */
const maxNotes = 20

export class RestorePlanner {
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly request: RestoreRequest
  private readonly repository: Repository

  constructor(host: ArchiveHost, archives: Archives, request: RestoreRequest) {
    this.host = host
    this.archives = archives
    this.request = { ...request, topics: request.topics ?? (request.access === 'only' ? [] : undefined) }
    this.repository = archives.at(request.from === undefined ? 'own' : { url: request.from })
  }

  async plan(): Promise<PlannedRestore> {
    const { host, archives, request, repository } = this
    this.checkRequest()
    await this.checkState()
    const newest = await repository.requireLast()
    const { catalog: latest, damage } = await repository.readable(newest)
    const warnings = damage === undefined ? [] : [this.checkDamage(latest, damage)]
    const role =
      request.takeOver === true
        ? await new Takeover(host, archives).planRole(request, latest)
        : { region: regionOf(host.image()), warnings }
    const waitMs = request.takeOver === true ? remainingSilenceMs(host, newest) : 0
    const { plan, job } =
      role.region.role === 'standby' ? this.planStandby(latest, role) : await this.planTopics(latest, role)
    return { plan: { ...plan, waitMs }, job, region: role.region, newest }
  }

  /** Only another cluster's archive can be restored without its newest points. Returns a warning. */
  private checkDamage({ head }: StoredCatalog, damage: StreamBusError): string {
    const { from = this.repository.url, topics, as, at } = this.request
    const what = `the points after ${head.number} can't be read: ${damage.message}`
    if (this.request.from !== undefined && at !== undefined) return `Note that ${what}.`
    const isWhole = isKept(head, head.lastWhole)
    const earlier = { from, topics, as, at: at ?? { number: isWhole ? head.lastWhole : head.number }, rough: !isWhole }
    const first = this.request.from === undefined ? 'give archiveUrl an empty place, restart the brokers, and ' : ''
    throw refusal(what, `Put the object back from a copy. To do without it, ${first}run ${restoreCommand(earlier)}`)
  }

  private checkRequest(): void {
    const { topics, at, as, from, replace, takeOver, access } = this.request
    if (access === 'only' && topics?.length !== 0)
      throw refusal('access is "only", but topics are named', 'Use true to restore both')
    if (as !== undefined && (topics?.length !== 1 || replace))
      throw refusal('a new name needs exactly one topic, and replaces nothing', 'Restore each topic by itself')
    if (at !== undefined && 'timeMs' in at && at.timeMs > this.host.clock.timeMs() + maxSkewMs)
      throw refusal(`${timeText(at.timeMs)} is in the future`, 'Check the date and the time zone')
    if (takeOver === true && (topics !== undefined || from !== undefined)) {
      const remedy = `Restore everything with ${restoreCommand({ takeOver, at, replace })}`
      throw refusal('a takeover is for all topics of archiveUrl', remedy)
    }
  }

  private async checkState(): Promise<void> {
    const { request, archives } = this
    const image = this.host.image()
    const region = regionOf(image)
    const hasPoint = image.archive?.point !== undefined
    if (request.takeOver === true && hasPoint) {
      throw refusal(
        `this cluster already owns an archive, ${this.repository.url}, and is ${roleText(region)}`,
        "To bring back a lost cluster, start with empty data folders and that cluster's archiveUrl",
      )
    }
    if (region.role !== 'primary' && !(region.cause === 'new' && !hasPoint)) {
      // A number or a name means a point of this region.
      const from = request.from ?? (request.at === undefined || 'timeMs' in request.at ? undefined : archives.own.url)
      const command = restoreCommand({ ...request, from }, 'streambus --server OTHER_REGION')
      throw refusal(`this cluster is ${roleText(region)}`, `Restore in the primary region: ${command}`)
    }
    requireNoRestore(this.host)
    if (request.takeOver !== true) {
      if (hasPoint) return
      const lost = await archives.own.newest().catch(() => undefined)
      throw refusal(
        'this cluster has not written a point of its own yet',
        lost === undefined || lost.clusterId === image.clusterId
          ? '`streambus backup status` shows why'
          : `Its archive is that of another cluster. To take its place, run ${restoreCommand({ takeOver: true })}`,
      )
    }
    const names = image.topics.flatMap(({ name, isInternal }) => (isInternal ? [] : name))
    if (names.length === 0 || request.replace === true) return
    throw refusal(
      `this cluster has topics: ${listText(names)}`,
      `Stop the clients that create them, and run ${restoreCommand({ ...request, replace: true })}`,
    )
  }

  private planStandby({ head }: StoredCatalog, { warnings }: PlannedRole) {
    const { at, configs = {}, access, replace } = this.request
    if (at !== undefined || access !== undefined || Object.keys(configs).length > 0) {
      throw refusal(
        'this cluster comes back as a standby, which takes everything from the other region as it is now',
        `Leave out the other options: ${restoreCommand({ takeOver: true, replace })}`,
      )
    }
    const note = "Its own topics, users, ACLs, quotas and settings are replaced by the other region's."
    const notes = [...warnings, note]
    return {
      plan: { point: summaryOf(head), role: 'standby', topics: [], notes, warningCount: warnings.length } as const,
      job: undefined,
    }
  }

  private async planTopics(latest: StoredCatalog, role: PlannedRole) {
    const { host, archives, request, repository } = this
    const { topics, as, from, configs, replace = false } = request
    const lives = new TopicLives(repository, latest)
    const stages = await new RestoreSources(repository, latest, lives, request).choose(hasLevel10(host.image()))
    const sources = stages.flatMap(({ catalog, topics: some }) =>
      some.map((topic): Source => {
        const origin = catalog.origins?.get(topic.topicId)
        return { topic, catalog: origin === undefined ? catalog : asWhole(origin) }
      }),
    )
    const { catalog: chosen } = stages.at(-1)!
    checkScopes(sources, request)
    const { access, rows, notes } = await planAccess(host, repository.objects, request, { chosen, latest })
    const ofSchemas = await restoreSchemas(host, repository.objects, chosen.head, request, 'plan')
    const own = from === undefined ? latest : await archives.noted()
    const leaps = new Leaps(host, archives, own, from === undefined ? undefined : latest)
    const tools = { host, request, lives, leaps, own, counts: new ExactCounts(repository.objects) }
    const plans: TopicPlan[] = []
    for (const source of sources) plans.push(await planTopic(tools, source))
    this.checkNotEmpty(plans, chosen, latest)
    // A takeover makes the earlier points this cluster's, whatever the newest has.
    if (plans.length === 0 && access === undefined && ofSchemas.length === 0 && request.takeOver !== true) {
      const hint = lives.names.length === 0 ? 'Check the archive' : `${repository.listCommand} shows the deleted ones`
      throw refusal(`point ${chosen.head.number} has no topics`, hint)
    }
    const warnings = [
      ...role.warnings,
      ...this.warningsOf(tools, sources, plans),
      ...this.absencesOf(tools, chosen, latest),
    ]
    const audits =
      request.takeOver === true || (from !== undefined && topics === undefined && rows !== undefined)
        ? this.auditsOf(chosen, latest, plans)
        : []
    const others = [
      ...audits.map(({ name }) => `The old cluster's audit entries come back last, as the topic ${name}.`),
      ...this.notesOf(stages, latest, lives),
      ...notes,
      ...ofSchemas,
      ...capped(plans.flatMap((one) => one.notes)),
    ]
    const plan = {
      point: summaryOf(chosen.head),
      topics: plans.map(({ planned }) => planned),
      access,
      notes: [...warnings, ...others],
      warningCount: warnings.length,
    }
    const [first, ...later] = stages.map(({ catalog, topics: some }) => ({
      number: catalog.head.number,
      topics: some.map(({ name }) => name),
    }))
    later.push(...audits.map(({ number }) => ({ number, topics: [auditTopicName] })))
    const names = { topics: topics && first!.topics, later: later.length === 0 ? undefined : later }
    return { plan, job: { from, point: refOf(stages[0]!.catalog), ...names, as, configs, replace, rows } }
  }

  /** The newest entries tell most about a disaster, whichever point the records come from. */
  private auditsOf(chosen: StoredCatalog, latest: StoredCatalog, plans: readonly TopicPlan[]) {
    const image = this.host.image()
    const numbers = new Map<string, number>()
    for (const { head, topics } of [chosen, latest])
      for (const topic of [...topics.values()].filter(isAuditTopic)) numbers.set(restoredNameOf(topic), head.number)
    const isFree = (name: string): boolean =>
      image.topicByName(name) === undefined && plans.every(({ planned }) => planned.as !== name)
    return [...numbers].flatMap(([name, number]) => (isFree(name) ? { name, number } : []))
  }

  /** An operator who names no point wants records back. One who names a point may want an empty topic. */
  private checkNotEmpty(plans: readonly TopicPlan[], chosen: StoredCatalog, latest: StoredCatalog): void {
    const { request } = this
    const { number } = chosen.head
    const empty = plans.filter(({ planned }) => planned.count.records === 0)
    const avoidable = empty.find(({ fuller }) => fuller.length > 0)
    if (request.topics !== undefined && request.at === undefined && avoidable !== undefined) {
      const {
        planned,
        fuller: [best],
      } = avoidable
      const command = restoreCommand(requestFor(request, planned.name, best!)) + restText(request, planned.name)
      throw refusal(
        `point ${planned.point!.number} has no records of ${planned.name}`,
        `Another point has more. Point ${best!.point} has ${best!.what}: ${command}`,
      )
    }
    if (request.topics !== undefined || empty.length < plans.length) return
    const newer = userTopicsOf(latest).filter((topic) => topic.state === 'open' && countOfTopic(topic).records > 0)
    if (newer.length > 0 && (plans.length === 0 || request.at === undefined) && number < latest.head.number) {
      const command = restoreCommand({ ...request, at: undefined, rough: !latest.head.isWhole })
      const names = listText(newer.map(({ name }) => name))
      throw refusal(`point ${number} has no records`, `Newer points have records of ${names}: ${command}`)
    }
  }

  /** Losses for good come first. */
  private warningsOf(tools: PlanTools, sources: readonly Source[], plans: readonly TopicPlan[]): string[] {
    const { request } = this
    const nowMs = this.host.clock.timeMs()
    const expiries = sources.flatMap((source) => expiryOf(source, request, nowMs) ?? [])
    checkSharedSettings(sources, request, nowMs)
    checkExpiries(expiries, request)
    const expiring = expiries
      .sort((one, other) => other.share - one.share)
      .map(({ source, what, keeping }) => {
        const command = copyCommand(tools, source.topic.name, holdingOf(source), keeping)
        return `Note that ${what}. To keep a copy, run ${command} afterwards.`
      })
    const missingShareOf = ({ planned, fuller }: TopicPlan): number =>
      1 - planned.count.records / Math.max(1, ...fuller.map(({ count }) => count.records))
    const fewer = plans
      .toSorted((one, other) => missingShareOf(other) - missingShareOf(one))
      .flatMap(({ planned: { name, count }, fuller }) =>
        fuller
          .slice(0, 3)
          .map(
            (held) =>
              `This restores ${recordsText(count)}, but point ${held.point} has ${held.what}. ` +
              this.wayTo(tools, name, held),
          ),
      )
    return [...capped(plans.flatMap(({ losses }) => losses)), ...capped(expiring), ...capped(fewer)]
  }

  /** Whoever follows every warning must come to an end. */
  private wayTo(tools: PlanTools, name: string, held: Fuller): string {
    const { as, from } = this.request
    const copy = copyNameOf(name, `at-${held.point}`)
    if (held.isPresent === true && from === undefined && (as ?? name) !== name) return `The topic ${name} keeps those.`
    const unless = this.host.image().topicByName(copy) === undefined ? '' : `, unless ${copy} has them`
    return `To get those too${unless}, run ${copyCommand(tools, name, held)}.`
  }

  /** The topics that a restore of everything leaves out, although the newest point has them. */
  private absencesOf(tools: PlanTools, chosen: StoredCatalog, latest: StoredCatalog): string[] {
    if (this.request.topics !== undefined) return []
    const restored = new Set(userTopicsOf(chosen).flatMap(({ name, state }) => (state === 'open' ? name : [])))
    const absent = userTopicsOf(latest).flatMap((topic) => {
      if (restored.has(topic.name)) return []
      const command = copyCommand(tools, topic.name, holdingOf({ topic, catalog: latest }))
      const has = `Point ${latest.head.number} has it, with ${recordsText(countOfTopic(topic))}`
      return `This does not restore the topic ${topic.name}. ${has}: ${command}.`
    })
    return capped(absent)
  }

  private notesOf(stages: readonly Stage[], latest: StoredCatalog, lives: TopicLives): string[] {
    const { topics, takeOver } = this.request
    const { catalog, topics: restored } = stages.at(-1)!
    const notes: string[] = []
    if (stages.some((stage) => !stage.catalog.head.isWhole && (topics === undefined || !stage.topics.every(isFinal))))
      notes.push('The point is not whole: records may be missing, and transactions may be split.')
    if (catalog.origins !== undefined) {
      notes.push(
        `Point ${catalog.head.number} is the last whole one. Topics without transactions since then come from newer ` +
          'points, and their groups and queues repeat what they have done since.',
      )
    }
    if (catalog.head.region.role === 'standby')
      notes.push("The point is a standby's, so groups get no offsets, or those from when it last was the primary.")
    if (takeOver === true)
      notes.push(`No point has the records that the old cluster got after ${timeText(latest.head.timeMs)}.`)
    if (topics !== undefined) return notes
    const names = new Set([...restored, ...userTopicsOf(latest)].map(({ name }) => name))
    const gone = lives.names.filter((name) => !names.has(name))
    if (gone.length > 0) {
      const how = `${this.repository.listCommand} shows their points`
      notes.push(
        `These topics were deleted or left out of the backup, and are not restored: ${listText(gone)}. ${how}.`,
      )
    }
    for (const { name, state } of catalog.topics.values())
      if (state === 'restoring') notes.push(`${name} was being restored at that point. Restore it again by name.`)
    return notes
  }
}

function capped(sentences: readonly string[]): string[] {
  const more = sentences.length - maxNotes
  return more <= 0 ? [...sentences] : [...sentences.slice(0, maxNotes), `${more} more notes of this kind are left out.`]
}
