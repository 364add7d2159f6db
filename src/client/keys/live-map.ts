/**
 * Fills a Map from the key index, then keeps it current with a consumer that starts where the snapshot was taken.
 * Runs on: main thread of clients, browsers. Touches: the connection, its consumer.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { keyRecordsIn } from '#core/frontend/keys/key-index.js'
import {
  Api,
  type ListKeysRequest,
  type PartitionInfo,
  readListKeysResponse,
  writeListKeysRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { OptionNames } from '../check-options.js'
import type { Consumer } from '../consumer.js'
import type { LiveMap, LiveMapOptions } from '../key-types.js'
import type { KeySource, StoredRecord } from './key-source.js'

const optionNames: OptionNames<LiveMapOptions<unknown, unknown>> = {
  prefix: 1,
  onChange: 1,
  onDecodeError: 1,
  signal: 1,
}
const partitionsAtOnce = 8

export function liveMap<Value, Key>(
  source: KeySource<Value, Key>,
  options: LiveMapOptions<Key, Value> = {},
): Promise<LiveMap<Key, Value>> {
  source.client.connection.checkOptions('liveMap()', options, optionNames)
  // Partitions may have been added before the index was turned on.
  source.client.topics.forget(source.name)
  return source.client.topics.use(source.name, options, ({ partitions }) =>
    new MapFiller(source, options).start(partitions),
  )
}

class MapFiller<Value, Key> {
  private readonly source: KeySource<Value, Key>
  private readonly options: LiveMapOptions<Key, Value>
  private readonly map = new Map<Key, Value>()
  private offsets: Record<number, number> = {}
  /** Whether a partition was written to between two pages. Keys written then are missing from the snapshot. */
  private hasMoved = false
  private isLoaded = false
  private isClosed = false

  constructor(source: KeySource<Value, Key>, options: LiveMapOptions<Key, Value>) {
    this.source = source
    this.options = options
  }

  async start(partitions: readonly PartitionInfo[]): Promise<LiveMap<Key, Value>> {
    for (let index = 0; index < partitions.length; index += partitionsAtOnce) {
      await Promise.all(partitions.slice(index, index + partitionsAtOnce).map((partition) => this.load(partition)))
    }
    if (this.hasMoved) {
      const catchingUp = this.consumer({ untilEnd: true, signal: this.options.signal })
      await this.follow(catchingUp)
      this.offsets = catchingUp.positions()
    }
    this.isLoaded = true
    const tail = this.consumer({})
    const close = () => {
      this.isClosed = true
      return tail.close()
    }
    const members = { closed: { value: this.follow(tail) }, close: { value: close } }
    // The members aren't enumerable, so the map prints like any other. TypeScript can't infer them, hence the cast.
    return Object.defineProperties<ReadonlyMap<Key, Value>>(this.map, members) as LiveMap<Key, Value>
  }

  private async load({ partition, partitionId }: PartitionInfo): Promise<void> {
    const prefix = new TextEncoder().encode(this.options.prefix)
    let request: ListKeysRequest = { partitionId, prefix, cursor: new Uint8Array(), belowOffset: -1, limit: 1000 }
    do {
      const { batches, cursor, endOffset } = await this.source.client.connection.request(
        {
          api: Api.ListKeys,
          write: (writer) => writeListKeysRequest(writer, request),
          read: readListKeysResponse,
          isRepeatable: true,
        },
        { signal: this.options.signal },
      )
      await this.applyAll(Array.from(keyRecordsIn(batches), (record) => ({ ...record, partition })))
      const belowOffset = (this.offsets[partition] ??= endOffset)
      this.hasMoved ||= endOffset > belowOffset
      request = { ...request, cursor, belowOffset }
    } while (request.cursor.length > 0)
  }

  private consumer(more: { untilEnd?: boolean; signal?: AbortSignal | undefined }): Consumer {
    const { prefix } = this.options
    const filter = prefix ? `key.startsWith(${JSON.stringify(prefix)})` : undefined
    return this.source.client.consumer({ topic: this.source.name, from: { offsets: this.offsets }, filter, ...more })
  }

  private async follow(consumer: Consumer): Promise<void> {
    for await (const batch of consumer) await this.applyAll(batch)
  }

  private async applyAll(records: Iterable<StoredRecord>): Promise<void> {
    for (const record of records) {
      const preparing = this.source.prepare(record)
      if (preparing !== undefined) await preparing
      if (!this.isClosed) this.apply(record)
    }
  }

  private apply(record: StoredRecord): void {
    const { source } = this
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
    if (value !== undefined) this.map.set(key, value)
    else if (!this.map.delete(key)) return
    if (this.isLoaded) this.options.onChange?.(key, value)
  }
}
