/**
 * This broker's copies of the logs, as the key index reads and writes them.
 * Runs on: keys worker. Touches: its rings, journals' memory (reads).
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { EventLoop } from '#core/frontend/event-loop.js'
import type { FetchResult } from '#core/frontend/reads/fetch.js'
import type { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import { Router } from '#core/frontend/router.js'
import type { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import { brokerSender, type Sender } from '#core/frontend/shards/sender.js'
import { ShardQueries } from '#core/frontend/shards/shard-queries.js'
import { noBytes } from '#core/frontend/keys/key-query.js'
import type { KeysSettings } from '#core/frontend/workers/key-messages.js'
import { errorCodeAt, ProduceIfRequest, ProduceReply, RequestType } from '#core/threads/mailbox/shard-frames.js'
import type { RingConsumer } from '#core/threads/ring/ring.js'

export interface PendingFetch {
  readonly result: Promise<FetchResult>
  /** Resolves `result` immediately, without batches. */
  cancel(): void
}

export interface Appended {
  /** See log/batch-refusal.ts. */
  readonly code: number
  /** The record's offset, or the number that goes with the refusal. */
  readonly offset: number
}

export interface Logs {
  /** The gate of this thread. */
  readonly turns: ThreadGate
  /**
   * Like fetches, this reports the last stable offset as the high watermark, because the index holds only committed
   * records.
   */
  describe(partitionId: number): Promise<{ readonly logStartOffset: number; readonly highWatermark: number }>
  /** Returns the end offset of all acknowledged records. Rejects unless this broker leads the partition. */
  agreedEnd(partitionId: number): Promise<number>
  fetch(partitionId: number, offset: number, maxBytes: number, maxWaitMs: number, sender?: Sender): PendingFetch
  /** See ProduceIfRequest. */
  append(partitionId: number, batch: Uint8Array, sinceOffset: number, holdMs: number): Promise<Appended>
}

const latest = -1

export class ShardLogs implements Logs {
  private readonly router: Router
  private readonly questions: ShardQueries

  constructor(settings: KeysSettings, loop: EventLoop, metrics: FrontEndMetrics) {
    // Main limits the queries, so nothing is throttled here. It also drops answers about deleted topics.
    const config = { maxInFlightBytes: 2 * fixedLimits.keyQueryBytes, maxFetchWaitMs: 0 }
    const startReader = () => settings.reader
    this.router = new Router({ ...settings, loop, config, metrics, startReader, isKnown: () => true })
    this.questions = new ShardQueries(
      { router: this.router, config },
      {
        errorOf: (code) => StreamBusError.fromCode(code, ''),
        throttled: () => new StreamBusError('THROTTLING_QUOTA_EXCEEDED', 'too many key queries wait for a shard'),
      },
    )
    this.router.start()
  }

  get turns(): ThreadGate {
    return this.router.turns
  }

  async describe(partitionId: number): ReturnType<Logs['describe']> {
    const { logStartOffset, lastStableOffset } = await this.questions.describe(partitionId)
    return { logStartOffset, highWatermark: lastStableOffset }
  }

  async agreedEnd(partitionId: number): Promise<number> {
    return (await this.questions.offsetAt(partitionId, latest)).offset
  }

  fetch(partitionId: number, offset: number, maxBytes: number, maxWaitMs: number, sender = brokerSender): PendingFetch {
    const { fetches, blocks } = this.router
    let cancel = (): void => undefined
    const result = new Promise<FetchResult>((resolve) => {
      const finish = (code: number, highWatermark: number, logStartOffset: number, bytes = noBytes): void =>
        resolve({ code, highWatermark, logStartOffset, bytes })
      const fetch = fetches.start(
        { partitionId, offset, maxBytes, minBytes: 1, maxWaitMs, client: undefined, sender },
        {
          canTake: () => true,
          keepBack: () => undefined,
          onBatches: (block, highWatermark, logStartOffset) => {
            finish(0, highWatermark, logStartOffset, block && Buffer.from(block.bytes.subarray(block.start, block.end)))
            if (block !== undefined) blocks.release(block)
          },
          onFetchError: finish,
        },
      )
      cancel = () => {
        fetches.cancel(fetch)
        finish(0, -1, -1)
      }
    })
    return { result, cancel }
  }

  append(partitionId: number, batch: Uint8Array, sinceOffset: number, holdMs: number): Promise<Appended> {
    const { holdMsAt, lengthAt, sinceOffsetAt, batchAt } = ProduceIfRequest
    const fill = (view: DataView, at: number): void => {
      view.setUint32(at + holdMsAt, holdMs, true)
      view.setUint32(at + lengthAt, batch.length, true)
      view.setFloat64(at + sinceOffsetAt, sinceOffset, true)
      new Uint8Array(view.buffer, view.byteOffset).set(batch, at + batchAt)
    }
    return new Promise((resolve) => {
      const onReply = ({ view, bodyPosition: at }: RingConsumer): void => {
        const offset = view.getFloat64(at + ProduceReply.baseOffsetAt, true)
        resolve({ code: view.getInt32(at + errorCodeAt, true), offset })
      }
      const { proxy } = this.router.shardFor(partitionId)
      const bodyBytes = batchAt + batch.length
      proxy.request(RequestType.produceIf, partitionId, bodyBytes, ProduceReply.sizeBytes, { onReply }, true, fill)
      this.router.flushShards()
    })
  }
}
