/**
 * Finds topics by a part of their names, sorts them, and returns a page.
 * Runs on: front-end threads. Touches: the metadata's image, the figures of topics.
 *
 * A search through 100,000 topics takes 25 ms, one slice per turn. Its result serves later pages and repeated requests
 * for 50 times as long as it took, so an open console costs about 2 % of a core. A change of the metadata ends that
 * early, because a paused page keeps the first answer that it gets after a change.
 */
import { retentionMsOf } from '#core/base/config/topic-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataImage, TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { ListTopicsRequest, ListTopicsResponse, TopicSummary } from '#core/wire/protocol/codecs.generated.js'
import type { Principal } from '../auth/principal.js'
import type { History } from './history.js'
import { TopK, type YieldIfDue, sortInSlices } from './sort-in-slices.js'
import { type FiguresOfTopic, unsureRecordsOf } from './topic-figures.js'
import type { Totals } from './totals.js'

export interface TopicListOptions {
  readonly figures: Pick<Totals, 'refresh' | 'of' | 'version'>
  readonly image: () => MetadataImage
  readonly nowMs: () => number
  readonly rest: YieldIfDue
  readonly history: Pick<History, 'points'>
}

interface Entry {
  readonly topic: TopicImage
  readonly key: number
}

interface Result {
  readonly principal: Principal
  readonly imageVersion: number
  readonly figuresVersion: number
  readonly untilMs: number
  /** The number of topics that the principal may see. */
  readonly all: number
  readonly total: number
  /** The first matches in sort order, or all of them. */
  readonly found: readonly Entry[]
}

type KeyOf = (figures: FiguresOfTopic, topic: TopicImage) => number

/** Ascending. */
const keys: Readonly<Record<string, KeyOf>> = {
  name: () => 0,
  written: ({ writtenPerS }) => -writtenPerS,
  read: ({ readPerS }) => -readPerS,
  size: ({ sizeBytes }) => -sizeBytes,
  records: ({ records }) => -records,
  partitions: (_, { partitions }) => -partitions.length,
  expires: (figures, topic) => {
    const expiresMs = expiryOf(topic, figures)
    return expiresMs < 0 ? Number.POSITIVE_INFINITY : expiresMs
  },
}

const keptResults = 8
const keptForCosts = 50
const maxKeptMs = 10_000
const topicsPerLook = 1024
/** Users rarely scroll further, and finding this many takes a tenth of the time of sorting 100,000. */
const firstTopics = 1000

export class TopicList {
  private readonly options: TopicListOptions
  private readonly results = new Map<string, Result>()

  constructor(options: TopicListOptions) {
    this.options = options
  }

  /** Throws INVALID_REQUEST. */
  async page(
    principal: Principal,
    mayDescribe: (name: string) => boolean,
    request: ListTopicsRequest,
  ): Promise<ListTopicsResponse> {
    const { query, sort, skip, limit, internal, points } = request
    if (!Object.hasOwn(keys, sort)) {
      throw new StreamBusError(
        'INVALID_REQUEST',
        `sort is "${sort.slice(0, 40)}"; expected ${Object.keys(keys).join(', ')}`,
      )
    }
    await this.options.figures.refresh()
    const name = JSON.stringify([principal.name, query, sort, internal])
    const { all, total, found } =
      this.kept(name, principal, skip + limit) ?? (await this.search(name, principal, mayDescribe, request))
    const pointsOf = this.options.history.points(points)
    const items = found.slice(skip, skip + limit).map(({ topic }) => this.summaryOf(topic, pointsOf(topic.name)))
    return { all, total, items }
  }

  private kept(name: string, principal: Principal, end: number): Result | undefined {
    const { figures, image, nowMs } = this.options
    const result = this.results.get(name)
    if (result === undefined || result.principal !== principal || result.imageVersion !== image().version)
      return undefined
    if (end > result.found.length && result.found.length < result.total) return undefined
    return result.figuresVersion === figures.version || nowMs() < result.untilMs ? result : undefined
  }

  private async search(
    name: string,
    principal: Principal,
    mayDescribe: (name: string) => boolean,
    { query, sort, internal, skip, limit }: ListTopicsRequest,
  ): Promise<Result> {
    const { figures, image, nowMs, rest } = this.options
    const [imageVersion, figuresVersion] = [image().version, figures.version]
    const keyOf = keys[sort]!
    const wanted = query.toLowerCase()
    const startedMs = nowMs()
    const first = skip + limit <= firstTopics ? new TopK(firstTopics, compare) : undefined
    const entries: Entry[] = []
    let [all, total, untilLook] = [0, 0, topicsPerLook]
    for (const topic of image().topics) {
      if (--untilLook === 0) {
        untilLook = topicsPerLook
        await rest()
      }
      if ((!internal && topic.isInternal === true) || !mayDescribe(topic.name)) continue
      all++
      if (wanted !== '' && !topic.name.toLowerCase().includes(wanted)) continue
      total++
      const entry = { topic, key: keyOf(figures.of(topic.topicId), topic) }
      if (first === undefined) entries.push(entry)
      else first.add(entry)
    }
    const found = first?.sorted() ?? (await sortInSlices(entries, compare, rest))
    const endedMs = nowMs()
    const untilMs = endedMs + Math.min(maxKeptMs, keptForCosts * (endedMs - startedMs))
    const result = { principal, imageVersion, figuresVersion, untilMs, all, total, found }
    this.results.delete(name)
    this.results.set(name, result)
    for (const oldest of this.results.keys()) if (this.results.size > keptResults) this.results.delete(oldest)
    return result
  }

  private summaryOf(topic: TopicImage, writtenPoints: readonly number[]): TopicSummary {
    const { name, topicId, partitions } = topic
    const figures = this.options.figures.of(topicId)
    const { records, sizeBytes, writtenPerS, writtenBytesPerS, readPerS, readBytesPerS } = figures
    return {
      name,
      topicId,
      isInternal: topic.isInternal === true,
      partitions: partitions.length,
      records,
      sizeBytes,
      writtenPerS,
      writtenBytesPerS,
      readPerS,
      readBytesPerS,
      retentionMs: retentionMsOf(topic.configs),
      expiresMs: expiryOf(topic, figures),
      writtenPoints,
      isExact: unsureRecordsOf(figures) === 0,
    }
  }
}

/** Topics that are equal otherwise are sorted by their names. */
function compare(one: Entry, other: Entry): number {
  if (one.key !== other.key) return one.key < other.key ? -1 : 1
  return one.topic.name < other.topic.name ? -1 : 1
}

function expiryOf(topic: TopicImage, { oldestMs }: FiguresOfTopic): number {
  const retentionMs = retentionMsOf(topic.configs)
  return retentionMs < 0 || oldestMs < 0 ? -1 : Math.min(oldestMs + retentionMs, Number.MAX_SAFE_INTEGER)
}
