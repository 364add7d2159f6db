/**
 * How a stream is stored in the log. One change is one batch of records with the stream's key. The last record has the
 * header `stream`, with the resulting state. docs/internals/storage.md describes the bytes.
 * Runs on: every thread. Touches: nothing.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { streamLimits } from '#core/base/config/stream-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { noHeaders, type RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { type RecordBatchView, type RecordHeader, RecordReader } from '#core/storage/log/record-batch.js'
import { count, flag, list, oneOf, optional, pack, struct, text, trailing, unpack } from './packing.js'
import {
  type Checksums,
  type CountedFork,
  extentOf,
  type ForkSource,
  type Stream,
  type StreamProducer,
  type StreamState,
} from './stream-state.js'

export interface StreamHeader extends Stream {
  readonly version: 0
  /**
   * Undefined if the lists are complete. Otherwise the record at this offset has the complete lists, and each later
   * header adds the producer that wrote it.
   */
  readonly listsOffset: number | undefined
}

export interface StreamBatch {
  readonly key: string
  readonly state: StreamState
  /** Where its messages begin. They end at `state.position`. */
  readonly fromPosition: number
  /** Views on the batch. Empty for a change without data. */
  readonly messages: readonly Uint8Array[]
}

const headerName = 'stream'
const headerNameBytes = encodeUtf8(headerName)
const noData = new Uint8Array(0)
const maxEntries = streamLimits.listBytes / streamLimits.entryBytes
const records = new RecordReader()

export const keyLayout = text("the stream's path", streamLimits.keyBytes)
export const typeLayout = text('the content type', streamLimits.textBytes)
export const seqLayout = optional(text('Stream-Seq', streamLimits.textBytes))
export const lifetimeFields = { ttlSeconds: optional(count), expiresAtMs: optional(count) }
export const originFields = { key: keyLayout, firstOffset: count, position: count }
export const sourceLayout = optional(struct<ForkSource>({ ...originFields, forkId: count, depth: count }))
export const claimFields = { id: text('the producer id', streamLimits.textBytes), epoch: count, seq: count }
export const forkLayout = struct<CountedFork>({ key: keyLayout, forkId: count })

export const stateLayout = struct<StreamState>({
  life: oneOf('the life of a stream', ['live', 'deleted', 'gone']),
  generation: count,
  position: count,
  isClosed: flag,
  contentType: typeLayout,
  firstOffset: count,
  lastOffset: count,
  writtenMs: count,
  ...lifetimeFields,
  seq: seqLayout,
  source: sourceLayout,
  owner: count,
})

const producerLayout = struct<Omit<StreamProducer, 'checksums'>>({ ...claimFields, writtenMs: count, hasClosed: flag })

interface PackedHeader extends StreamHeader {
  /** One entry for each producer. It is left out if none has checksums, as before feature level 10. */
  readonly checksums: readonly (Checksums | undefined)[] | undefined
}

const headerLayout = struct<PackedHeader>({
  version: oneOf('the version', [0]),
  state: stateLayout,
  listsOffset: optional(count),
  producers: list('producers', maxEntries, producerLayout),
  forks: list('forks', maxEntries, forkLayout),
  checksums: trailing(list('checksums', maxEntries, optional(struct<Checksums>({ first: count, last: count })))),
})

/** A change without data has an empty value, and the end of a stream is a tombstone. */
export function writeStreamBatch(
  builder: RecordBatchBuilder,
  key: Uint8Array,
  messages: readonly Uint8Array[],
  header: StreamHeader,
  traceHeaders = noHeaders,
): Uint8Array {
  const { life, writtenMs } = header.state
  builder.reset()
  for (let index = 0; index < messages.length - 1; index++) builder.append(key, messages[index]!, writtenMs)
  const value = life === 'gone' ? null : (messages.at(-1) ?? noData)
  builder.append(key, value, writtenMs, [{ key: headerNameBytes, value: packHeader(header) }, ...traceHeaders])
  return builder.finish()
}

function packHeader(header: StreamHeader): Uint8Array {
  const checksums = header.producers.map((producer) => producer.checksums)
  return pack(headerLayout, { ...header, checksums: checksums.some(Boolean) ? checksums : undefined })
}

/** Returns the packed stream header among a record's headers. Only the last record of a batch has one. */
export function streamHeaderIn(headers: readonly RecordHeader[]): Uint8Array | undefined {
  return headers.find(({ key }) => key === headerName)?.value ?? undefined
}

/** Throws SEGMENT_DAMAGED. */
export function readStreamHeader(packed: Uint8Array | undefined): StreamHeader {
  try {
    const { checksums, ...header } = unpack(headerLayout, packed ?? noData)
    if (checksums === undefined) return header
    return { ...header, producers: header.producers.map((one, index) => ({ ...one, checksums: checksums[index] })) }
  } catch (error) {
    const why = packed === undefined ? 'its header is missing' : StreamBusError.from(error).message
    throw new StreamBusError('SEGMENT_DAMAGED', `the state of a stream can't be read: ${why}`)
  }
}

/** Reads the first record only. */
export function keyOfStreamBatch(batch: RecordBatchView): string {
  records.over(batch).next()
  return decodeUtf8(records.bytes, records.keyStart, records.keyEnd)
}

/** The batch must have records. Throws SEGMENT_DAMAGED or CORRUPT_MESSAGE. */
export function readStreamBatch(batch: RecordBatchView): StreamBatch {
  const key = keyOfStreamBatch(batch)
  const messages: Uint8Array[] = []
  do if (records.valueEnd > records.valueStart) messages.push(records.value!)
  while (records.next())
  const { state } = readStreamHeader(streamHeaderIn(records.headers))
  return { key, state, fromPosition: state.position - extentOf(state.contentType, messages), messages }
}

/**
 * Takes the headers of any batch's last record, and returns the offset below which all records of its key are
 * permanently dead. A tombstone must stay as long as one of them does.
 */
export function keptFromOffset(headers: readonly RecordHeader[]): number {
  const { life, firstOffset, lastOffset } = readStreamHeader(streamHeaderIn(headers)).state
  return life === 'gone' ? lastOffset : firstOffset
}
