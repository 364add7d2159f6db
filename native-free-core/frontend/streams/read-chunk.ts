/**
 * Reads a stream from a position: up its chain of forks, then batch by batch through the key index.
 * Runs on: main. Touches: the stream and its sources.
 */
import { streamLimits } from '#core/base/config/stream-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Seek } from '#core/coordinators/streams/stream-commands.js'
import type { StreamBatch } from '#core/coordinators/streams/stream-record.js'
import { isJsonType, type StreamState } from '#core/coordinators/streams/stream-state.js'
import type { StoredStream } from './stored-stream.js'
import { sizeOf } from './stream-body.js'
import { deletedMeanwhile, quoted } from './stream-errors.js'
import type { StreamChunk } from './stream-types.js'

/** What a reader knows about a stream. */
export interface StreamSnapshot {
  readonly state: StreamState
  readonly seek?: Seek | undefined
}

/** Its `seek` lets the next read begin without a search. */
export type StoredChunk = StreamChunk & StreamSnapshot

/** The part of a stream that is stored under one key: its own, or that of a source. */
interface Leg extends StreamSnapshot {
  readonly stream: StoredStream
  readonly until: number
}

/** Tiny appends are mostly headers, so the stored bytes of a chunk need a limit too. */
const maxStoredBytes = 4 * streamLimits.chunkBytes

export async function readChunk(stream: StoredStream, snapshot: StreamSnapshot, from: number): Promise<StoredChunk> {
  const chunk = new GrowingChunk(from)
  let { seek } = snapshot
  for (const leg of await legsOf(stream, snapshot, from)) {
    if (chunk.isFull || chunk.to >= leg.until) continue
    const offset = await readLeg(leg, chunk)
    if (offset === undefined) throw await whyMissing(stream, snapshot.state, chunk.to)
    if (leg.stream === stream) seek = { position: chunk.to, offset }
  }
  return { state: snapshot.state, from, to: chunk.to, parts: chunk.parts, seek }
}

/** Returns the end of the append that holds the data at `position`, or `position` itself at the end of the stream. */
export async function endOfAppend(stream: StoredStream, snapshot: StreamSnapshot, position: number): Promise<number> {
  const leg = (await legsOf(stream, snapshot, position))[0]!
  if (position === leg.until) return position
  for (let offset = await findOffset(leg, position); ;) {
    const { batches } = await leg.stream.page(leg.state, offset, { limit: 16 })
    if (batches.length === 0) throw await whyMissing(stream, snapshot.state, position)
    const found = batches.find(({ state }) => state.position > position)
    if (found !== undefined) return Math.min(found.state.position, leg.until)
    offset = batches.at(-1)!.state.lastOffset + 1
  }
}

class GrowingChunk {
  readonly parts: Uint8Array[] = []
  to: number
  storedBytes = 0
  dataBytes = 0

  constructor(from: number) {
    this.to = from
  }

  get isFull(): boolean {
    return this.dataBytes >= streamLimits.chunkBytes || (this.dataBytes > 0 && this.storedBytes >= maxStoredBytes)
  }

  /** A fork or a reader's offset may lie in the middle of the batch. */
  add({ state, fromPosition, messages }: StreamBatch, until: number): void {
    const to = Math.min(state.position, until)
    if (to <= this.to) return
    const [start, end] = [this.to - fromPosition, to - fromPosition]
    const parts = isJsonType(state.contentType) ? messages.slice(start, end) : [messages[0]!.subarray(start, end)]
    for (const part of parts) this.parts.push(part)
    this.dataBytes += sizeOf(parts)
    this.to = to
  }
}

/** The oldest comes first. The machine limits how deep forks may go. */
async function legsOf(stream: StoredStream, { state, seek }: StreamSnapshot, from: number): Promise<Leg[]> {
  const legs: Leg[] = [{ stream, state, seek, until: state.position }]
  for (let { source } = state; source !== undefined && from < source.position; source = legs[0]!.state.source) {
    const parent = stream.sibling(source.key)
    const found = await parent.ask({ kind: 'head', touches: false, position: from })
    const isSource = 'state' in found && found.state.firstOffset === source.firstOffset
    if (!isSource) throw await whyMissing(stream, state, from)
    legs.unshift({ ...found, stream: parent, until: Math.min(source.position, legs[0]!.until) })
  }
  return legs
}

/** Returns the log offset to continue at, or undefined if records are missing. */
async function readLeg(leg: Leg, chunk: GrowingChunk): Promise<number | undefined> {
  let offset = await findOffset(leg, chunk.to)
  while (chunk.to < leg.until && !chunk.isFull) {
    const { batches, sizeBytes } = await leg.stream.page(leg.state, offset, { maxBytes: streamLimits.chunkBytes })
    if (batches.length === 0) return undefined
    for (const batch of batches) {
      if (chunk.to === leg.until || chunk.dataBytes >= streamLimits.chunkBytes) break
      if (batch.fromPosition > chunk.to) return undefined
      chunk.add(batch, leg.until)
      offset = batch.state.lastOffset + 1
    }
    chunk.storedBytes += sizeBytes
  }
  return offset
}

/** Returns a log offset from which the leg's next batch with data holds `position`. Bisects if it has to. */
async function findOffset({ stream, state, seek }: Leg, position: number): Promise<number> {
  const start = { position: state.source?.position ?? 0, offset: state.firstOffset }
  let low = seek !== undefined && seek.position <= position ? seek : start
  let high = state.lastOffset + 1
  while (low.position < position && low.offset < high) {
    const middle = Math.floor((low.offset + high) / 2)
    const [batch] = (await stream.page(state, middle, { limit: 1 })).batches
    if (batch === undefined || batch.fromPosition > position) high = middle
    else if (batch.state.position > position) return middle
    else low = { position: batch.state.position, offset: batch.state.lastOffset + 1 }
  }
  return low.offset
}

/** Records may vanish under a reader only after their stream was deleted. A hole is never skipped. */
async function whyMissing(stream: StoredStream, state: StreamState, position: number): Promise<StreamBusError> {
  const found = await stream.ask({ kind: 'head', touches: false })
  if (found.kind !== 'found' || found.state.firstOffset !== state.firstOffset) return deletedMeanwhile(stream.path)
  return new StreamBusError('SEGMENT_DAMAGED', `stream ${quoted(stream.path)} has no record for position ${position}`)
}
