/**
 * One key in a shard's memory: its stream if it has one, and what makes the next read and write cheap.
 * Runs on: shard worker. Touches: nothing.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Seek } from './stream-commands.js'
import { readStreamHeader, type StreamHeader } from './stream-record.js'
import { withProducer } from './stream-rules.js'
import { renewalDueMs, type Stream, type StreamState } from './stream-state.js'

/** Up to this many producers and forks are written with every change. */
const shortListEntries = 2
/** Longer lists are rewritten after this many batches or bytes, which bounds what loading has to read. */
const maxBatchesSinceLists = 64
const maxBytesSinceLists = 512 * 1024
const rememberedAppends = 16

export class HotStream {
  readonly key: string
  /** Undefined if the key is free. */
  stream: Stream | undefined
  /** The offset after the key's last record, or 0 if it has none. */
  endOffset = 0
  /** When it was last read or written. */
  usedMs = 0
  /** Undefined if the next header needs complete lists. */
  private listsOffset: number | undefined
  private batchesSinceLists = 0
  private bytesSinceLists = 0
  /** Position and offset of the start of each recent append, oldest first. */
  private starts: number[] = []

  /** See LoadStream for `headers`. Throws SEGMENT_DAMAGED. */
  constructor(key: string, headers: readonly Uint8Array[]) {
    this.key = key
    if (headers.length === 0) return
    const stream = streamOf(headers.map(readStreamHeader))
    this.become(stream)
    this.usedMs = renewalDueMs(stream.state)
  }

  /** A rough estimate that errs on the high side. */
  get heapBytes(): number {
    if (this.stream === undefined) return 300 + 2 * this.key.length
    const { state, producers, forks } = this.stream
    let characters = this.key.length + state.contentType.length + (state.seq?.length ?? 0)
    characters += state.source?.key.length ?? 0
    for (const { id } of producers) characters += id.length
    for (const { key } of forks) characters += key.length
    return 800 + 12 * this.starts.length + 190 * producers.length + 120 * forks.length + 2 * characters
  }

  headerFor({ state, producers, forks }: Stream): StreamHeader {
    const { stream, listsOffset } = this
    const isShort = producers.length + forks.length <= shortListEntries
    const isDue = this.batchesSinceLists >= maxBatchesSinceLists || this.bytesSinceLists >= maxBytesSinceLists
    if (isShort || isDue || listsOffset === undefined || forks !== stream?.forks || state.life !== 'live') {
      return { version: 0, state, listsOffset: undefined, producers, forks }
    }
    const writer = producers === stream.producers ? [] : producers.slice(-1)
    return { version: 0, state, listsOffset, producers: writer, forks: [] }
  }

  /** Called after the log has accepted the batch with this header. */
  written(next: Stream, { listsOffset }: StreamHeader, baseOffset: number, batchBytes: number): void {
    const before = this.stream?.state.position
    if (before === undefined) this.starts = []
    else if (next.state.position > before) this.starts.push(before, baseOffset)
    if (this.starts.length > 2 * rememberedAppends) this.starts.splice(0, 2)
    const hasLists = listsOffset === undefined
    this.listsOffset = listsOffset ?? next.state.lastOffset
    this.batchesSinceLists = hasLists ? 0 : this.batchesSinceLists + 1
    this.bytesSinceLists = hasLists ? 0 : this.bytesSinceLists + batchBytes
    this.become(next)
  }

  seek(state: StreamState, position: number): Seek {
    if (position >= state.position) return { position: state.position, offset: state.lastOffset + 1 }
    const { starts } = this
    for (let index = starts.length - 2; index >= 0; index -= 2) {
      if (starts[index]! <= position) return { position: starts[index]!, offset: starts[index + 1]! }
    }
    return { position: state.source?.position ?? 0, offset: state.firstOffset }
  }

  private become(stream: Stream): void {
    this.stream = stream.state.life === 'gone' ? undefined : stream
    this.endOffset = stream.state.lastOffset + 1
  }
}

function streamOf(headers: readonly StreamHeader[]): Stream {
  const whole = headers[0]!
  const later = headers.slice(1)
  if (whole.listsOffset !== undefined || later.some(({ listsOffset }) => listsOffset !== whole.state.lastOffset)) {
    throw new StreamBusError('SEGMENT_DAMAGED', "the record with the stream's producers and forks is missing")
  }
  const producers = later.flatMap((header) => header.producers).reduce(withProducer, whole.producers)
  return { state: headers.at(-1)!.state, producers, forks: whole.forks }
}
