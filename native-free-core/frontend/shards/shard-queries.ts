/**
 * Queries that a shard answers with a few numbers: a partition's state, and offsets.
 * Runs on: front-end threads. Touches: the rings through proxies.
 */
import { errorTable } from '#core/base/errors/error-table.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { TimestampOffset } from '#core/storage/log/time-in-batch.js'
import {
  DescribeReply,
  errorCodeAt,
  ListOffsetsRequest,
  OffsetsReply,
  RequestType,
} from '#core/threads/mailbox/shard-frames.js'
import { archivePending } from '#core/threads/mailbox/archive-messages.js'
import { latestStable } from '#core/storage/transactions/committed-reads.js'
import type { ListOffsetsResponse } from '#core/wire/protocol/codecs.generated.js'
import type { RingConsumer } from '#core/threads/ring/ring.js'
import type { ClusterAccess } from '../cluster-access.js'
import type { Router } from '../router.js'
import { brokerSender, type Sender } from './sender.js'

export interface PartitionState {
  readonly logStartOffset: number
  readonly highWatermark: number
  /** Where the oldest open transaction begins, or the high watermark. */
  readonly lastStableOffset: number
  readonly sizeBytes: number
  readonly segmentCount: number
  /** Tombstones below it may be gone. */
  readonly removedOffset: number
  /** The tombstones below it have no values left to delete. */
  readonly compactedOffset: number
}

interface ShardQueryContext {
  readonly router: Router
  readonly cluster?: Pick<ClusterAccess, 'image' | 'whenShardsKnow'>
  readonly config: { readonly maxInFlightBytes: number }
}

/** Builds the errors for refusals. */
interface ShardQueryErrors {
  errorOf(code: number, partitionId: number): StreamBusError
  throttled(key: string, limit: number): StreamBusError
}

/** A broker of 0.26 answers without the offsets of compaction. */
function stateIn(view: DataView, at: number): PartitionState {
  const numberAt = (fieldAt: number): number | undefined =>
    at + fieldAt < view.byteLength ? view.getFloat64(at + fieldAt, true) : undefined
  return {
    logStartOffset: numberAt(DescribeReply.logStartOffsetAt)!,
    highWatermark: numberAt(DescribeReply.highWatermarkAt)!,
    lastStableOffset: numberAt(DescribeReply.lastStableOffsetAt)!,
    sizeBytes: numberAt(DescribeReply.sizeBytesAt)!,
    segmentCount: view.getUint32(at + DescribeReply.segmentCountAt, true),
    removedOffset: numberAt(DescribeReply.removedOffsetAt) ?? 0,
    compactedOffset: numberAt(DescribeReply.compactedOffsetAt) ?? 0,
  }
}

function foundIn(view: DataView, at: number): TimestampOffset | undefined {
  if (view.getFloat64(at + OffsetsReply.timestampAt, true) === -archivePending) return undefined
  const { offsetAt, timestampAt, isRoughAt } = OffsetsReply
  const found = { offset: view.getFloat64(at + offsetAt, true), timestamp: view.getFloat64(at + timestampAt, true) }
  const isRough = view.getUint32(at + isRoughAt, true) === 1
  return isRough ? { ...found, isRough } : found
}

/** Every method rejects with the shard's error, or when there is no space for another query. */
export class ShardQueries {
  private readonly context: ShardQueryContext
  private readonly errors: ShardQueryErrors
  private readonly sender: Sender

  constructor(context: ShardQueryContext, errors: ShardQueryErrors, sender = brokerSender) {
    this.context = context
    this.errors = errors
    this.sender = sender
  }

  /** Returns queries that the client pays for, and that follow its batches. Otherwise the broker pays. */
  of(sender: Sender): ShardQueries {
    return new ShardQueries(this.context, this.errors, sender)
  }

  describe(partitionId: number): Promise<PartitionState> {
    return this.ask(RequestType.describe, partitionId, 8, DescribeReply.sizeBytes, () => undefined, stateIn)
  }

  /** For offset-for-time.ts. Undefined: wait for the archive. */
  searchTime(partitionId: number, timestampMs: number, fromOffset: number): Promise<TimestampOffset | undefined> {
    const { timestampAt, sizeBytes, fromOffsetAt, longBytes } = ListOffsetsRequest
    const fill = (view: DataView, at: number): void => {
      view.setFloat64(at + timestampAt, timestampMs, true)
      if (fromOffset > 0) view.setFloat64(at + fromOffsetAt, fromOffset, true)
    }
    const bodyBytes = fromOffset > 0 ? longBytes : sizeBytes
    return this.ask(RequestType.listOffsets, partitionId, bodyBytes, OffsetsReply.sizeBytes, fill, foundIn)
  }

  /** The first record at or after a time, or the start of its compressed batch; see ListOffsets for negative times. */
  offsetAt(partitionId: number, timestampMs: number): Promise<ListOffsetsResponse> {
    const { timestampAt, sizeBytes } = ListOffsetsRequest
    const fill = (view: DataView, at: number): void => view.setFloat64(at + timestampAt, timestampMs, true)
    return this.offsets(RequestType.listOffsets, partitionId, sizeBytes, fill)
  }

  /** Where readers of committed records have to stop. Only the leader answers. */
  async stableEnd(partitionId: number): Promise<number> {
    return (await this.offsetAt(partitionId, latestStable)).offset
  }

  offsets(
    type: number,
    partitionId: number,
    bodyBytes: number,
    fill: (view: DataView, at: number) => void,
  ): Promise<ListOffsetsResponse> {
    return this.ask(type, partitionId, bodyBytes, OffsetsReply.sizeBytes, fill, (view, at) => ({
      offset: view.getFloat64(at + OffsetsReply.offsetAt, true),
      timestampMs: view.getFloat64(at + OffsetsReply.timestampAt, true),
    }))
  }

  ask<T>(
    type: number,
    partitionId: number,
    bodyBytes: number,
    replyBytes: number,
    fill: (view: DataView, at: number) => void,
    read: (view: DataView, at: number) => T,
  ): Promise<T> {
    const { forwarder } = this.context.router
    if (forwarder !== undefined) {
      const frame = new Uint8Array(bodyBytes)
      fill(new DataView(frame.buffer), 0)
      return forwarder.ask(type, partitionId, frame, this.sender).then(({ code, reply }) => {
        if (code !== 0) throw this.errors.errorOf(code, partitionId)
        return read(reply, 0)
      })
    }
    const { router, cluster, config } = this.context
    const { proxy } = router.shardFor(partitionId)
    return new Promise((resolve, reject) => {
      let whenKnown = cluster?.whenShardsKnow
      const send = (): void => {
        const handler = { sender: this.sender, onReply }
        const id = proxy.request(type, partitionId, bodyBytes, replyBytes, handler, false, fill)
        if (id < 0) reject(this.errors.throttled('maxInFlightBytes', config.maxInFlightBytes))
        else proxy.flush()
      }
      const onReply = ({ view, bodyPosition }: RingConsumer): void => {
        const code = view.getInt32(bodyPosition + errorCodeAt, true)
        if (code === 0) return resolve(read(view, bodyPosition))
        // A shard learns of a new partition after main does.
        const mayBeNew = code === errorTable.UNKNOWN_TOPIC_ID.code && cluster?.image().partitionById(partitionId)
        if (!mayBeNew || whenKnown === undefined) return reject(this.errors.errorOf(code, partitionId))
        whenKnown.call(cluster).then(send).catch(reject)
        whenKnown = undefined
      }
      send()
    })
  }
}
