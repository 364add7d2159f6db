/**
 * The last hour of the broker, or of its cluster: a sample every 20 seconds, the traffic of topics, and what happened.
 * Runs on: front-end threads. Touches: nothing. HistoryLog keeps it on disk.
 *
 * Samples end at whole multiples of 20 seconds, so the same sample is at the same place in every chart. They are
 * numbered; sample n is in slot n % 180 of each list. With 2,000 topics that takes 3.5 MB.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import type { HistorySample } from '#core/wire/protocol/codecs.generated.js'
import type { AuditEntry } from '../auth/audit.js'
import { type BrokerEvent, eventOf, manyMore } from './events.js'

export const sampleIntervalMs = 20_000
export const samplesPerHour = 180
export const hourMs = samplesPerHour * sampleIntervalMs

/** Records written and read in a sample's span, by topic. */
export type Traffic = readonly (readonly [topic: string, written: number, read: number])[]

export interface Sample extends HistorySample {
  /** A broker of the cluster is missing from it. */
  readonly isPartial?: boolean
}

export type Figure = Exclude<keyof HistorySample, 'timeMs' | 'spanMs' | 'shards'>
export const figureNames = Object.keys(partOf(0, 0, 0, 0)).filter(
  (name) => !['timeMs', 'spanMs', 'shards'].includes(name),
)

export interface Past {
  readonly samples: readonly { readonly sample: Sample; readonly traffic: Traffic }[]
  readonly events: readonly BrokerEvent[]
}

interface Series {
  readonly written: Float32Array
  readonly read: Float32Array
  /** The number of the last sample with traffic. */
  lastBusy: number
}

/** The most events of one kind from one principal between two samples. Further ones are only counted. */
const eventsPerSample = 20

export class History {
  private readonly nowMs: () => number
  private readonly samples: Sample[] = []
  /** The number of the next sample. */
  private count = 0
  private readonly series = new Map<string, Series>()
  private events: BrokerEvent[] = []
  private readonly eventCounts = new Map<string, { readonly entry: AuditEntry; count: number }>()
  /** Called with each new event. */
  onEvent: (event: BrokerEvent) => void = () => undefined
  /** In a cluster, sends an event of this broker to the others, and returns it as it was worded for them. */
  share: (event: BrokerEvent) => BrokerEvent = (event) => event

  /** `nowMs`: milliseconds since 1970. */
  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  // ---- samples

  add(sample: Sample, traffic: Traffic): void {
    this.put(sample, traffic)
    this.countMore()
    this.events = this.events.filter(({ timeMs }) => timeMs > this.nowMs() - hourMs)
  }

  private put(sample: Sample, traffic: Traffic): void {
    const number = this.count++
    const slot = number % samplesPerHour
    this.samples[slot] = sample
    for (const [topic, series] of this.series) {
      series.written[slot] = series.read[slot] = 0
      if (number - series.lastBusy >= samplesPerHour) this.series.delete(topic)
    }
    for (const [topic, written, read] of busiestOf(traffic, fixedLimits.historyTopics)) {
      const series = this.series.get(topic) ?? this.newSeries(topic, number)
      series.written[slot] = written
      series.read[slot] = read
      series.lastBusy = number
    }
  }

  /** Replaces the topic that was quiet for longest. */
  private newSeries(topic: string, number: number): Series {
    if (this.series.size >= fixedLimits.historyTopics) {
      let [quietest, lastBusy] = ['', number + 1]
      for (const [name, series] of this.series)
        if (series.lastBusy < lastBusy) [quietest, lastBusy] = [name, series.lastBusy]
      this.series.delete(quietest)
    }
    const series = {
      written: new Float32Array(samplesPerHour),
      read: new Float32Array(samplesPerHour),
      lastBusy: number,
    }
    this.series.set(topic, series)
    return series
  }

  /** Numbers of the samples that ended after `sinceMs`, oldest first. */
  private *numbersSince(sinceMs: number): Generator<number> {
    const fromMs = Math.max(sinceMs, this.nowMs() - hourMs)
    for (let number = Math.max(0, this.count - samplesPerHour); number < this.count; number++) {
      if (this.samples[number % samplesPerHour]!.timeMs > fromMs) yield number
    }
  }

  samplesSince(sinceMs: number): Sample[] {
    return Array.from(this.numbersSince(sinceMs), (number) => this.samples[number % samplesPerHour]!)
  }

  /** Returns the same samples, reduced to the traffic of the topics that `maySee` accepts. */
  partsSince(sinceMs: number, maySee: (topic: string) => boolean): HistorySample[] {
    const seen: Series[] = []
    for (const [topic, series] of this.series) if (maySee(topic)) seen.push(series)
    return Array.from(this.numbersSince(sinceMs), (number) => {
      const slot = number % samplesPerHour
      const { timeMs, spanMs } = this.samples[slot]!
      let [written, read] = [0, 0]
      for (const series of seen) {
        written += series.written[slot]!
        read += series.read[slot]!
      }
      return partOf(timeMs, spanMs, (written * 1000) / spanMs, (read * 1000) / spanMs)
    })
  }

  /** Topics with traffic in the last hour. */
  get topics(): Iterable<string> {
    return this.series.keys()
  }

