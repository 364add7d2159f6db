/**
 * The Durable Streams protocol's rules for an existing stream: which commands are refused, and how the others change
 * the stream. These functions are pure, so a write that finds no space needs no undo.
 * Runs on: shard worker. Touches: nothing.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { streamLimits } from '#core/base/config/stream-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { AppendToStream, CreateStream, StreamVerdict } from './stream-commands.js'
import {
  type CountedFork,
  mediaTypeOf,
  extentOf,
  type ProducerClaim,
  type Stream,
  type StreamProducer,
  type StreamState,
} from './stream-state.js'

export type PartialVerdict = Pick<StreamVerdict, 'kind' | 'producer' | 'seek'>

export function isSameConfiguration(state: StreamState, wanted: CreateStream): boolean {
  return (
    mediaTypeOf(state.contentType) === mediaTypeOf(wanted.contentType) &&
    state.ttlSeconds === wanted.ttlSeconds &&
    state.expiresAtMs === wanted.expiresAtMs &&
    state.isClosed === wanted.closes &&
    state.source?.key === wanted.fork?.key &&
    state.source?.position === wanted.fork?.position
  )
}

/** Returns the reason if nothing is to be appended. */
export function checkAppend(append: AppendToStream, { state, producers }: Stream): PartialVerdict | undefined {
  const { producer: claim, messages, contentType = '', seq } = append
  if (claim !== undefined) {
    const known = producers.find(({ id }) => id === claim.id)
    const refusal = checkProducer(claim, known)
    const isTheClose = known?.hasClosed === true && known.seq === claim.seq
    if (refusal?.kind === 'repeated' && state.isClosed && !isTheClose) return { kind: 'closed' }
    // The protocol demands that a repeated close succeeds, even with other data.
    if (refusal?.kind === 'repeated' && !isTheClose && isReused(append, claim, known!)) return { kind: 'reused' }
    if (refusal !== undefined) return refusal
  }
  if (state.isClosed) return { kind: messages.length > 0 || claim !== undefined ? 'closed' : 'repeated' }
  if (messages.length > 0 && mediaTypeOf(contentType) !== mediaTypeOf(state.contentType)) return { kind: 'wrongType' }
  return seq !== undefined && state.seq !== undefined && seq <= state.seq ? { kind: 'staleSeq' } : undefined
}

function checkProducer({ epoch, seq }: ProducerClaim, known: StreamProducer | undefined): PartialVerdict | undefined {
  if (known === undefined) return seq === 0 ? undefined : { kind: 'gap', producer: { epoch, seq: 0 } }
  if (epoch < known.epoch) return { kind: 'staleEpoch', producer: known }
  if (epoch > known.epoch) return seq === 0 ? undefined : { kind: 'epochNotAtZero', producer: known }
  if (seq <= known.seq) return { kind: 'repeated', producer: known }
  return seq === known.seq + 1 ? undefined : { kind: 'gap', producer: { epoch, seq: known.seq + 1 } }
}

/** A restarted producer reuses its first sequence, and one that doesn't count reuses its last. */
function isReused({ checksum }: AppendToStream, { seq }: ProducerClaim, known: StreamProducer): boolean {
  const stored = seq === known.seq ? known.checksums?.last : seq === 0 ? known.checksums?.first : undefined
  return checksum !== undefined && stored !== undefined && stored !== 0 && stored !== checksum
}

export function afterAppend({ state, producers, forks }: Stream, append: AppendToStream, nowMs: number): Stream {
  const { messages, closes, seq = state.seq, producer: claim, checksum: last } = append
  const next = { ...state, position: state.position + extentOf(state.contentType, messages), isClosed: closes, seq }
  if (claim === undefined) return { state: next, producers, forks }
  const { id, epoch } = claim
  const first = claim.seq === 0 ? last : producers.find((known) => known.id === id)?.checksums?.first
  const checksums = last === undefined ? undefined : { first: first ?? 0, last }
  const producer = { id, epoch, seq: claim.seq, writtenMs: nowMs, hasClosed: closes, checksums }
  return { state: next, producers: withProducer(producers, producer), forks }
}

/**
 * Makes space by dropping the producers that have been silent longest, but never one that may still repeat an append.
 * Loading a stream replays this function, so its limits are part of the format.
 */
export function withProducer(known: readonly StreamProducer[], producer: StreamProducer): StreamProducer[] {
  const producers = known.filter(({ id }) => id !== producer.id).concat(producer)
  if (producers.length === known.length) return producers
  let excessBytes = producers.reduce((sum, { id }) => sum + entryBytesOf(id), -streamLimits.listBytes)
  while (excessBytes > 0) {
    const { id, writtenMs } = producers.shift()!
    if (producer.writtenMs - writtenMs < fixedLimits.activeProducerMs) {
      throw new StreamBusError('TOO_MANY_STREAM_PRODUCERS', `the stream has ${known.length} active producers`)
    }
    excessBytes -= entryBytesOf(id)
  }
  return producers
}

export function afterDelete({ state, forks }: Stream): Stream {
  return { state: { ...state, life: forks.length > 0 ? 'deleted' : 'gone' }, producers: [], forks }
}

export function withFork(stream: Stream, fork: CountedFork, position: number): Stream {
  const { source, position: end } = stream.state
  if (position > end) {
    throw new StreamBusError('INVALID_REQUEST', `the fork begins at position ${position}; its source ends at ${end}`)
  }
  if (source !== undefined && source.depth >= streamLimits.forkDepth) {
    throw new StreamBusError('TOO_MANY_FORKS', `the source is the last in a chain of ${source.depth} forks`)
  }
  const forks = stream.forks.concat(fork)
  if (forks.reduce((sum, { key }) => sum + entryBytesOf(key), 0) <= streamLimits.listBytes) return { ...stream, forks }
  throw new StreamBusError('TOO_MANY_FORKS', `the source has ${stream.forks.length} forks`)
}

export function withoutFork(stream: Stream, index: number): Stream {
  const next = { ...stream, forks: stream.forks.filter((_, other) => other !== index) }
  return stream.state.life === 'deleted' ? afterDelete(next) : next
}

function entryBytesOf(name: string): number {
  return encodeUtf8(name).length + streamLimits.entryBytes
}
