/**
 * The figures of the whole cluster: this broker's, and those that the others report, if there are any.
 * Runs on: main. Touches: the other brokers, while somebody looks and once for each sample of the history.
 *
 * A record counts once: as written on the broker that appended it as the leader, and as read on the broker that sent it
 * to the client. A topic's size and writes come from one copy of each replica set.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import { brokerOfCopy, type SetImage } from '#core/cluster/placement/cluster-image.js'
import type { Leaders } from '#core/cluster/reports/leaders.js'
import type { HistorySample } from '#core/wire/protocol/codecs.generated.js'
import type { TopicAccess } from '../cluster-access.js'
import { theBroker } from '../auth/principal.js'
import { addSamples, type BrokerSample } from './add-samples.js'
import type { Past, Traffic } from './history.js'
import type { BrokerAnswers, MissingBroker, OtherBrokers } from './other-brokers.js'
import { addFigures, type Counts, type FiguresOfTopic, type TopicFigures, type TopicTraffic } from './topic-figures.js'
import { askNow, askSample, askTopics, type BrokerNow, type Counters, countedBy } from './total-queries.js'

export interface TotalsOptions {
  readonly cluster: Pick<TopicAccess, 'brokerId' | 'image' | 'leaders'>
  readonly others: Pick<OtherBrokers, 'ask' | 'uptimeMsOf'>
  readonly topics: TopicFigures
  /** This broker's last few seconds. */
  readonly now: () => BrokerSample
  readonly nowMs: () => number
}

export interface ClusterNow {
  readonly total: HistorySample
  /** Keyed by broker id, including this broker. */
  readonly brokers: ReadonlyMap<number, BrokerNow>
  readonly missing: readonly MissingBroker[]
}

/** All viewers share one answer for this long. */
const freshForMs = 700
/** An answer about many topics is cached longer: 10 s for 10,000. */
const freshMsPerTopic = 1

export class Totals {
  private readonly options: TotalsOptions
  private newest: { readonly answer: Promise<ClusterNow>; readonly untilMs: number } | undefined
  private newestTopics: { readonly answer: Promise<void>; readonly untilMs: number } | undefined
  /** What the other brokers add to each topic, and which of this broker's copies count in addition. */
  private elsewhere = new Map<Uuid, FiguresOfTopic>()
  private counts: Counts | undefined
  private answerCount = 0
  private missing: readonly MissingBroker[] = []
  private sampled: { readonly sample: BrokerSample; readonly traffic: readonly TopicTraffic[] } | undefined
  /** The sets whose copies here were in sync at the last sample. What a copy fetches to catch up is not new. */
  private steadySets: ReadonlySet<number> = new Set()

  constructor(options: TotalsOptions) {
    this.options = options
  }

  // ---- now

  ownNow(): BrokerNow {
    // The next answer has the new size. With many partitions, this one must not wait for it.
    void this.options.topics.refresh()
    return { sample: this.options.now(), storedBytes: this.options.topics.storedBytes }
  }

  now(): Promise<ClusterNow> {
    const { nowMs } = this.options
    if (this.newest !== undefined && nowMs() < this.newest.untilMs) return this.newest.answer
    this.newest = { answer: this.addNow(), untilMs: nowMs() + (this.isInCluster ? freshForMs : 0) }
    return this.newest.answer
  }

  private async addNow(): Promise<ClusterNow> {
    const { cluster, others } = this.options
    const { answers, missing } = this.noted(await others.ask(askNow, theBroker, {}))
    const own = this.ownNow()
    const samples = Array.from(answers.values(), ({ sample }) => sample)
    return { total: addSamples(own.sample, samples), brokers: new Map([[cluster.brokerId, own], ...answers]), missing }
  }

  // ---- topics

  /** Increases when a refresh may have found something new. */
  get version(): number {
    return this.options.topics.version + this.answerCount
  }

  of(topicId: Uuid): FiguresOfTopic {
    const [here, there] = [this.options.topics.of(topicId, this.counts), this.elsewhere.get(topicId)]
    return there === undefined ? here : addFigures(here, there)
  }

  async refresh(): Promise<void> {
    const { nowMs, topics } = this.options
    if (this.isInCluster && nowMs() >= (this.newestTopics?.untilMs ?? 0)) {
      const untilMs = nowMs() + Math.max(freshForMs, this.elsewhere.size * freshMsPerTopic)
      this.newestTopics = { answer: this.askForTopics(), untilMs }
    }
    await Promise.all([topics.refresh(), this.newestTopics?.answer])
  }

