/**
 * Describes the contents of a partition's file in lines of text, for `streambus-cli log dump`.
 * Runs on: the command line, jobs. Touches: what its source gives it.
 */
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { BatchScanner, type ReadAt } from './batch-scanner.js'
import {
  leaderEpochFileName,
  offsetEntryBytes,
  parseSegmentFileName,
  partitionMetadataFileName,
  positionAt,
  relativeOffsetAt,
  timeEntryBytes,
  timeRelativeOffsetAt,
  timestampAt,
} from './index-format.js'
import { parseLeaderEpochs } from './leader-epoch-checkpoint.js'
import { parsePartitionMetadata } from './partition-metadata.js'
import { readSnapshotEntry, type SnapshotEntry, snapshotEntryBytes, SnapshotLayout } from './producer-snapshot.js'
import { ProducerState } from './producer-state.js'
import {
  codecNames,
  type Decompress,
  describeProblem,
  type RecordBatchView,
  type RecordHeader,
  RecordReader,
} from './record-batch.js'
import { markerAt } from '../transactions/marker.js'

export interface DumpSource {
  /** The file's name without its folder. */
  readonly name: string
  readonly sizeBytes: number
  readonly read: ReadAt
}

export interface DumpOptions {
  /** Also prints each record, with its key, value and headers. */
  readonly withRecords?: boolean
  readonly decompress?: Decompress
}

/**
 * Returns the lines for a file, choosing the format by its name. Throws USAGE if the name isn't that of a partition's
 * file.
 */
export function dumpFile(source: DumpSource, options: DumpOptions = {}): Generator<string> {
  const segment = parseSegmentFileName(source.name)
  if (segment?.kind === 'log') return dumpSegment(source, options)
  if (segment?.kind === 'index') return dumpOffsetIndex(source, segment.baseOffset)
  if (segment?.kind === 'timeindex') return dumpTimeIndex(source, segment.baseOffset)
  if (segment?.kind === 'snapshot') return dumpProducerSnapshot(source)
  if (source.name === leaderEpochFileName) return dumpLeaderEpochs(source)
  if (source.name === partitionMetadataFileName) return dumpPartitionMetadata(source)
  throw new StreamBusError(
    'USAGE',
    `${source.name} is no file of a partition; expected N.log, N.index, N.timeindex, N.snapshot with an offset of ` +
      `20 digits for N, ${leaderEpochFileName} or ${partitionMetadataFileName}`,
  )
}

function* dumpSegment(source: DumpSource, options: DumpOptions): Generator<string> {
  const scanner = new BatchScanner(256 * 1024).over(source.read, 0, source.sizeBytes, 'crc')
  let batches = 0
  let records = 0
  while (scanner.advance()) {
    batches++
    records += scanner.batch.recordCount
    yield describeBatch(scanner.batch, scanner.position)
    if (options.withRecords === true) yield* describeRecords(scanner.readBatch(), options.decompress)
  }
  if (scanner.problem !== 'ok') {
    yield `DAMAGED: the batch at byte ${scanner.position} ${describeProblem(scanner.problem)}; ` +
      `${source.sizeBytes - scanner.position} bytes are unread`
  }
  yield `${source.name}: ${batches} batches, ${records} records, ${scanner.soundEnd} of ${source.sizeBytes} bytes sound`
}

function roleOf(batch: RecordBatchView): string {
  const marker = markerAt(batch.view, batch.position)
  if (marker !== undefined) return ` marker: ${marker.isCommit ? 'commit' : 'abort'}`
  return batch.isTransactional ? ' transactional' : ''
}

function describeBatch(batch: RecordBatchView, position: number): string {
  const producer =
    batch.producerId < 0
      ? ''
      : ` producerId: ${batch.producerId} epoch: ${batch.producerEpoch} baseSequence: ${batch.baseSequence}`
  return (
    `baseOffset: ${batch.baseOffset} lastOffset: ${batch.lastOffset} count: ${batch.recordCount} ` +
    `position: ${position} size: ${batch.sizeBytes} leaderEpoch: ${batch.partitionLeaderEpoch} ` +
    `timestamps: ${batch.baseTimestamp} to ${batch.maxTimestamp} codec: ${codecNames[batch.codec]}${producer}` +
    `${roleOf(batch)} crc: ${batch.crc} valid`
  )
}

