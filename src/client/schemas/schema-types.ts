/**
 * What the schema codecs take.
 * Runs on: main thread of clients, browsers. Touches: nothing (types only).
 */
import type { Token } from '../link.js'
import type { TlsOptions } from '../platform/platform.js'

/** A registry by its URL: a broker's, or another with Confluent's API. */
export interface RegistryOptions {
  /** Such as `http://127.0.0.1:9400/v1/registry`. */
  readonly url: string
  /** Sent as Bearer. */
  readonly token?: Token | undefined
  /** Sent with each request, for example for Basic authorization. */
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** Certificates for `https://`, in Node.js only. */
  readonly tls?: TlsOptions | undefined
  /** How long a request is retried while the registry is unavailable. Default 30,000. */
  readonly timeoutMs?: number | undefined
}

/** A registered schema that another one uses. */
export interface SchemaReference {
  /** The full name of an Avro type, or what `$ref` says in a JSON Schema. */
  readonly name: string
  readonly subject: string
  readonly version: number
}

/** Where a codec's schema is registered. */
export interface SubjectOptions {
  /** Usually `TOPIC-value` or `TOPIC-key`. A codec without a subject only decodes, and registers nothing. */
  readonly subject?: string | undefined
  /** With false, the subject must have the schema already. Default true. */
  readonly register?: boolean | undefined
}

/** The options of a codec for Avro or JSON Schema. */
export interface SchemaOptions extends SubjectOptions {
  /** As an object, or as JSON text. Default: the version of the subject that is the latest now. */
  readonly schema?: string | object | undefined
  readonly references?: readonly SchemaReference[] | undefined
}

/** The options of a codec for Avro. */
export interface AvroOptions extends SchemaOptions {
  /** Reads and writes the schema `"bytes"` with a length first, as releases before 0.20 did. Confluent has none. */
  readonly bytesHaveLength?: boolean | undefined
}

/** A message's descriptor from `protoc-gen-es` 2, such as `OrderSchema`. */
export interface ProtobufType<Message> {
  readonly kind: 'message'
  readonly typeName: string
  /** Generated code carries the message's type in one of these two. */
  readonly $codegenv1?: { readonly a: Message }
  readonly $codegenv2?: { readonly a: Message }
}

/** The options of a codec for Protobuf. */
export interface ProtobufOptions<Message> extends SubjectOptions {
  readonly schema: ProtobufType<Message>
}
