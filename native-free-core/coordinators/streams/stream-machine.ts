/**
 * The streams of one partition while this broker leads it. Each step reads one key's state, hands at most two batches
 * to the log, and returns a reply. The machine does no I/O and has no clock.
 * Runs on: shard worker. Touches: its log, the shard's cache.
 *
 * Invariant: a key that isn't in memory has no record at or above `coldBelow`. So a look-up that has read that far is
 * current, however long it took.
 */
import { encodeUtf8 } from '#core/base/bytes/utf8.js'
import { streamLimits } from '#core/base/config/stream-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { RecordBatchBuilder } from '#core/storage/log/record-batch-builder.js'
import { HotStream } from './hot-stream.js'
import type { StreamCache, StreamHolder } from './stream-cache.js'
import { StreamCounts } from './stream-counts.js'
import type * as commands from './stream-commands.js'
import { writeStreamBatch } from './stream-record.js'
import * as rules from './stream-rules.js'
import { expiryMs, extentOf, type ForkSource, renewalDueMs, type Stream, type StreamState } from './stream-state.js'

/** Why a batch is written. Only `data` is refused while the disk is nearly full. */
export type WriteCause = 'data' | 'upkeep' | 'expiry'

export interface StreamLog {
  readonly partitionId: number
  readonly logStartOffset: number
  /** Everything below is agreed. */
  readonly highWatermark: number
  readonly logEndOffset: number
  readonly config: { readonly maxMessageBytes: number; readonly maxStreamsPerPrincipal: number }
  /** Takes the batch at the log end, or throws. The step then throws the same, and may be repeated. */
  append(batch: Uint8Array, cause: WriteCause): void
}

/** What the machines of one shard share. */
export interface MachineContext {
  readonly cache: StreamCache
  readonly nowMs: number
  /** The time against which expiry is checked. Minus infinity while the clock can't be trusted. */
  readonly trustedMs: number
  /** False while the broker holds expiry. A stream that is due then looks expired, but its data stays. */
  readonly mayExpire: boolean
  /** Returns an id that no other machine on any broker gets. */
  newId(): number
}

type Outcome = commands.MachineOutcome

const missing = { kind: 'missing' } as const
const ok = { kind: 'ok' } as const
/** An upper bound on a record's size besides its key and value. */
const recordBytes = 16
/** Partition ids aren't reused, so a topic that is created again has other generations. */
const generationsPerPartition = 1e12
const generationRanges = 8000
const builder = new RecordBatchBuilder(1024)

export class StreamMachine implements StreamHolder {
  readonly streamCounts: StreamCounts
  private readonly log: StreamLog
  private readonly context: MachineContext
  private readonly keys = new Map<string, HotStream>()
  /** The ids of forks that may be created. They are never stored, so a change of leader fences them all. */
  private readonly reserved = new Set<number>()
  private coldBelow: number
  private released: ForkSource | undefined

  constructor(log: StreamLog, context: MachineContext) {
    this.log = log
    this.context = context
    this.coldBelow = log.logEndOffset
    this.streamCounts = new StreamCounts(log.logEndOffset)
  }

  step({ key, command }: commands.StreamRequest): commands.StreamReply {
    this.released = undefined
    return { outcome: this.outcomeOf(key, command), released: this.released }
  }

  /** Whether the reply must wait until all that the log has taken is agreed, and this broker is known to lead. */
  mustWait({ outcome }: commands.StreamReply): boolean {
    return outcome.kind !== 'cold' && outcome.kind !== 'ok'
  }

  /** Evicts a stream only if its records are agreed, because the key index has only agreed records. */
  evict(hot: HotStream): boolean {
    if (hot.endOffset > this.log.highWatermark) return false
    this.keys.delete(hot.key)
    this.coldBelow = Math.max(this.coldBelow, hot.endOffset)
    return true
  }

  close(): void {
    for (const hot of this.keys.values()) this.context.cache.delete(hot)
  }

  private outcomeOf(key: string, command: commands.MachineCommand): Outcome {
    if (command.kind === 'beginSweep') return this.beginSweep()
    if (command.kind === 'endSweep') this.streamCounts.end(command)
    else if (command.kind !== 'load') return this.serve(key, command)
    else if (!this.keys.has(key) && command.endOffset >= this.coldBelow) this.keep(new HotStream(key, command.headers))
    return ok
  }

  private beginSweep(): Outcome {
    const { streamCounts, context, log } = this
    if (streamCounts.dueMs > context.nowMs) return ok
    const ticket = context.newId()
    streamCounts.begin(ticket)
    const deadBelow = Math.max(streamCounts.deadBelow, log.logStartOffset)
    return { kind: 'sweep', ticket, endOffset: log.logEndOffset, deadBelow }
  }