function* describeRecords(batch: RecordBatchView, decompress: Decompress | undefined): Generator<string> {
  const reader = new RecordReader()
  try {
    reader.over(batch, decompress)
    while (reader.next()) {
      const headers = reader.headerCount === 0 ? '' : ` headers: ${describeHeaders(reader.headers)}`
      yield `| offset: ${reader.offset} timestamp: ${reader.timestamp} key: ${showBytes(reader.key)} ` +
        `value: ${showBytes(reader.value)}${headers}`
    }
  } catch (error) {
    if (!StreamBusError.is(error)) throw error
    yield `| ${error.message}`
  }
}

function describeHeaders(headers: readonly RecordHeader[]): string {
  return headers.map((header) => `${header.key}=${showBytes(header.value)}`).join(', ')
}

/** Shows text as JSON, and anything that isn't UTF-8 as hexadecimal digits. */
function showBytes(bytes: Uint8Array | null): string {
  if (bytes === null) return 'null'
  try {
    return JSON.stringify(decodeUtf8(bytes))
  } catch {
    return `0x${Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')}`
  }
}

function readAll(source: DumpSource): DataView {
  const bytes = new Uint8Array(source.sizeBytes)
  return new DataView(bytes.buffer, 0, source.read(bytes, 0))
}

function readText(source: DumpSource): string {
  const view = readAll(source)
  return decodeUtf8(new Uint8Array(view.buffer, 0, view.byteLength))
}

function* dumpOffsetIndex(source: DumpSource, baseOffset: number): Generator<string> {
  const view = readAll(source)
  const count = Math.floor(view.byteLength / offsetEntryBytes)
  for (let index = 0; index < count; index++) {
    yield `offset: ${baseOffset + relativeOffsetAt(view, index)} position: ${positionAt(view, index)}`
  }
  yield* summary(source, count, view.byteLength % offsetEntryBytes)
}

function* dumpTimeIndex(source: DumpSource, baseOffset: number): Generator<string> {
  const view = readAll(source)
  const count = Math.floor(view.byteLength / timeEntryBytes)
  for (let index = 0; index < count; index++) {
    yield `timestamp: ${timestampAt(view, index)} offset: ${baseOffset + timeRelativeOffsetAt(view, index)}`
  }
  yield* summary(source, count, view.byteLength % timeEntryBytes)
}

function describeSnapshotEntry({ producerId, epoch, batch, transactionFirstOffset }: SnapshotEntry): string {
  const { baseSequence, lastSequence, baseOffset, lastOffset, timestamp } = batch
  if (producerId < 0) return `aborted transactions: ${timestamp} lastMarker: ${lastOffset}`
  const open = transactionFirstOffset < 0 ? '' : ` openTransaction: ${transactionFirstOffset}`
  const ranges = `sequences: ${baseSequence} to ${lastSequence} offsets: ${baseOffset} to ${lastOffset}`
  const last = lastSequence < 0 ? `lastMarker: ${lastOffset}` : `${ranges} timestamp: ${timestamp}`
  return `producerId: ${producerId} epoch: ${epoch} ${last}${open}`
}

function* dumpProducerSnapshot(source: DumpSource): Generator<string> {
  const view = readAll(source)
  ProducerState.parseSnapshot(new Uint8Array(view.buffer, 0, view.byteLength))
  let count = 0
  for (let at: number = SnapshotLayout.entriesAt; at < view.byteLength; at += snapshotEntryBytes) {
    yield describeSnapshotEntry(readSnapshotEntry(view, at))
    count++
  }
  yield* summary(source, count, 0)
}

function* dumpLeaderEpochs(source: DumpSource): Generator<string> {
  const entries = parseLeaderEpochs(readText(source))
  for (const { epoch, startOffset } of entries) yield `leaderEpoch: ${epoch} startOffset: ${startOffset}`
  yield* summary(source, entries.length, 0)
}

function* dumpPartitionMetadata(source: DumpSource): Generator<string> {
  yield `topicId: ${parsePartitionMetadata(readText(source))}`
}

function* summary(source: DumpSource, count: number, leftoverBytes: number): Generator<string> {
  const torn = leftoverBytes === 0 ? '' : `, TORN: ${leftoverBytes} bytes after the last`
  yield `${source.name}: ${count} entries${torn}`
}
