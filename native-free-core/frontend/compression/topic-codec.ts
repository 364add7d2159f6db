/**
 * A topic's compression.type: which codec its batches are stored with, and a batch with another codec.
 * Runs on: front-end threads. Touches: the bytes it is given.
 */
import { effectiveTopicConfig, isMigrating } from '#core/base/config/topic-config.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import {
  BatchAttribute,
  BatchLayout,
  batchHeaderBytes,
  batchPrefixBytes,
  codecNames,
  correctMaxTimestamp,
  type RecordBatchView,
} from '#core/storage/log/record-batch.js'

export interface TopicCodec {
  readonly codec: number
  /** The topic's max.message.bytes. */
  readonly maxBytes: number
}

const byConfigs = new WeakMap<object, TopicCodec | undefined>()

/** Returns undefined if batches are stored as they come. Those of a migration are exact copies. */
export function topicCodecOf({ configs }: TopicImage): TopicCodec | undefined {
  if (!byConfigs.has(configs)) {
    const name = configs['compression.type']?.toLowerCase().replace('uncompressed', 'none') ?? 'producer'
    const codec = isMigrating(configs) ? -1 : (codecNames as readonly string[]).indexOf(name)
    const maxBytes = Number(effectiveTopicConfig(configs)['max.message.bytes'])
    byConfigs.set(configs, codec < 0 ? undefined : { codec, maxBytes })
  }
  return byConfigs.get(configs)
}

/** The header stays the same but for the codec, the length and the CRC, so producers and transactions see no change. */
export function withRecords(batch: RecordBatchView, codec: number, records: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(batchHeaderBytes + records.length)
  const view = new DataView(bytes.buffer)
  bytes.set(batch.bytes.subarray(batch.position, batch.position + batchHeaderBytes))
  bytes.set(records, batchHeaderBytes)
  view.setInt32(BatchLayout.lengthAt, bytes.length - batchPrefixBytes)
  view.setUint16(BatchLayout.attributesAt, (batch.attributes & ~BatchAttribute.codecMask) | codec)
  // This sets the CRC.
  correctMaxTimestamp(bytes, view, 0, batch.maxTimestamp)
  return bytes
}
