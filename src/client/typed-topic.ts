/**
 * Topics with typed keys and values: their producers encode and their consumers decode.
 * Runs on: main thread of clients, browsers. Touches: the producer or consumer that it wraps.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { RecordHeader } from '#core/storage/log/record-batch.js'
import { addAsyncDispose } from './async-dispose.js'
import { checkOptions } from './check-options.js'
import { awaited, type Codec, nullable } from './codecs.js'
import type { CallOptions } from './connection.js'
import type { ConsumedRecord } from './consumed-record.js'
import type { Consumer, ConsumerIterator } from './consumer.js'
import { type ConsumedPlace, type ConsumerOptions, consumerOptionNames } from './consumer-options.js'
import type { KeyEntry, LiveMap, LiveMapOptions, PutOptions } from './key-types.js'
import type { KeyClient, StoredRecord } from './keys/key-source.js'
import { loadPart } from './load-part.js'
import type { RunAttempt, RunOptions } from './processing/run-options.js'
import type { Producer } from './producer.js'
import {
  checkTypedRecordNames,
  type ProducerOptions,
  type ProducerRecord,
  type RecordMetadata,
} from './producer-options.js'
import type { StartPoint } from './start-point.js'

/** The codecs of a topic. */
export interface TopicCodecs<Value, Key> {
  /** Default: unchecked JSON. */
  readonly value?: Codec<Value> | undefined
  /** Default: strings. A key may always be missing. */
  readonly key?: Codec<Key> | undefined
}

/** A record to send to a typed topic. */
export interface TypedProducerRecord<Value, Key> {
  /** Records with the same key go to the same partition and keep their order. */
  readonly key?: Key | null | undefined
  readonly value: Value
  readonly headers?: ProducerRecord['headers']
  /** The partition for this record, instead of the one for its key. */
  readonly partition?: number | undefined
  /** Milliseconds since 1970. Default: now. */
  readonly timestampMs?: number | undefined
}

/** A decoded record of a typed topic. */
export interface TypedRecord<Value, Key> {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** Where to continue after this record: store it together with your result. */
  readonly nextOffset: number
  readonly timestampMs: number
  readonly key: Key | null
  readonly value: Value
  readonly headers: readonly RecordHeader[]
  /** The record before decoding. */
  readonly record: ConsumedRecord
}

/** The options of a typed consumer: those of `client.consumer` without the topic, and `onDecodeError`. */
export interface TypedConsumerOptions extends Omit<ConsumerOptions, 'topic' | 'topics'> {
  /**
   * Decides what happens to a record that can't be decoded: `skip` leaves it out, `fail` (default) ends the loop with
   * an INVALID_RECORD error that names its topic, partition and offset.
   */
  readonly onDecodeError?: ((error: StreamBusError, record: ConsumedRecord) => 'skip' | 'fail') | undefined
}

/** The options of a typed consumer's `run`. */
export interface TypedRunOptions<Value, Key> extends Omit<RunOptions, 'eachRecord' | 'eachBatch'> {
  /** Called for each record. The next record of its partition waits for the promise. */
  readonly eachRecord: (record: TypedRecord<Value, Key>, attempt: RunAttempt) => unknown
}

/** What creates the producers and consumers of a typed topic. */
export interface TopicClient extends KeyClient {
  producer(options?: ProducerOptions): Producer
}

const loadKeys = () => loadPart(import('./keys/keys.js'))

/** A topic with typed records. Get one from `client.topic()`. */
export class TypedTopic<Value, Key> {
  readonly name: string
  /** @internal */
  readonly client: TopicClient
  /** @internal */
  readonly codecs: Required<{ value: Codec<Value>; key: Codec<Key | null> }>

  /** @internal */
  constructor(client: TopicClient, name: string, value: Codec<Value>, key: Codec<Key>) {
    this.client = client
    this.name = name
    this.codecs = { value: awaited(value), key: nullable(key) }
  }

  /** Creates a producer for this topic. The options are those of `client.producer`. */
  producer(options: ProducerOptions = {}): TypedProducer<Value, Key> {
    return new TypedProducer(this.client.producer(options), (record) => this.encode(record))
  }

  /** Creates a consumer of this topic, which starts to read at once. */
  consumer(options: TypedConsumerOptions = {}): TypedConsumer<Value, Key> {
    const { onDecodeError, ...rest } = options
    const { topic: _topic, topics: _topics, ...names } = { ...consumerOptionNames, onDecodeError: 1 }
    checkOptions('consumer()', rest, names)
    const consumer = this.client.consumer({ ...rest, topic: this.name, topics: undefined })
    return new TypedConsumer(consumer, this, onDecodeError)
  }

  /** Returns the latest value of a key, or undefined. The topic needs `key.index`. */
  async get(key: Key, options?: CallOptions): Promise<Value | undefined> {
    return (await this.getEntry(key, options))?.value
  }

