/**
 * The entry points `streambus/schemas` and `streambus-client/schemas`.
 * Runs on: main thread of clients, browsers. Touches: nothing by itself.
 */
import { checkOptions } from '../check-options.js'
import type { Client } from '../client.js'
import { type Codec, plain } from '../codecs.js'
import { avroCodec } from './avro-codec.js'
import { jsonCodec } from './json-codec.js'
import { protobufCodec } from './protobuf-codec.js'
import { type Locate, registryOfClient } from './registry-http.js'
import type { AvroOptions, ProtobufOptions, RegistryOptions, SchemaOptions } from './schema-types.js'
import { usage } from './subjects.js'

export { ExactNumber } from '../json/exact-number.js'
export type * from './schema-types.js'

/** Makes codecs in Confluent's wire format. Each call resolves when the codec's schema is registered. */
export interface SchemaRegistry {
  /** A codec for Avro. Records of other versions are converted to its schema. Without one, they come as written. */
  avro<Value = unknown>(options?: AvroOptions): Promise<Codec<Value>>
  /** A codec for JSON Schema. It checks values against its own schema, before sending and after reading. */
  json<Value = unknown>(options?: SchemaOptions): Promise<Codec<Value>>
  /** A codec for one Protobuf message. Its file is registered with all that it imports. */
  protobuf<Message>(options: ProtobufOptions<Message>): Promise<Codec<Message>>
}

const optionNames = { subject: 1, register: 1, schema: 1 }

/**
 * Returns the registry of a client's brokers, which it reaches with the client's token, or the registry at a URL.
 * @example
 * const value = await schemaRegistry(client).avro<Order>({ subject: 'orders-value', schema })
 * const orders = client.topic('orders', { value })
 */
export function schemaRegistry(source: Client | RegistryOptions): SchemaRegistry {
  const locate = typeof source === 'object' && 'connection' in source ? registryOfClient(source) : atUrl(source)
  return {
    async avro(options = {}) {
      checkOptions('avro()', options, { ...optionNames, references: 1, bytesHaveLength: 1 })
      return plain(await avroCodec(locate, options))
    },
    async json(options = {}) {
      checkOptions('json()', options, { ...optionNames, references: 1 })
      return plain(await jsonCodec(locate, options))
    },
    async protobuf(options) {
      checkOptions('protobuf()', options, optionNames)
      return plain(await protobufCodec(locate, options))
    },
  }
}

function atUrl(options: RegistryOptions): Locate {
  checkOptions('schemaRegistry()', options, { url: 1, token: 1, headers: 1, tls: 1, timeoutMs: 1 })
  // The message leaves the URL out, because it may hold a password.
  if (!/^https?:\/\/[^@?#\s]+$/.test(options?.url)) {
    throw usage('schemaRegistry() needs a client, or an HTTP url without a password', 'Put that into token or headers.')
  }
  return async () => options
}
