/**
 * One pass over all streams of a partition, for those that are no longer accessed. It expires the ones that are due,
 * drops forks that don't exist, counts each principal's streams, and finds how much of the log's start is dead.
 * Runs on: main of the partition's leader. Touches: the key index, the log (reads), the machines.
 *
 * Only the machine decides that a stream ends, so a sweep may see old states, and may stop anywhere.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type KeyRecord, keyRecordsIn } from '../keys/key-index.js'
import { noBytes } from '../keys/key-query.js'
import { forEachBatch } from '#core/storage/log/record-batch.js'
import type { ForkSteps } from './fork-steps.js'
import type { StreamIndex } from './look-up-stream.js'
import { pack } from '#core/coordinators/streams/packing.js'
import type { MachineCommand, StreamReply, SweepOrder } from '#core/coordinators/streams/stream-commands.js'
import type { StreamLoader } from './stream-loader.js'
import { requestLayout } from '#core/coordinators/streams/stream-messages.js'
import {
  keptFromOffset,
  readStreamBatch,
  readStreamHeader,
  streamHeaderIn,
} from '#core/coordinators/streams/stream-record.js'
import { expiryMs, type StreamState } from '#core/coordinators/streams/stream-state.js'

export interface SweepContext {
  readonly partitionId: number
  readonly loader: StreamLoader
  readonly steps: ForkSteps
  readonly index: StreamIndex
  /** Returns some whole batches, starting at the offset. */
  fetch(offset: number): Promise<Uint8Array>
  timeMs(): number
  /** Leaves time for clients. Rejects when the sweep should end. */
  rest(): Promise<void>
}

const pageStreams = 256
/** A deleted stream is normally removed with its last fork. Only a crash in between makes another review necessary. */
const forkReviewMs = 3_600_000

export class StreamExpirySweep {
  private readonly context: SweepContext
  private readonly counts = new Map<number, number>()
  private dueMs = Number.POSITIVE_INFINITY

  constructor(context: SweepContext) {
    this.context = context
  }

  /** Does nothing if the machine knows that nothing is due. */
  async run(): Promise<void> {
    const { outcome: order } = await this.ask({ kind: 'beginSweep' })
    if (order.kind !== 'sweep') return
    await this.visitAll(order)
    await this.ask({
      kind: 'endSweep',
      ticket: order.ticket,
      deadBelow: await this.findFirstKept(order),
      counts: Array.from(this.counts, ([owner, streams]) => ({ owner, streams })),
      dueMs: Number.isSafeInteger(this.dueMs) ? this.dueMs : undefined,
    })
  }

  private ask(command: MachineCommand): Promise<StreamReply> {
    return this.context.loader.ask(this.context.partitionId, '', pack(requestLayout, { key: '', command }).slice())
  }

  private async visitAll({ endOffset }: SweepOrder): Promise<void> {
    const { index, partitionId, rest } = this.context
    const options = { coverOffset: endOffset, limit: pageStreams, omitsValues: true, cursor: noBytes }
    do {
      const { batches, cursor } = await index.list(partitionId, noBytes, options)
      await Promise.all(keyRecordsIn(batches).map((record) => this.visit(record, endOffset)))
      options.cursor = cursor
      await rest()
    } while (options.cursor.length > 0)
  }

  private async visit({ key, headers }: KeyRecord, endOffset: number): Promise<void> {
    const { state } = readStreamHeader(streamHeaderIn(headers))
    if (state.firstOffset < endOffset) this.counts.set(state.owner, (this.counts.get(state.owner) ?? 0) + 1)
    const dueMs = await this.attendTo(key, state)
    this.dueMs = Math.min(this.dueMs, dueMs)
  }

  /** Returns when the stream needs the next sweep. */
  private async attendTo(key: Uint8Array, state: StreamState): Promise<number> {
    const { steps, timeMs } = this.context
    try {
      if (state.life === 'deleted') {
        await steps.dropDeadForks(decodeUtf8(key))
        return timeMs() + forkReviewMs
      }
      if (expiryMs(state) <= timeMs()) await steps.run(decodeUtf8(key), { kind: 'head', touches: false }, 0)
      return expiryMs(state)
    } catch (error) {
      // A fork in a partition without a leader must not hold up the other streams.
      if (StreamBusError.is(error)) return 0
      throw error
    }
  }

  /**
   * Returns where the oldest existing stream begins. Files are deleted based on this, so it is read from the log
   * itself, and a stream counts as dead only if a later record of its key says so. A gap in the index therefore can't
   * lose data. Every batch is checked, because damage in this copy would otherwise delete the stream from all copies.
   */
  private async findFirstKept({ deadBelow, endOffset }: SweepOrder): Promise<number> {
    let offset = deadBelow
    while (offset < endOffset) {
      const bytes = await this.context.fetch(offset)
      if (bytes.length === 0) throw new StreamBusError('NOT_LEADER_OR_FOLLOWER', 'this copy of the log is behind')
      const fromOffset = offset
      const begun = new Map<string, number>()
      forEachBatch(bytes, 0, bytes.length, (batch) => {
        if (!batch.crcMatches() || batch.lastOffset < offset) throw damagedAt(offset)
        offset = batch.lastOffset + 1
        if (batch.recordCount === 0) return
        const { key, state } = readStreamBatch(batch)
        // No CRC covers the base offset.
        if (state.lastOffset !== batch.lastOffset) throw damagedAt(state.lastOffset)
        if (state.life === 'gone') begun.delete(key)
        else if (state.firstOffset === batch.baseOffset) begun.set(key, state.firstOffset)
      })
      if (offset === fromOffset) throw damagedAt(offset)
      const kept = await Promise.all(Array.from(begun, ([key, first]) => this.unlessDead(key, first, endOffset)))
      if (kept.some(Number.isFinite)) return Math.min(...kept)
      await this.context.rest()
    }
    return offset
  }

  private async unlessDead(key: string, firstOffset: number, coverOffset: number): Promise<number> {
    const { index, partitionId } = this.context
    const { record } = await index.latest(partitionId, encodeUtf8(key), { coverOffset, omitsValues: true })
    return record !== undefined && keptFromOffset(record.headers) > firstOffset ? Number.POSITIVE_INFINITY : firstOffset
  }
}

function damagedAt(offset: number): StreamBusError {
  return new StreamBusError('SEGMENT_DAMAGED', `the batch at offset ${offset} is damaged`)
}
