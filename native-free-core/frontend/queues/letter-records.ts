/**
 * The records that the broker writes about dead letters, before they are put into batches.
 * Runs on: main. Touches: nothing.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { isCompacted } from '#core/base/config/topic-config.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import { choosePartition } from '#core/storage/log/murmur2.js'
import type { RecordReader } from '#core/storage/log/record-batch.js'
import type { HeaderBytes } from '#core/storage/log/record-batch-builder.js'
import { againHeader, coversHeader, type LetterOrigin, originHeaders } from '#core/wire/protocol/dead-letter-headers.js'

export interface Draft {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly headers: readonly HeaderBytes[]
}

export interface Place {
  readonly topic: TopicImage
  readonly partition: number
}

type Texts = readonly (readonly [name: string, value: string])[]

export const emptyRecord: Draft = { key: null, value: null, headers: [] }

export function partitionIdAt({ topic, partition }: Place): number {
  return topic.partitions[partition]!.partitionId
}

/** Returns where a record belongs that had `partition` in another topic. */
export function placeIn(topic: TopicImage, key: Uint8Array | null, partition: number): Place {
  return { topic, partition: choosePartition(key, topic.partitions.length, partition) }
}

export function withHeaders(draft: Draft, texts: Texts): Draft {
  const added = texts.map(([name, value]) => ({ key: encodeUtf8(name), value: encodeUtf8(value) }))
  return { ...draft, headers: [...draft.headers, ...added] }
}

export function copyOf({ key, value, headers }: RecordReader, isDropped: (header: string) => boolean): Draft {
  const kept = headers.filter((header) => !isDropped(header.key))
  return { key, value, headers: kept.map((header) => ({ key: encodeUtf8(header.key), value: header.value })) }
}

/** A record of headers alone. In a compacted topic it needs a key that nothing else has, and must be no tombstone. */
export function bareRecord({ topic, partition }: Place, texts: Texts): Draft {
  if (!isCompacted(topic.configs)) return withHeaders(emptyRecord, texts)
  const name = texts.map(([, value]) => value.slice(0, 249)).join(' ')
  for (let count = 0; ; count++) {
    const key = encodeUtf8(`${name} ${count}`)
    if (placeIn(topic, key, 0).partition === partition) {
      return withHeaders({ key, value: new Uint8Array(0), headers: [] }, texts)
    }
  }
}

/** The mark of a queue's letters at `place`, up to `coveredOffset`. */
export function markRecord(place: Place, origin: LetterOrigin, coveredOffset: number, more: Texts = []): Draft {
  const own = [[againHeader, origin.group], [coversHeader, String(coveredOffset)], ...more] as const
  return bareRecord(place, [...originHeaders(origin), ...own])
}