  /** Like `get`, with the offset that a conditional write needs. */
  async getEntry(key: Key, options?: CallOptions): Promise<KeyEntry<Value> | undefined> {
    return await (await loadKeys()).getEntry<Value, Key>(this, key, options)
  }

  /** Writes the value of a key. It isn't sent again, so after an error with `mayBeStored`, read the key. */
  async put(key: Key, value: Value, options?: PutOptions): Promise<{ offset: number }> {
    const encoded = this.encodeOne('value', this.codecs.value, value)
    return await (await loadKeys()).put<Value, Key>(this, key, encoded, options)
  }

  /** Deletes a key by writing a record without a value. Otherwise the same as `put`. */
  async delete(key: Key, options?: PutOptions): Promise<{ offset: number }> {
    return await (await loadKeys()).put<Value, Key>(this, key, null, options)
  }

  /**
   * Resolves with a Map of every key's latest value, and keeps it up to date. The topic needs `key.index`.
   * @example
   * const prices = await client.topic<number>('prices').liveMap({ onChange: console.log })
   */
  async liveMap(options?: LiveMapOptions<Key, Value>): Promise<LiveMap<Key, Value>> {
    return await (await loadKeys()).liveMap<Value, Key>(this, options)
  }

  /** Encodes a record for a transaction or a plain producer. Throws INVALID_RECORD. */
  encode(record: TypedProducerRecord<Value, Key>): ProducerRecord {
    checkTypedRecordNames(record)
    const key = this.encodeOne('key', this.codecs.key, record.key ?? null)
    const value = this.encodeOne('value', this.codecs.value, record.value)
    const { headers, partition, timestampMs } = record
    return { topic: this.name, key, value, headers, partition, timestampMs }
  }

  /** @internal */
  encodeOne<T>(what: string, codec: Codec<T>, value: T): Uint8Array | string | null {
    try {
      return codec.encode(value)
    } catch (cause) {
      const message = `the ${what} of a record for topic "${this.name}" can't be encoded: ${textOf(cause)}`
      throw new StreamBusError('INVALID_RECORD', message, { cause, remedy: `Give a ${what} that the codec takes.` })
    }
  }

  /** Decodes a record of `transform` or a plain consumer. Rejects with INVALID_RECORD if a codec refuses it. */
  async decode(record: ConsumedRecord): Promise<TypedRecord<Value, Key>> {
    await this.prepare(record)
    return this.decodePrepared(record)
  }

  /** @internal Returns undefined if the codecs have all that they need. */
  prepare(record: StoredRecord): Promise<unknown> | undefined {
    const key = this.codecs.key.prepare?.(record.key)
    const value = this.codecs.value.prepare?.(record.value)
    return (key ?? value) && Promise.all([key, value])
  }

  /** @internal Throws INVALID_RECORD. */
  decodePrepared(record: ConsumedRecord): TypedRecord<Value, Key> {
    const { topic, partition, offset, nextOffset, timestampMs, headers } = record
    const key = this.decodeOne('key', this.codecs.key, record)
    const value = this.decodeOne('value', this.codecs.value, record)
    return { topic, partition, offset, nextOffset, timestampMs, key, value, headers, record }
  }

  /** @internal */
  decodeOne<T>(what: 'key' | 'value', codec: Codec<T>, record: StoredRecord): T {
    try {
      return codec.decode(record[what])
    } catch (cause) {
      const where = `record ${record.offset} of ${this.name}-${record.partition}`
      throw new StreamBusError('INVALID_RECORD', `${where}: its ${what} can't be decoded: ${textOf(cause)}`, {
        cause,
        remedy: 'See who produced it; leave such records out with onDecodeError, or seek past it.',
      })
    }
  }
}

/** Sends typed records to one topic. Otherwise the same as `Producer`. */
export class TypedProducer<Value, Key> {
  /** The producer that sends the encoded records. */
  readonly producer: Producer
  private readonly encode: (record: TypedProducerRecord<Value, Key>) => ProducerRecord

  /** @internal */
  constructor(producer: Producer, encode: (record: TypedProducerRecord<Value, Key>) => ProducerRecord) {
    this.producer = producer
    this.encode = encode
  }

  /** The same as `Producer.send`. Rejects with INVALID_RECORD if a codec refuses the key or value. */
  async send(record: TypedProducerRecord<Value, Key>, options?: CallOptions): Promise<RecordMetadata> {
    return await this.producer.send(this.encode(record), options)
  }

  /** The same as `Producer.write`. Throws INVALID_RECORD if a codec refuses the key or value. */
  write(record: TypedProducerRecord<Value, Key>): boolean {
    return this.producer.write(this.encode(record))
  }

