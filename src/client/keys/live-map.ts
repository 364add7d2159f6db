/**
 * Fills a Map from the key index, then keeps it current with a consumer that starts where the snapshot was taken.
 * Runs on: main thread of clients, browsers. Touches: the connection, its consumer.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type Offsets, resumeTokenOf } from '#core/client/resume-token.js'
import { keyRecordsIn } from '#core/frontend/keys/key-index.js'
import {
  Api,
  type ListKeysRequest,
  type PartitionInfo,
  readListKeysResponse,
  type TopicInfo,
  writeListKeysRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { OptionNames } from '../check-options.js'
import type { Consumer } from '../consumer.js'
import type { LiveMap, LiveMapOptions } from '../key-types.js'
import { delay } from '../waiter.js'
import type { KeySource, StoredRecord } from './key-source.js'

const optionNames: OptionNames<LiveMapOptions<unknown, unknown>> = {
  prefix: 1,
  onChange: 1,
  onDecodeError: 1,
  signal: 1,
}
const partitionsAtOnce = 8
const reloadPauseMs = 1000

export function liveMap<Value, Key>(
  source: KeySource<Value, Key>,
  options: LiveMapOptions<Key, Value> = {},
): Promise<LiveMap<Key, Value>> {
  source.client.connection.checkOptions('liveMap()', options, optionNames)
  // Partitions may have been added before the index was turned on.
  source.client.topics.forget(source.name)
  return source.client.topics.use(source.name, options, (topic) => new MapFiller(source, options, topic).start())
}

class MapFiller<Value, Key> {
  private readonly source: KeySource<Value, Key>
  private readonly options: LiveMapOptions<Key, Value>
  private topic: TopicInfo
  private readonly map = new Map<Key, Value>()
  /** The map has all changes below these offsets. */
  private offsets: Offsets = {}
  /** During a reload, the keys that haven't turned up yet. */
  private unseen = new Set<Key>()
  private tail: Consumer | undefined
  private isLoaded = false
  private readonly closing = new AbortController()

  constructor(source: KeySource<Value, Key>, options: LiveMapOptions<Key, Value>, topic: TopicInfo) {
    this.source = source
    this.options = options
    this.topic = topic
  }

  async start(): Promise<LiveMap<Key, Value>> {
    await this.load(this.options.signal)
    this.isLoaded = true
    const close = async () => {
      this.closing.abort()
      await this.tail?.close()
    }
    const members = { closed: { value: this.keepCurrent() }, close: { value: close } }
    // The members aren't enumerable, so the map prints like any other. TypeScript can't infer them, hence the cast.
    return Object.defineProperties<ReadonlyMap<Key, Value>>(this.map, members) as LiveMap<Key, Value>
  }

  private async keepCurrent(): Promise<void> {
    const { signal } = this.closing
    for (let isBehind = false; !signal.aborted; isBehind = true) {
      try {
        if (isBehind) await this.reload(signal)
        if (signal.aborted) return
        this.tail = this.consumer(this.offsets, {})
        return await this.follow(this.tail)
      } catch (error) {
        if (signal.aborted) return
        if (!StreamBusError.is(error)) throw error
        if (error.name === 'OFFSET_OUT_OF_RANGE') continue
        // A map outlasts an outage during a reload too, but not its topic.
        if (!isBehind || !error.retriable || error.name.startsWith('UNKNOWN_TOPIC')) throw error
        if (this.source.client.connection.state === 'closed') return
        await delay(reloadPauseMs)
      }
    }
  }

  private async reload(signal: AbortSignal): Promise<void> {
    // The topic may have got more partitions while it was empty.
    const topic = await this.source.client.topics.refresh(this.source.name, { signal })
    if (topic.topicId === this.topic.topicId) this.topic = topic
    await this.load(signal)
  }

  /** Makes the map equal to the topic. The entries stay readable meanwhile, and only differences are reported. */
  private async load(signal: AbortSignal | undefined): Promise<void> {
    const { partitions } = this.topic
    const ends: Record<number, number> = {}
    let hasMoved = false
    this.unseen = new Set(this.map.keys())
    for (let index = 0; index < partitions.length; index += partitionsAtOnce) {
      const loading = partitions.slice(index, index + partitionsAtOnce).map((one) => this.list(one, ends, signal))
      // No page of a failed attempt may arrive during the next one.
      if (this.isLoaded) await Promise.allSettled(loading)
      if ((await Promise.all(loading)).includes(true)) hasMoved = true
    }
    const catchingUp = hasMoved ? this.consumer(ends, { untilEnd: true, signal }) : undefined
    if (catchingUp !== undefined) await this.applyBatches(catchingUp)
    for (const key of this.unseen) this.change(key, undefined)
    this.unseen.clear()
    this.offsets = catchingUp?.positions() ?? ends
  }

  /**
   * Notes in `ends` where the snapshot was taken. Returns whether the partition was written to between two pages. Keys
   * written then are missing from the snapshot.
   */
  private async list(
    { partition, partitionId }: PartitionInfo,
    ends: Record<number, number>,
    signal: AbortSignal | undefined,
  ): Promise<boolean> {
    const prefix = new TextEncoder().encode(this.options.prefix)
    let request: ListKeysRequest = { partitionId, prefix, cursor: new Uint8Array(), belowOffset: -1, limit: 1000 }
    let hasMoved = false
    do {
      const { batches, cursor, endOffset } = await this.source.client.connection.request(
        {
          api: Api.ListKeys,
          write: (writer) => writeListKeysRequest(writer, request),
          read: readListKeysResponse,
          isRepeatable: true,
        },
        { signal },
      )
      const belowOffset = (ends[partition] ??= endOffset)
      // A log that has lost its end has given known offsets to other records.
      const knownOffset = this.offsets[partition]! <= belowOffset ? this.offsets[partition]! : 0
      await this.applyAll(
        Array.from(keyRecordsIn(batches), (record) => ({ ...record, partition })),
        knownOffset,
      )
      hasMoved ||= endOffset > belowOffset
      request = { ...request, cursor, belowOffset }
    } while (request.cursor.length > 0)
    return hasMoved
  }

  /** Begins at a token, because a consumer that begins at offsets only warns of missed deletions. */
  private consumer(offsets: Offsets, more: { untilEnd?: boolean; signal?: AbortSignal | undefined }): Consumer {
    const { prefix } = this.options
    const filter = prefix ? `key.startsWith(${JSON.stringify(prefix)})` : undefined
    const from = { token: resumeTokenOf(this.topic.topicId, offsets) }
    return this.source.client.consumer({ topic: this.source.name, from, filter, ...more })
  }

  private async follow(tail: Consumer): Promise<void> {
    try {
      await this.applyBatches(tail)
    } finally {
      this.offsets = { ...this.offsets, ...tail.positions() }
    }
  }

  private async applyBatches(consumer: Consumer): Promise<void> {
    for await (const batch of consumer) await this.applyAll(batch, 0)
  }

  /** The map already has the records below `knownOffset`. */
  private async applyAll(records: Iterable<StoredRecord>, knownOffset: number): Promise<void> {
    for (const record of records) {
      const preparing = this.source.prepare(record)
      if (preparing !== undefined) await preparing
      this.apply(record, knownOffset)
    }
  }

  private apply(record: StoredRecord, knownOffset: number): void {
    const { source } = this
    if (this.closing.signal.aborted) return
    let key: Key | null = null
    let value: Value | undefined
    try {
      key = source.decodeOne('key', source.codecs.key, record)
      if (key !== null && record.value !== null) value = source.decodeOne('value', source.codecs.value, record)
    } catch (error) {
      if (this.options.onDecodeError?.(StreamBusError.from(error)) !== 'skip') throw error
    }
    if (key === null) return
    if (typeof key === 'object') {
      const remedy = 'Use a key codec that returns strings or numbers.'
      throw new StreamBusError('USAGE', "the keys are objects, which a Map can't compare", { remedy })
    }
    if (!this.unseen.delete(key) || record.offset >= knownOffset) this.change(key, value)
  }

  private change(key: Key, value: Value | undefined): void {
    if (this.closing.signal.aborted) return
    if (value !== undefined) this.map.set(key, value)
    else if (!this.map.delete(key)) return
    if (this.isLoaded) this.options.onChange?.(key, value)
  }
}
