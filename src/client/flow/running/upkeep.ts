/**
 * What a flow does beside its loop: finds quiet partitions, trims its own topics, and sees when `untilEnd` is reached.
 * Runs on: main thread of clients. Touches: the connection, timers.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { delay } from '../../waiter.js'
import type { InputReader } from './input-reader.js'
import { committedOffsets, probeEnds } from './restore.js'
import { persistently, type RunContext } from './run-context.js'

const quietCheckMs = 1000
/** A slower answer suggests an outage, after which producers have old records to send. */
const promptAnswerMs = 2000
const trimIntervalMs = 30_000
const endCheckMs = 20
const warningIntervalMs = 60_000

export interface UpkeepHost {
  /** The readers of the tasks that are running. */
  readers(): InputReader[]
  /** Runs `act` between two transactions. Resolves when the tasks have had a turn since, and it is committed. */
  betweenTransactions(act: () => void): Promise<void>
  /** Whether no task is loading, or has work left. */
  isIdle(): boolean
}

export class Upkeep {
  private readonly context: RunContext
  private readonly host: UpkeepHost
  private readonly trimmed = new WeakMap<InputReader, number>()
  private readonly warnedAtMs = new Map<string, number>()
  private mayTrim = true

  constructor(context: RunContext, host: UpkeepHost) {
    this.context = context
    this.host = host
  }

  /** Rejects when the run ends. */
  async keepUp(): Promise<never> {
    const { graph, signal } = this.context
    for (let trimAtMs = Date.now() + trimIntervalMs; ;) {
      await delay(Math.min(quietCheckMs, Math.max(50, graph.idleMs / 4)), signal)
      await this.followClock(graph.idleMs)
      if (Date.now() < trimAtMs) continue
      await this.trim()
      trimAtMs = Date.now() + trimIntervalMs
    }
  }

  /** Resolves when the group has committed the present end of each source, and then that of each `keyBy` in turn. */
  async reachEnd(): Promise<void> {
    const { context } = this
    const { client, graph, topics, signal } = context
    const sources = [...graph.sources.values()]
    const reaching = sources.map(async ({ name, kind }) => {
      if (kind === 'rekeyed') return
      await this.reach(name, await persistently(context, () => client.admin().listOffsets(name, 'latest', { signal })))
    })
    await Promise.all(reaching)
    await this.settle()
    await this.followClock(0)
    for (const { name: topic } of sources.filter(({ kind }) => kind === 'rekeyed')) {
      await this.settle()
      const places = topics.get(topic)!.partitions.map(({ partition }) => ({ topic, partition }))
      await this.reach(topic, await probeEnds(context, places))
    }
    await this.settle()
    await this.trim()
  }

  private async settle(): Promise<void> {
    for (await this.host.betweenTransactions(() => {}); !this.host.isIdle();) {
      await delay(endCheckMs, this.context.signal)
      await this.host.betweenTransactions(() => {})
    }
  }

  private async reach(topic: string, ends: readonly { partition: number; offset: number }[]): Promise<void> {
    const { context } = this
    const { client, topics, signal } = context
    const starts = await persistently(context, () => client.admin().listOffsets(topic, 'earliest', { signal }))
    for (;;) {
      const stored = (await committedOffsets(context)).filter(({ topicId }) => topicId === topics.get(topic)!.topicId)
      const reached = new Map([...starts, ...stored].map(({ partition, offset }) => [partition, offset]))
      if (ends.every(({ partition, offset }) => reached.get(partition)! >= offset)) return
      await delay(endCheckMs, signal)
    }
  }

  /** Lets the clock close windows in the partitions that have been at their end for `silenceMs`. */
  private async followClock(silenceMs: number): Promise<void> {
    const { graph, stages } = this.context
    if (graph.idleMs === Number.POSITIVE_INFINITY) return
    const timed = [...stages[0]!.timed].filter((topic) => graph.sources.get(topic)!.kind !== 'rekeyed')
    await Promise.all(timed.map((topic) => this.followClockIn(topic, silenceMs)))
  }

  private async followClockIn(topic: string, silenceMs: number): Promise<void> {
    const readers = this.host.readers().filter(({ part }) => part.topic === topic)
    if (readers.length === 0) return
    const askedAtMs = Date.now()
    // Without an answer, no partition counts as quiet.
    const ends = await this.endsOf(topic, readers).catch((error: unknown) => {
      this.report(`can't see whether ${topic} is quiet, so windows may close late`, error)
      return []
    })
    await this.host.betweenTransactions(() => {
      const isPrompt = Date.now() - askedAtMs <= promptAnswerMs || silenceMs === 0
      for (const [index, reader] of readers.entries()) {
        const isAtEnd = isPrompt && !reader.isLagging && reader.committedOffset >= (ends[index] ?? Number.NaN)
        reader.quietSinceMs = isAtEnd ? (reader.quietSinceMs ?? askedAtMs) : undefined
        if (reader.quietSinceMs === undefined || askedAtMs - reader.quietSinceMs < silenceMs) continue
        reader.input.setQuiet(askedAtMs - this.context.graph.idleMs)
      }
    })
  }

  /** One answer is the leader's, but stops at an open transaction. The other doesn't, but may be a follower's. */
  private async endsOf(topic: string, readers: readonly InputReader[]): Promise<number[]> {
    const { client, signal } = this.context
    const partitions = readers.map(({ part }) => part.partition)
    const [stable, described] = await Promise.all([
      client.admin().listOffsets(topic, 'latest', { partitions, signal }),
      client.admin().describeTopic(topic, { signal }),
    ])
    return stable.map(({ partition, offset }) => Math.max(offset, described.partitions[partition]!.highWatermark))
  }

  private async trim(): Promise<void> {
    const { client, reporter, signal } = this.context
    for (const reader of this.host.readers()) {
      const { input, part, committedOffset } = reader
      if (!this.mayTrim || input.source.kind !== 'rekeyed' || this.trimmed.get(reader) === committedOffset) continue
      try {
        await client.admin().deleteRecords(part.topic, part.partition, committedOffset, { signal })
        this.trimmed.set(reader, committedOffset)
      } catch (error) {
        if (!StreamBusError.is(error) || error.name !== 'TOPIC_AUTHORIZATION_FAILED')
          return this.report(`can't delete the processed records of ${part.topic}`, error)
        this.mayTrim = false
        const remedy = 'Allow its token to delete there, or limit the topic with retention.bytes.'
        reporter.warn(`may not delete the processed records of ${part.topic}`, remedy, error)
      }
    }
  }

  /** Warns of a failure that the next round may overcome. */
  private report(what: string, thrown: unknown): void {
    const { client, reporter, signal } = this.context
    if (signal.aborted || client.connection.state === 'closed') return
    if (Date.now() - (this.warnedAtMs.get(what) ?? 0) < warningIntervalMs) return
    this.warnedAtMs.set(what, Date.now())
    const error = StreamBusError.from(thrown)
    reporter.continues(`${what}: ${error.message}`, error)
  }
}
