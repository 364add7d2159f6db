/**
 * Serves ManageArchive: the commands `backup`, `restore` and `region`.
 * Runs on: the archivist. Touches: the stores, the metadata.
 */
import { resolve } from 'node:path'
import type {
  AnswerOf,
  ArchiveAction,
  ListedDeletion,
  PointChoice,
  PointList,
  PointSummary,
  RequestOf,
  RestoreRequest,
} from '#core/archive/archive-api.js'
import {
  type Catalog,
  type DeletedTopicEntry,
  homeOf,
  isKept,
  lineageOf,
  type PointLink,
  type StoredCatalog,
  storedTopicOf,
  summaryOf,
} from '#core/archive/catalog.js'
import { maxPins } from '#core/archive/check-request.js'
import { regionIdOf, startOverNameOf } from '#core/archive/region-ranks.js'
import { isTiered, topicConfigOf } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Archives } from './archives.js'
import type { Archivist } from './archivist.js'
import { sealingKeyId } from './blob-format.js'
import { revisionOf } from './cluster-calls.js'
import { coverageOf } from './coverage.js'
import { isDamaged, type Verdict, withVerdict } from './found-damage.js'
import type { ArchiveHost } from './host.js'
import { Objects } from './objects.js'
import { isCompactable } from './partition-upload.js'
import { withReset } from './point-writer.js'
import { listText, refusal, requireNoRestore } from './refusal.js'
import { RestoreCommands } from './restore-commands.js'
import { sourcesOf } from './restore-sources.js'
import { Verifier } from './verifier.js'

type Handlers = { [Action in ArchiveAction]: (request: RequestOf<Action>) => Promise<AnswerOf<Action>> }

const listedNewest = 10
const attempts = 5

export class Commands implements Handlers {
  private readonly host: ArchiveHost
  private readonly archives: Archives
  private readonly archivist: Archivist
  private readonly restores: RestoreCommands
  private verifier: Verifier | undefined

  constructor(host: ArchiveHost, archives: Archives, archivist: Archivist) {
    this.host = host
    this.archives = archives
    this.archivist = archivist
    this.restores = new RestoreCommands(host, archives, archivist.rounds)
  }

  // ---- backup

  /** Topics that don't sync each write are synced after the first cut, so a later one has their records. */
  async now(): Promise<PointSummary> {
    let outcome = await this.archivist.rounds.request({})
    for (let attempt = 1; attempt < attempts && outcome.isShort; attempt++) {
      await this.host.clock.sleep(50 * attempt)
      outcome = await this.archivist.rounds.request({})
    }
    return summaryOf(outcome.catalog.head)
  }

  async list({ from }: RequestOf<'list'>): Promise<PointList> {
    const repository = this.archives.at(from === undefined ? 'own' : { url: from })
    // A deletion of a moment ago is on record only after the next point.
    const { outcome, error } = this.archivist.rounds
    const isStale = [...(outcome?.catalog.topics.keys() ?? [])].some((id) => !this.host.image().topicById(id))
    if (from === undefined && isStale && error === undefined) await this.archivist.rounds.request({})
    const { head, deleted } = (await repository.readable(await repository.requireLast())).catalog
    const numbers = new Set([head.horizon])
    for (let age = 0; head.number - age > head.horizon; age = age < listedNewest ? age + 1 : 2 * age)
      numbers.add(head.number - age)
    const summaryAt = async (number: number): Promise<PointSummary> => summaryOf(await repository.link(head, number))
    const listed = (isWanted: (live: TopicImage | undefined, entry: DeletedTopicEntry) => boolean): ListedDeletion[] =>
      deleted
        .filter((entry) => isWanted(from === undefined ? this.host.image().topicByName(entry.name) : undefined, entry))
        .map(({ name, deletedMs, point, count, sizeBytes }) => ({ name, deletedMs, point, count, sizeBytes }))
    const isLeftOut = (live: TopicImage | undefined, entry: DeletedTopicEntry): boolean =>
      entry.isLeftOut === true && live?.topicId === entry.topicId
    return {
      points: await Promise.all([...numbers].sort((one, other) => other - one).map(summaryAt)),
      count: head.number - head.horizon + 1,
      named: await Promise.all(
        Object.entries(head.pins).map(async ([name, number]) => ({ name, ...(await summaryAt(number)) })),
      ),
      deleted: listed((live) => live === undefined),
      replaced: listed((live, entry) => live !== undefined && !isLeftOut(live, entry)),
      leftOut: listed(isLeftOut),
    }
  }