  private keep(hot: HotStream): void {
    this.keys.set(hot.key, hot)
    this.context.cache.keep(hot, this)
  }

  private serve(key: string, command: commands.KeyCommand): Outcome {
    const { log, coldBelow } = this
    const hot = this.keys.get(key) ?? (coldBelow === 0 ? new HotStream(key, []) : undefined)
    if (hot === undefined) return { kind: 'cold', endOffset: Math.max(coldBelow, log.highWatermark) }
    try {
      this.expire(hot)
      if (command.kind === 'fenceFork') this.reserved.delete(command.forkId)
      const stream = hot.stream && this.seenBy(command, hot.stream)
      if (stream !== undefined) return this.apply(hot, stream, command)
      return command.kind === 'create' ? this.create(hot, command) : missing
    } finally {
      this.keep(hot)
    }
  }

  /** Outside a hold, expiry is written before anyone sees it, so a leader with another clock can't undo it. */
  private expire(hot: HotStream): void {
    const { stream, usedMs } = hot
    if (stream === undefined || !this.isDue(stream.state, usedMs) || !this.context.mayExpire) return
    this.write(hot, rules.afterDelete(stream), 'expiry')
  }

  /** Without `usedMs`, the answer rests on the stored state alone, so it survives an eviction or a change of leader. */
  private isDue(state: StreamState, usedMs?: number): boolean {
    const dueMs = expiryMs(state, usedMs)
    return state.life === 'live' && dueMs <= this.context.nowMs && dueMs <= this.context.trustedMs
  }

  /** During a hold, clients see a due stream as expired. Fork upkeep sees the stored state, and so keeps the stream. */
  private seenBy({ kind }: commands.KeyCommand, stream: Stream): Stream | undefined {
    if (!this.isDue(stream.state) || kind === 'fenceFork' || kind === 'uncountFork' || kind === 'oldestFork') {
      return stream
    }
    return stream.forks.length > 0 ? rules.afterDelete(stream) : undefined
  }

  private apply(hot: HotStream, stream: Stream, command: commands.KeyCommand): Outcome {
    const { state, forks } = stream
    const isLive = state.life === 'live'
    switch (command.kind) {
      case 'create':
        return this.verdictOf(state, {
          kind: isLive && rules.isSameConfiguration(state, command) ? 'found' : 'conflict',
        })
      case 'append':
        if ((command.firstOffset ?? state.firstOffset) !== state.firstOffset) return missing
        return isLive ? this.append(hot, stream, command) : this.verdictOf(state, { kind: 'deleted' })
      case 'head': {
        const now = isLive && command.touches ? this.touch(hot, stream) : state
        const seek = command.position === undefined ? undefined : hot.seek(now, command.position)
        return this.verdictOf(now, { kind: isLive ? 'found' : 'deleted', seek })
      }
      case 'delete':
        return isLive
          ? this.change(hot, rules.afterDelete(stream), 'upkeep')
          : this.verdictOf(state, { kind: 'deleted' })
      case 'countFork':
        if (command.firstOffset !== state.firstOffset) return missing
        if (!isLive) return this.verdictOf(state, { kind: 'deleted' })
        if (forks.some(({ forkId }) => forkId === command.fork.forkId)) return this.verdictOf(state, { kind: 'done' })
        return this.change(hot, rules.withFork(stream, command.fork, command.position), 'data')
      case 'uncountFork': {
        const index = forks.findIndex(({ forkId }) => forkId === command.forkId)
        return index < 0 ? missing : this.change(hot, rules.withoutFork(stream, index), 'upkeep')
      }
      case 'oldestFork':
        return isLive ? missing : { kind: 'fork', fork: forks[0]! }
      case 'fenceFork':
        return state.source?.forkId === command.forkId ? this.verdictOf(state, { kind: 'found' }) : missing
    }
  }

