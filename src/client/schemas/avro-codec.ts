/**
 * The codec for Avro. It interprets schemas, because a writer's schema comes from another client.
 * Runs on: main thread of clients, browsers. Touches: the registry.
 */
import { AvroReader } from '#core/wire/schemas/avro-reader.js'
import { type AvroType, parseAvro } from '#core/wire/schemas/avro-schema.js'
import { AvroWriter } from '#core/wire/schemas/avro-writer.js'
import type { Codec } from '../codecs.js'
import type { Locate } from './registry-http.js'
import type { AvroOptions } from './schema-types.js'
import { framed, type Imports, ownSchema, requirePrefix } from './subjects.js'
import { present, WriterSchemas } from './writer-schemas.js'

function parse(text: string, imports: Imports): AvroType {
  return parseAvro(
    text,
    imports.map((one) => one.text),
  ).root
}

export async function avroCodec<Value>(locate: Locate, options: AvroOptions): Promise<Codec<Value>> {
  const { own, prefix } = await ownSchema(locate, 'AVRO', options, parse)
  const writers = new WriterSchemas(locate, 'AVRO', parse)
  const [reader, writer] = [new AvroReader(), new AvroWriter()]
  if (prefix !== undefined) writers.addOwn(prefix, own!)
  return {
    prepare: writers.prepare,
    encode(value) {
      // Confluent's serializers write the schema "bytes" without a length.
      if (own?.kind === 'bytes' && value instanceof Uint8Array && !options.bytesHaveLength)
        return framed(requirePrefix(prefix), value)
      return writer.write(own!, value, requirePrefix(prefix))
    },
    decode(given) {
      const bytes = present(given)
      const { schema, start } = writers.find(bytes)
      if (schema.kind !== 'bytes' || options.bytesHaveLength)
        return reader.read(schema, own ?? schema, bytes, start) as Value
      return reader.read(schema, own ?? schema, writer.write(schema, bytes.subarray(start))) as Value
    },
  }
}