  async verify({ at, id }: RequestOf<'verify'>): Promise<AnswerOf<'verify'>> {
    if (id !== undefined && id === this.verifier?.progress.id) {
      const { failure, progress } = this.verifier
      if (failure === undefined) return progress
      const what = `point ${progress.point.number} could not be verified: ${failure.message}`
      throw new StreamBusError('ARCHIVE_REFUSED', what, { remedy: `${failure.remedy} Then verify it again.` })
    }
    if (id !== undefined)
      throw refusal('the verification was interrupted by another one, or by a change of leader', 'Run it again')
    const repository = this.archives.at('own')
    const link = await this.pointToVerify(at)
    // Nothing comes from memory, because points and pages are to be checked too.
    const objects = new Objects(repository.objects.store, this.host.key)
    const catalog = await objects.catalog(link.name)
    if (this.verifier !== undefined) this.verifier.isCancelled = true
    const verifier = new Verifier(objects, catalog, Number.parseInt(this.host.newId().slice(0, 8), 16))
    this.verifier = verifier
    void verifier.run(async (verdict) => {
      if (at === undefined) verifier.progress.repairable = await this.noteVerdict(verdict)
    })
    return verifier.progress
  }

  /** Has the leaders repair what was found. Returns the damaged topics of which they have all records. */
  private async noteVerdict(verdict: Verdict): Promise<string[]> {
    const { rounds } = this.archivist
    const wasDamaged = [...(rounds.outcome?.catalog.topics.values() ?? [])].some(isDamaged)
    if (!wasDamaged && verdict.ranges.size + verdict.tables.length === 0) return []
    const outcome = await rounds.request({ edits: [(next) => withVerdict(next, verdict)] }).catch(() => undefined)
    rounds.runSoon()
    const topics = [...(outcome?.catalog.topics.values() ?? [])]
    return topics.flatMap((topic) => (isDamaged(topic) && !isTiered(topic.configs) ? topic.name : [])).sort()
  }

  async contents({ at }: RequestOf<'contents'>): Promise<AnswerOf<'contents'>> {
    const repository = this.archives.at('own')
    const catalog = await repository.catalog((await this.pointToVerify(at)).name)
    const [image, { archiveKeyFile }] = [this.host.image(), this.host.config]
    const topics = sourcesOf(catalog, {}).map(({ name, topicId, home, lineage, configs, partitions }) => {
      const live = image.topicById(topicId)
      const isLive = live !== undefined && homeOf(image, live) === home && lineageOf(live) === lineage
      const isCompacted = [configs, live?.configs].some((some) => isCompactable(topicConfigOf(some)))
      return { name, isLive, isCompacted, stableEnds: partitions.map(({ stable }) => stable) }
    })
    return {
      point: summaryOf(catalog.head),
      url: repository.url,
      keyFile: archiveKeyFile && resolve(archiveKeyFile),
      topics,
    }
  }

  /** A standby has no whole point of its own time. */
  private async pointToVerify(at: PointChoice | undefined): Promise<PointLink> {
    const repository = this.archives.at('own')
    const newest = await repository.requireNewest()
    const hasWhole = isKept(newest, newest.lastWhole) && newest.region.role !== 'standby'
    return repository.choose(newest, at, at === undefined && !hasWhole)
  }

  async keep({ name, at }: RequestOf<'keep'>): Promise<PointSummary> {
    if (at === undefined) await this.now()
    const { head } = await this.noted()
    if (Object.hasOwn(head.pins, name))
      throw refusal(`point ${head.pins[name]} is named ${name}`, 'Choose another name')
    if (Object.keys(head.pins).length >= maxPins) throw refusal(`${maxPins} points have names`, 'Forget one of them')
    // A standby's whole points are from before it became one.
    const link = await this.archives.own.choose(head, at, head.region.role === 'standby')
    const pin = (next: Catalog): Catalog => {
      // The sweep may be deleting a point that was below the noted horizon.
      if (link.number < (this.archivist.rounds.outcome?.catalog.head.horizon ?? 0) && !isKept(next.head, link.number)) {
        throw refusal(`point ${link.number} has just expired`, 'Choose a later one')
      }
      return { ...next, head: { ...next.head, pins: { ...next.head.pins, [name]: link.number } } }
    }
    await this.archivist.rounds.request({ edits: [pin] })
    return summaryOf(link)
  }

  async forget({ name, beforeMs }: RequestOf<'forget'>): Promise<AnswerOf<'forget'>> {
    const { rounds } = this.archivist
    const { pins } = (await this.noted()).head
    if (name !== undefined && !Object.hasOwn(pins, name))
      throw refusal(`no point is named ${name}`, `The archive has ${listText(Object.keys(pins)) || 'no names'}`)
    requireNoRestore(this.host)
    const unpin = (next: Catalog): Catalog => {
      requireNoRestore(this.host)
      const others = Object.entries(next.head.pins).filter(([other]) => other !== name)
      return { ...next, head: { ...next.head, pins: Object.fromEntries(others) } }
    }
    // The horizon stops at the newest whole point, so there should be one after that time.
    if (beforeMs !== undefined) await rounds.request({ closesTails: true })
    const { head } = (await rounds.request({ beforeMs, edits: [unpin] })).catalog
    this.archivist.sweeper.want(head.number)
    return { oldest: summaryOf(await this.archives.own.link(head, head.horizon)), point: head.number }
  }

  sweep({ point }: RequestOf<'sweep'>): Promise<AnswerOf<'sweep'>> {
    return this.archivist.sweeper.erase(point)
  }