  private create(hot: HotStream, command: commands.OwnedCreate): Outcome {
    const { contentType, messages, fork, grant, owner } = command
    const { partitionId, config } = this.log
    if (hot.stream !== undefined) {
      const what = 'an earlier stream of this name looks expired, but the broker keeps it while it doubts its clock'
      const remedy = 'Use another name, or try again later. `streambus doctor` says for how long expiry waits.'
      throw new StreamBusError('COORDINATOR_NOT_AVAILABLE', what, { remedy })
    }
    if (this.streamCounts.countOf(owner) >= config.maxStreamsPerPrincipal) {
      const what = `this token has reached max.streams.per.principal (${config.maxStreamsPerPrincipal}) in a partition`
      throw new StreamBusError('TOO_MANY_STREAMS', what)
    }
    if (fork !== undefined && (grant === undefined || !this.reserved.has(grant.forkId))) return this.reserve()
    const { logEndOffset } = this.log
    const first: StreamState = {
      life: 'live',
      generation: grant?.generation ?? (partitionId % generationRanges) * generationsPerPartition + logEndOffset + 1,
      position: (fork?.position ?? 0) + extentOf(contentType, messages),
      isClosed: command.closes,
      contentType,
      firstOffset: logEndOffset,
      lastOffset: logEndOffset,
      writtenMs: this.context.nowMs,
      ttlSeconds: command.ttlSeconds,
      expiresAtMs: command.expiresAtMs,
      seq: undefined,
      source: fork && grant && { ...fork, forkId: grant.forkId, depth: grant.depth },
      owner,
    }
    const state = this.write(hot, { state: first, producers: [], forks: [] }, 'data', command)
    if (grant !== undefined) this.reserved.delete(grant.forkId)
    hot.usedMs = state.writtenMs
    return this.verdictOf(state, { kind: 'created' })
  }

  private reserve(): Outcome {
    const { reserved } = this
    if (reserved.size >= streamLimits.reservations) reserved.delete(reserved.values().next().value!)
    const forkId = this.context.newId()
    reserved.add(forkId)
    return { kind: 'reserved', forkId }
  }

  private append(hot: HotStream, stream: Stream, command: commands.AppendToStream): Outcome {
    const refusal = rules.checkAppend(command, stream)
    if (refusal !== undefined) return this.verdictOf(this.touch(hot, stream), refusal)
    const state = this.write(hot, rules.afterAppend(stream, command, this.context.nowMs), 'data', command)
    hot.usedMs = state.writtenMs
    return this.verdictOf(state, { kind: 'appended', producer: command.producer })
  }

  private touch(hot: HotStream, stream: Stream): StreamState {
    const { nowMs } = this.context
    const state = nowMs > renewalDueMs(stream.state) ? this.write(hot, stream, 'upkeep') : stream.state
    hot.usedMs = nowMs
    return state
  }

  private change(hot: HotStream, next: Stream, cause: WriteCause): Outcome {
    return this.verdictOf(this.write(hot, next, cause), { kind: 'done' })
  }

  private verdictOf(state: StreamState, { kind, producer, seek }: rules.PartialVerdict): Outcome {
    return { kind, state, endOffset: this.log.logEndOffset, producer, seek }
  }

  /** Data and state are one batch, and memory changes only after the log has taken it. */
  private write(hot: HotStream, changed: Stream, cause: WriteCause, content?: commands.Content): StreamState {
    const { messages = [], traceHeaders } = content ?? {}
    const { logEndOffset: baseOffset, config } = this.log
    const key = encodeUtf8(hot.key)
    checkMessages(key, messages, config.maxMessageBytes)
    const lastOffset = baseOffset + Math.max(0, messages.length - 1)
    // A stream that is due may lose a fork during a hold, which must not renew it.
    const writtenMs = this.isDue(changed.state) ? changed.state.writtenMs : this.context.nowMs
    const state = { ...changed.state, lastOffset, writtenMs }
    const next = { state, producers: changed.producers, forks: changed.forks }
    const header = hot.headerFor(next)
    let batch = writeStreamBatch(builder, key, messages, header, traceHeaders)
    // Tracing must not make a write fail.
    if (traceHeaders && batch.length > config.maxMessageBytes) batch = writeStreamBatch(builder, key, messages, header)
    this.log.append(batch, cause)
    hot.written(next, header, baseOffset, batch.length)
    this.streamCounts.written(state, baseOffset)
    if (state.life === 'gone') this.released = state.source
    return state
  }
}

/** Each further record repeats the key, so a small request could otherwise become a huge batch. */
function checkMessages(key: Uint8Array, messages: readonly Uint8Array[], maxBytes: number): void {
  let sizeBytes = (messages.length - 1) * (key.length + recordBytes)
  for (const { length } of messages) {
    if (length === 0) throw new StreamBusError('INVALID_REQUEST', 'a message of a stream is empty')
    sizeBytes += length
  }
  if (sizeBytes <= maxBytes) return
  const what = `the append takes ${sizeBytes} bytes as records; the topic's max.message.bytes is ${maxBytes}`
  throw new StreamBusError('MESSAGE_TOO_LARGE', what)
}