  private async askForTopics(): Promise<void> {
    const { answers, counts } = await this.askCounters((counters) =>
      this.options.others.ask(askTopics, theBroker, counters),
    )
    const elsewhere = new Map<Uuid, FiguresOfTopic>()
    for (const row of [...answers.values()].flat()) {
      const known = elsewhere.get(row.topicId)
      elsewhere.set(row.topicId, known === undefined ? row : addFigures(known, row))
    }
    this.elsewhere = elsewhere
    this.counts = counts
    this.answerCount++
  }

  // ---- the history

  /** Keeps this broker's part of a sample until the next, for every broker that asks. */
  keepSample(sample: BrokerSample): void {
    this.sampled = { sample, traffic: this.options.topics.takeTraffic() }
  }

  ownSample(counts: Counts): { sample: BrokerSample; traffic: Traffic } | undefined {
    if (this.sampled === undefined) return undefined
    const image = this.options.cluster.image()
    const traffic = this.sampled.traffic.flatMap(({ topicId, share, writtenRecords, readRecords }) => {
      const topic = image.topicById(topicId)
      const isLeftOut = topic === undefined || topic.isInternal === true || !counts(share)
      return isLeftOut ? [] : [[topic.name, writtenRecords, readRecords] as const]
    })
    return { sample: this.sampled.sample, traffic: addTraffic(traffic) }
  }

  /** Call it after `keepSample`, once the other brokers have taken theirs too. */
  async addSample(): Promise<Past['samples'][number]> {
    const { cluster, others } = this.options
    const { answers, missing, counts } = await this.askCounters((counters) =>
      others.ask(askSample, theBroker, counters),
    )
    const sets = cluster.image().cluster?.sets ?? []
    const isInSync = (setId: number): boolean => cluster.leaders!.of(setId).inSync.includes(cluster.brokerId)
    this.steadySets = new Set(sets.map(({ setId }) => setId).filter(isInSync))
    const own = this.ownSample(counts)!
    const parts = [...answers.values()].filter((part) => part !== null)
    const samples = parts.map(({ sample }) => sample)
    // A broker that has just started has counted for less time than this one.
    const traffic = addTraffic([own, ...parts].flatMap((part) => atSpan(part, own.sample.spanMs)))
    const isPartial = missing.length > 0 || parts.length < answers.size
    return { sample: { ...addSamples(own.sample, samples), ...(isPartial && { isPartial }) }, traffic }
  }

  // ---- whose copy counts

  private get isInCluster(): boolean {
    return this.options.cluster.leaders !== undefined
  }

  /** This broker's copy stands in for that of a broker which gives no answer. */
  private async askCounters<Answer>(
    ask: (counters: Counters) => Promise<BrokerAnswers<Answer>>,
  ): Promise<BrokerAnswers<Answer> & { readonly counts: Counts }> {
    const { brokerId, leaders } = this.options.cluster
    const sets = this.options.cluster.image().cluster?.sets ?? []
    const counters = sets.map((set) => this.counterOf(set, leaders!))
    const found = this.noted(await ask(counters))
    const answering = counters.map((counter) => ((found.answers.get(counter) ?? null) === null ? brokerId : counter))
    return { ...found, counts: countedBy(brokerId, answering) }
  }

  /**
   * Prefers this broker, which saves the others the work. Otherwise picks the copy that is least likely to be catching
   * up.
   */
  private counterOf({ setId, members }: SetImage, leaders: Leaders): number {
    const { cluster, others } = this.options
    const { inSync } = leaders.of(setId)
    if (this.steadySets.has(setId) && inSync.includes(cluster.brokerId)) return cluster.brokerId
    const holders = inSync.length > 0 ? inSync : members.map(({ raftId }) => brokerOfCopy(raftId))
    const answers = (id: number): boolean => !this.missing.some(({ brokerId }) => brokerId === id)
    const usable = holders.filter((id) => leaders.isUp(id) && answers(id))
    return usable.sort((a, b) => others.uptimeMsOf(b) - others.uptimeMsOf(a))[0] ?? cluster.brokerId
  }

  private noted<Answer>(found: BrokerAnswers<Answer>): BrokerAnswers<Answer> {
    this.missing = found.missing
    return found
  }
}

/** Scales the traffic to another span, at the same rates. */
function atSpan({ sample, traffic }: { sample: BrokerSample; traffic: Traffic }, spanMs: number): Traffic {
  const factor = spanMs / sample.spanMs
  return traffic.map(([topic, written, read]) => [topic, Math.round(written * factor), Math.round(read * factor)])
}

function addTraffic(traffic: Traffic): Traffic {
  const sums = new Map<string, Traffic[number]>()
  for (const [topic, written, read] of traffic) {
    const [, writtenBefore = 0, readBefore = 0] = sums.get(topic) ?? []
    sums.set(topic, [topic, writtenBefore + written, readBefore + read])
  }
  return [...sums.values()]
}