  async rekey(): Promise<object> {
    const { rounds } = this.archivist
    const { own } = this.archives
    const keyId = sealingKeyId(this.host.key)
    if (keyId === '') throw refusal('archiveKeyFile is not set', 'Set it on every broker, and restart them')
    const { keyUnconfirmedIds, catalog } = await rounds.request({})
    if (catalog.head.rekey !== undefined) return {}
    if (keyUnconfirmedIds.length > 0) {
      const remedy = 'Start all brokers with this release, and with the same first key in archiveKeyFile'
      const what = `these brokers are down, or have another first key than broker ${this.host.config.brokerId}`
      throw refusal(`${what}: ${listText(keyUnconfirmedIds.map(String))}`, remedy)
    }
    await own.claim((await own.owner())!)
    const begin = (next: Catalog): Catalog => ({
      ...next,
      head: { ...next.head, rekey: { keyId, number: next.head.number + 1 } },
    })
    await rounds.request({ edits: [begin] })
    await rounds.request({})
    return {}
  }

  async reset({ topic: name }: RequestOf<'reset'>): Promise<object> {
    const { host } = this
    const topic = host.image().topicByName(name)
    const stored = topic && storedTopicOf(await this.noted(), host.image(), topic)
    if (topic === undefined || stored?.partitions.some(({ state }) => state === 'diverged') !== true) {
      throw refusal(
        `topic ${name} ${topic === undefined ? 'does not exist' : 'has not diverged'}`,
        'Only a diverged topic needs a reset. The brokers repair a damaged backup by themselves',
      )
    }
    const { topicId } = topic
    // A standby has the records that the log has lost, so it must copy the topic again.
    await host.change({
      type: 'markTopic',
      version: 1,
      archiveRevision: revisionOf(host),
      topicId,
      marks: { lineage: host.newId() },
    })
    await this.archivist.rounds.request({ edits: [(next) => withReset(next, topicId)] })
    return {}
  }

  async planStartOver(): Promise<AnswerOf<'planStartOver'>> {
    const { own } = this.archives
    requireNoRestore(this.host)
    if ((await own.newest()) !== undefined) {
      throw refusal(
        `${own.url} holds an archive`,
        'Only a lost archive needs this. To leave one behind, give archiveUrl an empty place and restart the brokers',
      )
    }
    return { tiered: this.host.image().topics.flatMap(({ name, configs }) => (isTiered(configs) ? name : [])) }
  }

  async startOver(): Promise<AnswerOf<'startOver'>> {
    const { host } = this
    const { own } = this.archives
    const [archiveRevision, { clusterId, archive }] = [revisionOf(host), host.image()]
    await this.planStartOver()
    const { point, region } = archive ?? {}
    if (point !== undefined) {
      const lost = { regionId: regionIdOf(point), firstNumber: point.number + 1 }
      await own.claim({ archiveId: host.newId(), era: 0, clusterId, ...lost })
    }
    // A standby's staged copies are gone with the archive.
    const plan = region?.staged && { region: { ...region, staged: undefined, change: undefined, isForced: undefined } }
    await host.change({ type: 'noteArchive', version: 1, archiveRevision, point: null, ...(plan && { plan }) })
    this.archivist.resetStandby()
    await this.archivist.rounds.request({})
    return { pointName: point && startOverNameOf(point.number + 1) }
  }

  coverage({ topic }: RequestOf<'coverage'>): Promise<AnswerOf<'coverage'>> {
    return coverageOf(this.host, this.archivist.rounds, topic)
  }

  // ---- restore

  async planRestore(request: RestoreRequest): Promise<AnswerOf<'planRestore'>> {
    return (await this.restores.plan(request)).plan
  }

  restore(request: RestoreRequest): Promise<AnswerOf<'restore'>> {
    return this.restores.start(request)
  }

  async cancelRestore(): Promise<object> {
    await this.restores.cancel()
    return {}
  }

  // ---- region

  async follow(): Promise<object> {
    await this.archivist.regions.follow()
    return {}
  }

  async switch(): Promise<object> {
    await this.archivist.regions.switch()
    return {}
  }

  async promote(): Promise<AnswerOf<'promote'>> {
    // A standby's plan changes with each point that it stages.
    for (let attempt = 1; ; attempt++) {
      try {
        return { followedMs: await this.archivist.regions.promote(this.archivist.standby.followedMs) }
      } catch (error) {
        if (attempt === attempts || StreamBusError.from(error).name !== 'NOT_CONTROLLER') throw error
      }
    }
  }

  async planRejoin(): Promise<AnswerOf<'planRejoin'>> {
    return (await this.archivist.regions.planRejoin()).plan
  }

  rejoin(): Promise<AnswerOf<'rejoin'>> {
    return this.archivist.regions.rejoin()
  }

  private async noted(): Promise<StoredCatalog> {
    return (await this.archives.noted()) ?? (await this.archivist.rounds.request({})).catalog
  }
}