  /** The same as `Producer.sendBatch`. If a codec refuses a record, it rejects with INVALID_RECORD and sends none. */
  async sendBatch(
    records: Iterable<TypedProducerRecord<Value, Key>>,
    options: CallOptions = {},
  ): Promise<RecordMetadata[]> {
    return this.producer.sendBatch(Array.from(records, this.encode), options)
  }

  /** The same as `Producer.ready`. */
  ready(options: CallOptions = {}): Promise<void> {
    return this.producer.ready(options)
  }

  /** The same as `Producer.flush`. */
  flush(options: CallOptions = {}): Promise<void> {
    return this.producer.flush(options)
  }

  /** The same as `Producer.close`. */
  close(options: CallOptions = {}): Promise<void> {
    return this.producer.close(options)
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
addAsyncDispose(TypedProducer)

/** Reads typed records of one topic. Otherwise the same as `Consumer`. */
export class TypedConsumer<Value, Key> implements AsyncIterable<TypedRecord<Value, Key>> {
  /** The consumer that reads the encoded records. */
  readonly consumer: Consumer
  private readonly topic: TypedTopic<Value, Key>
  private readonly onDecodeError: TypedConsumerOptions['onDecodeError']

  /** @internal */
  constructor(consumer: Consumer, topic: TypedTopic<Value, Key>, onDecodeError: TypedConsumerOptions['onDecodeError']) {
    this.consumer = consumer
    this.topic = topic
    this.onDecodeError = onDecodeError
  }

  /** Reads record by record and decodes each. */
  records(): ConsumerIterator<TypedRecord<Value, Key>> {
    const records = this.consumer.records()
    const iterator: ConsumerIterator<TypedRecord<Value, Key>> = {
      next: () => this.nextOf(records),
      return: async () => {
        await this.close()
        return { done: true, value: undefined }
      },
      [Symbol.asyncIterator]: () => iterator,
    }
    return iterator
  }

  /** The same as `records`. */
  [Symbol.asyncIterator](): ConsumerIterator<TypedRecord<Value, Key>> {
    return this.records()
  }

  private async nextOf(
    records: ConsumerIterator<ConsumedRecord>,
  ): Promise<IteratorResult<TypedRecord<Value, Key>, undefined>> {
    for (;;) {
      const { done, value: record } = await records.next()
      if (done) return { done: true, value: undefined }
      try {
        const preparing = this.topic.prepare(record)
        if (preparing !== undefined) await preparing
        const decoded = this.decodedOrSkipped(record)
        if (decoded !== undefined) return { done: false, value: decoded }
      } catch (error) {
        // The record is not finished, so `positions()` points to it.
        void this.consumer.close()
        throw error
      }
    }
  }

  /** The same as `Consumer.run`, with decoded records. */
  run({ eachRecord, ...options }: TypedRunOptions<Value, Key>): Promise<void> {
    const call = (record: ConsumedRecord, attempt: RunAttempt): unknown => {
      const decoded = this.decodedOrSkipped(record)
      return decoded && eachRecord(decoded, attempt)
    }
    return this.consumer.run({
      ...options,
      eachRecord: (record, attempt) =>
        this.topic.prepare(record)?.then(() => attempt.signal?.aborted || call(record, attempt)) ??
        call(record, attempt),
    })
  }

  /** Returns undefined if the record is skipped. */
  private decodedOrSkipped(record: ConsumedRecord): TypedRecord<Value, Key> | undefined {
    try {
      return this.topic.decodePrepared(record)
    } catch (error) {
      if (this.onDecodeError?.(StreamBusError.from(error), record) === 'skip') return undefined
      throw error
    }
  }

  /** The same as `Consumer.pause`. */
  pause(partitions?: readonly number[]): void {
    this.consumer.pause(partitions)
  }

  /** The same as `Consumer.resume`. */
  resume(partitions?: readonly number[]): void {
    this.consumer.resume(partitions)
  }

  /** The same as `Consumer.seek`. */
  seek(partition: number, to: StartPoint): Promise<void> {
    return this.consumer.seek(partition, to)
  }

  /** The same as `Consumer.position`. */
  position(partition: number): number {
    return this.consumer.position(partition)
  }

  /** The same as `Consumer.positions`. */
  positions(): Record<number, number> {
    return this.consumer.positions()
  }

  /** The same as `Consumer.resumeToken`. */
  resumeToken(): string | undefined {
    return this.consumer.resumeToken()
  }

  /** The same as `Consumer.commit`. */
  commit(item?: ConsumedPlace): Promise<void> {
    return this.consumer.commit(item)
  }

  /** The same as `Consumer.lag`. */
  lag(options: CallOptions = {}): Promise<Record<number, number>> {
    return this.consumer.lag(options)
  }

  /** The same as `Consumer.close`. */
  close(): Promise<void> {
    return this.consumer.close()
  }

  /** Calls `close`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}
addAsyncDispose(TypedConsumer)

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