  /** The rates of one topic, in the samples of `samplesSince`. */
  topicSince(topic: string, sinceMs: number): { timesMs: number[]; writtenPerS: number[]; readPerS: number[] } {
    const series = this.series.get(topic)
    const found = { timesMs: [] as number[], writtenPerS: [] as number[], readPerS: [] as number[] }
    for (const number of this.numbersSince(sinceMs)) {
      const slot = number % samplesPerHour
      const { timeMs, spanMs } = this.samples[slot]!
      found.timesMs.push(timeMs)
      found.writtenPerS.push(((series?.written[slot] ?? 0) * 1000) / spanMs)
      found.readPerS.push(((series?.read[slot] ?? 0) * 1000) / spanMs)
    }
    return found
  }

  /**
   * Returns a function that gives a topic's chart points: records written per second in `count` equal parts of the last
   * hour, oldest first. They are empty if there was no traffic.
   */
  points(count: number): (topic: string) => readonly number[] {
    // The part for a sample that is still to come would look like a pause in the traffic.
    const sampledMs = this.samples[(this.count - 1) % samplesPerHour]?.timeMs ?? 0
    const newest = Math.round(Math.max(sampledMs, this.nowMs() - sampleIntervalMs * 0.75) / sampleIntervalMs)
    const places: { readonly slot: number; readonly part: number }[] = []
    const spansMs = new Array<number>(count).fill(0)
    for (const number of this.numbersSince(0)) {
      const slot = number % samplesPerHour
      const { timeMs, spanMs } = this.samples[slot]!
      const age = newest - Math.round(timeMs / sampleIntervalMs)
      const part = Math.floor(((samplesPerHour - 1 - age) * count) / samplesPerHour)
      if (part < 0 || part >= count) continue
      places.push({ slot, part })
      spansMs[part]! += spanMs
    }
    return (topic) => {
      const series = this.series.get(topic)
      if (series === undefined || count === 0) return []
      const records = new Array<number>(count).fill(0)
      for (const { slot, part } of places) records[part]! += series.written[slot]!
      return records.map((sum, part) => (sum === 0 ? 0 : (sum * 1000) / spansMs[part]!))
    }
  }

  // ---- events

  /** Ordered by time. */
  eventsSince(sinceMs: number): readonly BrokerEvent[] {
    const fromMs = Math.max(sinceMs, this.nowMs() - hourMs)
    return this.events.filter(({ timeMs }) => timeMs > fromMs)
  }

  /** Records an event on this broker. */
  happened(event: BrokerEvent): void {
    this.learned(this.share(event))
  }

  /** Records an event on another broker, or of the whole cluster. */
  learned(event: BrokerEvent): void {
    this.remember(event)
    this.onEvent(event)
  }

  private remember(event: BrokerEvent): void {
    this.events.push(event)
    if (this.events.length <= fixedLimits.historyEvents) return
    // Changes go first, so that they can't push out a crash or a failover. They keep a quarter of the room.
    const changes = this.events.filter(({ kind }) => kind === 'change')
    this.events.splice(changes.length > fixedLimits.historyEvents / 4 ? this.events.indexOf(changes[0]!) : 0, 1)
  }

  /** Somebody asked for a change. */
  audited(entry: AuditEntry): void {
    const event = eventOf(entry, this.nowMs())
    if (event === undefined) return
    const key = `${entry.operation} ${entry.principal}`
    const known = this.eventCounts.get(key)
    if (known === undefined) this.eventCounts.set(key, { entry, count: 1 })
    else known.count++
    if (known === undefined || known.count <= eventsPerSample) this.happened(event)
  }

  private countMore(): void {
    for (const { entry, count } of this.eventCounts.values()) {
      const more = count - eventsPerSample
      if (more > 0) this.happened(manyMore(entry.principal, entry.operation, more, this.nowMs()))
    }
    this.eventCounts.clear()
  }

  // ---- history from before the start

  /** Returns the whole history. `topicCount` limits each sample to its busiest topics. */
  past(topicCount = Number.POSITIVE_INFINITY): Past {
    const samples = Array.from(this.numbersSince(0), (number) => {
      const slot = number % samplesPerHour
      return { sample: this.samples[slot]!, traffic: busiestOf(this.trafficIn(slot), topicCount) }
    })
    return { samples, events: this.events }
  }

  private trafficIn(slot: number): Traffic {
    const traffic: [string, number, number][] = []
    for (const [topic, { written, read }] of this.series) {
      if (written[slot] !== 0 || read[slot] !== 0) traffic.push([topic, written[slot]!, read[slot]!])
    }
    return traffic
  }

  /** Puts what was read from disk, or from another broker, before what has happened since the start. */
  restore(before: Past): void {
    const since = this.past()
    this.events = []
    for (const event of [...before.events, ...since.events].sort((a, b) => a.timeMs - b.timeMs)) this.remember(event)
    this.series.clear()
    this.count = 0
    for (const { sample, traffic } of [...before.samples, ...since.samples]) this.put(sample, traffic)
  }
}

function busiestOf(traffic: Traffic, count: number): Traffic {
  if (traffic.length <= count) return traffic
  return [...traffic].sort(([, a, b], [, c, d]) => c + d - (a + b)).slice(0, count)
}

/** Returns a sample for a viewer who may see some topics, but not the broker. */
export function partOf(timeMs: number, spanMs: number, writtenPerS: number, readPerS: number): HistorySample {
  return {
    timeMs,
    spanMs,
    writtenPerS,
    writtenBytesPerS: -1,
    readPerS,
    readBytesPerS: -1,
    refused: 0,
    produceP50Ms: -1,
    produceP99Ms: -1,
    commitP50Ms: -1,
    commitP99Ms: -1,
    connections: 0,
    ringShare: -1,
    lateP99Ms: -1,
    collectionShare: -1,
    cpuShare: -1,
    residentBytes: -1,
    diskFreeBytes: -1,
    shards: [],
  }
}
