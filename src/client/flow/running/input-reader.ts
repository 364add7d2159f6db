/**
 * Feeds one input of a task from its partition, and knows how far that is processed and committed.
 * Runs on: main thread of clients. Touches: the consumer's feed.
 */
import type { BatchReader } from '../../batch-reader.js'
import type { ConsumedRecord } from '../../consumed-record.js'
import type { ConsumerFeed, FeedPart, Taken } from '../../consumer-feed.js'
import type { Input } from '../input.js'

/** What a reader needs of its run. */
export interface ReaderHost {
  readonly feed: ConsumerFeed
  /** The batch that each partition is at. */
  readonly batches: Map<FeedPart, Taken>
  /** Moves the batches that have arrived into `batches`. */
  takeBatches(): void
  /** Runs `act` until it succeeds, and then wakes the run. */
  inBackground(act: () => Promise<void>): void
}

export class InputReader {
  readonly input: Input
  readonly part: FeedPart
  /** Where reading continues after an abort. */
  committedOffset: number
  /** Since when the partition is known to be read to its end, without a new record. */
  quietSinceMs: number | undefined
  private readonly host: ReaderHost
  private readonly needsPreparing: boolean
  private taken: Taken | undefined
  private reader: BatchReader | undefined
  /** A record whose codec is fetching a schema. */
  private preparing: ConsumedRecord | undefined

  constructor(host: ReaderHost, input: Input, part: FeedPart) {
    this.host = host
    this.input = input
    this.part = part
    this.committedOffset = part.position
    this.needsPreparing = (input.source.key.prepare ?? input.source.value.prepare) !== undefined
  }

  /** Whether the partition may have records that aren't loaded yet. */
  get isLagging(): boolean {
    const { isTaken, queue, subscription } = this.part
    return isTaken || queue.length > 0 || !subscription.isActive || subscription.nextOffset < subscription.highWatermark
  }

  /** Gives the input its next record. Returns false if there is none now. */
  load(): boolean {
    if (this.input.record !== undefined) return true
    while (this.preparing === undefined && (this.reader !== undefined || this.openBatch())) {
      const { batch } = this.taken!
      if (this.reader!.next()) return this.decode(batch.record(this.reader!))
      this.host.feed.advance(this.taken!, batch.nextOffset)
      this.releaseBatch()
      this.host.takeBatches()
    }
    return false
  }

  /** Call this when the task has processed the loaded record. */
  advance(): void {
    this.host.feed.advance(this.taken!, this.reader!.offset + 1)
  }

  /** Returns to the committed offset. */
  rewind(): void {
    this.host.feed.readAgain(this.part, this.committedOffset)
    this.releaseBatch()
  }

  private openBatch(): boolean {
    const taken = this.host.batches.get(this.part)
    // The run releases a batch from before a rewind.
    if (taken?.subscription !== this.part.subscription) return false
    this.taken = taken
    this.reader = taken.batch.reader()
    this.quietSinceMs = undefined
    return true
  }

  private releaseBatch(): void {
    const taken = this.host.batches.get(this.part)
    this.host.batches.delete(this.part)
    this.taken = this.reader = this.preparing = undefined
    if (taken !== undefined) this.host.feed.finish(taken)
  }

  private decode(record: ConsumedRecord): boolean {
    const fetching = this.needsPreparing ? this.prepare(record) : undefined
    if (fetching === undefined) this.input.load(record)
    else this.loadLater(record, fetching)
    return fetching === undefined
  }

  private prepare(record: ConsumedRecord): Promise<void> | undefined {
    const { key, value } = this.input.source
    return key.prepare?.(record.key) ?? value.prepare?.(record.value)
  }

  private loadLater(record: ConsumedRecord, fetching: Promise<void>): void {
    const { key, value } = this.input.source
    // The calls below meet the same error.
    fetching.catch(() => {})
    this.preparing = record
    this.host.inBackground(async () => {
      await key.prepare?.(record.key)
      await value.prepare?.(record.value)
      if (this.preparing !== record) return
      this.preparing = undefined
      this.input.load(record)
    })
  }
}
