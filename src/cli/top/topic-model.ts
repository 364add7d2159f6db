/**
 * What `top` shows of topics: rates from the differences of high watermarks, and how far subscriptions are behind.
 * Runs on: main. Touches: nothing.
 */
import type { TopicDescription } from '#src/client/index.js'
import type { StatusSample } from './status-sample.js'

export interface TopicView {
  readonly name: string
  readonly partitions: number
  /** NaN before the second sample. */
  readonly recordsPerSecond: number
  /** The number of readable records. */
  readonly records: number
  /** Otherwise `records` is an upper bound. */
  readonly isExact: boolean
  readonly sizeBytes: number
  readonly subscriptions: number
  /**
   * The offsets that the slowest subscription of each partition has not received yet. NaN if there is no subscription,
   * or it is unknown.
   */
  readonly lag: number
}

export type CountedTopic = TopicDescription & Pick<TopicView, 'records' | 'isExact'>

/** Limits per second, so that monitoring doesn't keep a broker with many topics busy. */
const maxTopicsAtOnce = 16
const maxPartitionsAtOnce = 1000

interface Known {
  readonly partitionCount: number
  watermark: number
  atMs: number
  view: TopicView | undefined
}

export class TopicModel {
  private readonly known = new Map<string, Known>()
  private turn: string[] = []

  /** Sets the list of existing topics. */
  setNames(topics: readonly { readonly name: string; readonly partitionCount: number }[]): void {
    const names = new Set(topics.map(({ name }) => name))
    for (const name of this.known.keys()) if (!names.has(name)) this.known.delete(name)
    for (const { name, partitionCount } of topics) {
      if (this.known.get(name)?.partitionCount === partitionCount) continue
      this.known.set(name, { partitionCount, watermark: Number.NaN, atMs: 0, view: undefined })
    }
  }

  /** Returns the topics to describe next: all of them if there are few, or else a rotating subset. */
  nextNames(): string[] {
    if (this.turn.length === 0) this.turn = [...this.known.keys()]
    const names: string[] = []
    let partitions = 0
    while (this.turn.length > 0 && names.length < maxTopicsAtOnce) {
      const known = this.known.get(this.turn[0]!)
      if (known !== undefined) {
        if (names.length > 0 && partitions + known.partitionCount > maxPartitionsAtOnce) break
        partitions += known.partitionCount
        names.push(this.turn[0]!)
      }
      this.turn.shift()
    }
    return names
  }

  /** `status` must be newer than the description, so that no subscription is wrongly ahead of its watermark. */
  add({ name, partitions, records, isExact }: CountedTopic, { subscribed }: StatusSample, nowMs: number): void {
    const known = this.known.get(name)
    if (known === undefined) return
    let [watermark, sizeBytes, subscriptions, lag] = [0, 0, 0, Number.NaN]
    for (const partition of partitions) {
      watermark += partition.highWatermark
      sizeBytes += partition.sizeBytes
      const reader = subscribed?.get(partition.partitionId)
      if (reader === undefined) continue
      subscriptions += reader.subscriptions
      lag = (Number.isNaN(lag) ? 0 : lag) + Math.max(0, partition.highWatermark - reader.slowestOffset)
    }
    const recordsPerSecond = Math.max(0, ((watermark - known.watermark) / (nowMs - known.atMs)) * 1000)
    known.watermark = watermark
    known.atMs = nowMs
    known.view = {
      name,
      partitions: partitions.length,
      recordsPerSecond,
      records,
      isExact,
      sizeBytes,
      subscriptions: subscribed === undefined ? Number.NaN : subscriptions,
      lag,
    }
  }

  /** Clears the rate and lag of a topic that could not be described. */
  forgetRate(name: string): void {
    const known = this.known.get(name)
    if (known === undefined) return
    const [partitions, unknown] = [known.partitionCount, Number.NaN]
    const before = known.view ?? {
      name,
      partitions,
      records: unknown,
      isExact: true,
      sizeBytes: unknown,
      subscriptions: unknown,
    }
    known.view = { ...before, recordsPerSecond: unknown, lag: unknown }
  }

  /** Removes a topic that has been deleted. */
  remove(name: string): void {
    this.known.delete(name)
  }

  view(): readonly TopicView[] {
    return [...this.known.values()].flatMap(({ view }) => view ?? [])
  }
}
