/**
 * Keeps the history on disk, in a topic of the broker's own: one JSON record for each sample and event.
 * Runs on: front-end threads. Touches: the shard that owns the topic, through its rings.
 *
 * It is written like any topic, but never waits: if there is no space, the sample is dropped. It is read once, when the
 * history is first requested after a start.
 */
import { recordTimeMs } from '#core/base/chaos/true-time.js'
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { isNumber, maybe, objectOf, oneOf, type Shape } from '#core/base/text/json-shape.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { forEachBatch, RecordReader } from '#core/storage/log/record-batch.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import type { HistorySample } from '#core/wire/protocol/codecs.generated.js'
import { fetchOnce } from '../reads/fetch-once.js'
import type { InternalTopics } from '../requests/internal-topics.js'
import type { Router } from '../router.js'
import type { ProduceOwner } from '../shards/produce-target.js'
import type { ShardQueries } from '../shards/shard-queries.js'
import type { BrokerEvent } from './events.js'
import { hourMs, type Past, partOf, type Sample, samplesPerHour, type Traffic } from './history.js'
import type { YieldIfDue } from './sort-in-slices.js'

const topicName = '__streambus_history'
/** A batch is closed when it has grown to this. A sample with 2,000 topics may take 500 KB. */
const fullBatchBytes = 256 * 1024
const fetchBytes = 1 << 20

export interface HistoryLogOptions {
  readonly topics: InternalTopics
  readonly router: Router
  readonly questions: () => ShardQueries
  /** Milliseconds since 1970. */
  readonly timeMs: () => number
  readonly nowMs: () => number
  readonly rest: YieldIfDue
}

interface Entry {
  readonly sample?: Sample
  /** Records written and read, by topic. */
  readonly traffic?: Traffic
  readonly event?: BrokerEvent
}

export class HistoryLog implements ProduceOwner {
  private readonly options: HistoryLogOptions
  private readonly builder = new RecordBatchBuilder()
  private unanswered = 0
  private whenAnswered: (() => void)[] = []

  constructor(options: HistoryLogOptions) {
    this.options = options
  }

  /** Undefined if the topic doesn't exist yet. Throws INVALID_TOPIC_EXCEPTION if a user's topic has this name. */
  private get partitionId(): number | undefined {
    return this.options.topics.find(topicName)?.partitions[0]?.partitionId
  }

  get exists(): boolean {
    return this.partitionId !== undefined
  }

  /**
   * The one broker of a cluster that holds the topic and writes the history for all. Undefined if the topic doesn't
   * exist yet.
   */
  get holder(): number | undefined {
    return this.options.topics.find(topicName)?.partitions[0]?.leader
  }

  async create(): Promise<void> {
    await this.options.topics.ensure(topicName)
  }

  /** Nothing is written as long as the topic doesn't exist. */
  write(past: Past): void {
    const partitionId = this.partitionId
    if (partitionId === undefined) return
    for (const { sample, traffic } of past.samples) this.add(partitionId, { sample, traffic })
    for (const event of past.events) this.add(partitionId, { event })
    this.send(partitionId)
  }

  private add(partitionId: number, entry: Entry): void {
    const { builder } = this
    if (builder.append(null, encodeUtf8(JSON.stringify(entry)), recordTimeMs(this.options)) >= fullBatchBytes) {
      this.send(partitionId)
    }
  }

  private send(partitionId: number): void {
    const { builder } = this
    const { router, nowMs } = this.options
    if (builder.isEmpty) return
    const bytes = builder.finish()
    const batch = { token: 0, partitionId, acks: 1, bytes, start: 0, length: bytes.length }
    const code = router.shardFor(partitionId).proxy.produce(this, { ...batch, startedMs: nowMs() })
    if (code === 0) this.unanswered++
    router.flushShards()
    builder.reset()
  }

  /** A refused batch is simply missing from the history. */
  produced(): void {
    if (--this.unanswered === 0) for (const resolve of this.whenAnswered.splice(0)) resolve()
  }

  get isWritten(): boolean {
    return this.unanswered === 0
  }

  /** Resolves when the shard has everything. */
  written(): Promise<void> {
    return this.isWritten ? Promise.resolve() : new Promise((resolve) => this.whenAnswered.push(resolve))
  }

  /** Reads the last hour. Rejects if the topic can't be read. */
  async read(): Promise<Past> {
    const { questions, timeMs, rest } = this.options
    const samples: Past['samples'][number][] = []
    const events: BrokerEvent[] = []
    const { partitionId } = this
    if (partitionId === undefined) return { samples, events }
    const fromMs = timeMs() - hourMs
    let { offset } = await questions().offsetAt(partitionId, fromMs)
    while (offset >= 0) {
      const values: string[] = []
      offset = await this.fetch(partitionId, offset, values)
      for (const value of values) {
        const { sample, traffic, event } = entryOf(value)
        if (sample !== undefined && sample.timeMs > fromMs) samples.push({ sample, traffic: traffic ?? [] })
        if (event !== undefined) events.push(event)
        await rest()
      }
      if (samples.length > samplesPerHour) samples.splice(0, samples.length - samplesPerHour)
    }
    return { samples, events }
  }

  /** Adds the values of the records from `offset` on; resolves with the next offset, or -1 at the end. */
  private async fetch(partitionId: number, offset: number, values: string[]): Promise<number> {
    const bytes = await fetchOnce(this.options.router, partitionId, offset, fetchBytes).catch((error: unknown) => {
      throw new StreamBusError(StreamBusError.from(error).name, `${topicName} can't be read`)
    })
    const reader = new RecordReader()
    let next = -1
    forEachBatch(bytes, 0, bytes.length, (batch) => {
      reader.over(batch)
      while (reader.next()) {
        const { value } = reader
        if (reader.offset >= offset && value !== null) values.push(decodeUtf8(value, 0, value.length))
      }
      next = batch.lastOffset + 1
    })
    return next
  }
}

const emptySample = partOf(0, 0, 0, 0)

/** Entries from an older or a newer release may lack a field or have an extra one. Anything unreadable is skipped. */
function entryOf(text: string): Entry {
  try {
    const { sample, traffic, event } = JSON.parse(text) as Entry
    return {
      ...(isObject(sample) ? { sample: sampleOf(sample) } : {}),
      ...(Array.isArray(traffic) ? { traffic: (traffic as Traffic).filter(isTraffic) } : {}),
      ...(event !== undefined && isEvent(event) ? { event } : {}),
    }
  } catch {
    return {}
  }
}

function sampleOf(read: Sample): Sample {
  const names = Object.keys(emptySample) as (keyof HistorySample)[]
  const known = names.filter((name) => name !== 'shards' && Number.isFinite(read[name]))
  const shards = (Array.isArray(read.shards) ? read.shards : []).filter(
    ({ busyShare, journalShare }) => Number.isFinite(busyShare) && Number.isFinite(journalShare),
  )
  const figures = Object.fromEntries(known.map((name) => [name, read[name]]))
  return { ...emptySample, ...figures, shards, ...(read.isPartial === true && { isPartial: true }) }
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null
}

export function isTraffic(row: unknown): boolean {
  return Array.isArray(row) && typeof row[0] === 'string' && Number.isFinite(row[1]) && Number.isFinite(row[2])
}

const isString: Shape = (value) => typeof value === 'string'

export const isEvent = objectOf({
  timeMs: Number.isFinite,
  kind: oneOf('change', 'good', 'warn', 'bad'),
  text: isString,
  plain: maybe(isString),
  topic: isString,
  principal: isString,
  outage: maybe(objectOf({ text: isString, lastedMs: isNumber })),
})
