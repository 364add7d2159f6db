/**
 * Notes when the sampled records of a write were handed over, and what became of them.
 * Runs on: front-end threads, only with `tracingEndpoint`. Touches: the span budget.
 */
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { errorNameOf } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import { errorCodeIn } from '#core/storage/log/batch-refusal.js'
import { isCopied } from '#core/storage/log/copied-batch.js'
import type { TraceHeader } from '#core/storage/log/traced-batch.js'
import { BatchAttribute, BatchLayout, batchHeaderBytes } from '#core/storage/log/record-batch.js'
import type { EventLoop } from '../event-loop.js'
import { SampledRecords } from './sampled-records.js'
import type { SpanBudget } from './span-budget.js'
import type { StoreSpan } from './tracing-messages.js'

export interface StoreTracerOptions {
  readonly loop: Pick<EventLoop, 'nowMs' | 'timeMs'>
  readonly budget: SpanBudget
  image(): MetadataImage
  report(spans: readonly StoreSpan[]): void
}

/** Senders without a principal share one part of the budget. */
type Sender = object & { readonly principal?: { readonly name: string } }

interface Batch {
  readonly partitionId: number
  readonly bytes: Uint8Array
  readonly start: number
  readonly length: number
  readonly sampled?: SampledRecords | undefined
}

/** The spans of one write. A write that turns out to be a repetition ends none of them. */
export interface OpenSpans {
  /** `code` is 0 if the records were stored. */
  end(code: number, baseOffset: number): void
  /** Ends the spans with the error, and throws it again. */
  readonly fail: (error: unknown) => never
}

export class StoreTracer {
  private readonly options: StoreTracerOptions
  private clockOffsetMs = 0

  constructor(options: StoreTracerOptions) {
    this.options = options
  }

  /** Returns an empty list that takes as many records as the sender has spans left. */
  listFor(sender: Sender): SampledRecords {
    return new SampledRecords(this.options.budget.leftFor(sender.principal?.name ?? ''))
  }

  /** Returns undefined if no record gets a span. The batch need not be valid. */
  begin(sender: Sender, { partitionId, bytes, start, length, sampled }: Batch): OpenSpans | undefined {
    const isPlain = (bytes[start + BatchLayout.attributesAt + 1]! & BatchAttribute.codecMask) === 0
    const found = isPlain ? this.listFor(sender).scan(bytes, start + batchHeaderBytes, start + length) : sampled
    if (found === undefined || found.records.length + found.skippedCount === 0) return undefined
    // The traces of migrated records ended long ago.
    if (isCopied(new DataView(bytes.buffer, bytes.byteOffset), start, length)) return undefined
    return this.open(sender, partitionId, found)
  }

  /** Like `begin`, for one record that a shard will build. `headers` is the result of `traceHeadersOf`. */
  beginWith(sender: Sender, partitionId: number, headers: readonly TraceHeader[]): OpenSpans | undefined {
    const [traceParent = '', traceState = ''] = headers.map(({ value }) => decodeUtf8(value))
    const found = this.listFor(sender)
    found.add(0, traceParent, traceState)
    return this.open(sender, partitionId, found)
  }

  private open(sender: Sender, partitionId: number, found: SampledRecords): OpenSpans | undefined {
    const { options } = this
    const count = options.budget.take(sender.principal?.name ?? '', found.records.length, found.skippedCount)
    const place = count === 0 ? undefined : options.image().partitionById(partitionId)
    if (place === undefined) return undefined
    const offsetMs = this.clockOffset()
    const startMs = offsetMs + options.loop.nowMs()
    const end = (code: number, baseOffset: number): void => {
      const endMs = offsetMs + options.loop.nowMs()
      const error = code === 0 ? undefined : errorNameOf(errorCodeIn(code))
      const spans = found.records.slice(0, count).map(({ index, traceParent, traceState }): StoreSpan => {
        const offset = code === 0 ? baseOffset + index : undefined
        return {
          traceParent,
          traceState,
          topic: place.topic.name,
          partition: place.partition.partition,
          offset,
          error,
          startMs,
          endMs,
        }
      })
      options.report(spans)
    }
    const fail = (error: unknown): never => {
      end(StreamBusError.from(error).code, -1)
      throw error
    }
    return { end, fail }
  }

  /**
   * The wall clock counts whole milliseconds, so a span could seem to start before its parent. Its largest lead over
   * the steady clock is the most exact one, unless it has been set back.
   */
  private clockOffset(): number {
    const { loop } = this.options
    const offsetMs = loop.timeMs() - loop.nowMs()
    if (offsetMs > this.clockOffsetMs || offsetMs < this.clockOffsetMs - 1) this.clockOffsetMs = offsetMs
    return this.clockOffsetMs
  }
}
