/**
 * What the calls on keys need from a typed topic.
 * Runs on: main thread of clients, browsers. Touches: nothing (types only).
 */
import type { Connection } from '../connection.js'
import type { Consumer } from '../consumer.js'
import type { ConsumerOptions } from '../consumer-options.js'
import type { Codec } from '../codecs.js'
import type { BytesLike } from '../text-bytes.js'
import type { Topics } from '../topics.js'

export interface KeyClient {
  readonly connection: Connection
  readonly topics: Topics
  consumer(options: ConsumerOptions): Consumer
}

export interface StoredRecord {
  readonly partition: number
  readonly offset: number
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
}

export interface KeySource<Value, Key> {
  readonly name: string
  readonly client: KeyClient
  readonly codecs: { readonly value: Codec<Value>; readonly key: Codec<Key | null> }
  prepare(record: StoredRecord): Promise<unknown> | undefined
  /** Both throw INVALID_RECORD. */
  encodeOne<T>(what: string, codec: Codec<T>, value: T): BytesLike | null
  decodeOne<T>(what: 'key' | 'value', codec: Codec<T>, record: StoredRecord): T
}
