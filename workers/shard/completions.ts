/**
 * Completions that answer one front end's requests. The ticket is the request id.
 * Runs on: shard worker. Touches: the front end's reply port.
 */
import type { Completion } from '#core/storage/replica/completions.js'
import type { Replica } from '#core/storage/replica/replica.js'
import type { ReplyPort } from './reply-port.js'
import type { ShardMetrics } from './shard-metrics.js'

type CommitClock = Pick<ShardMetrics, 'agreedMs'>

/** A duplicate has no commit of its own, and its reply says so with this time. */
const noCommit: CommitClock = { agreedMs: () => -1 }

/**
 * Acknowledges a produce request with any `acks` but 0. It waits for agreement, so an acknowledged record is never
 * lost.
 */
export class ProduceCompletion implements Completion {
  private readonly port: ReplyPort
  /** Set for requests whose stages are timed. It reports when the commit ended. */
  private readonly metrics: CommitClock | undefined
  private readonly appendMs: number

  constructor(port: ReplyPort, metrics?: CommitClock, appendMs = -1) {
    this.port = port
    this.metrics = metrics
    this.appendMs = appendMs
  }

  withAppendTime(appendMs: number): Completion {
    return new ProduceCompletion(this.port, this.metrics, appendMs)
  }

  asDuplicate(): Completion {
    return new ProduceCompletion(this.port, noCommit, this.appendMs)
  }

  agreed(requestId: number, { visibleStart }: Replica, baseOffset: number): void {
    this.port.produce(requestId, 0, baseOffset, visibleStart, this.metrics?.agreedMs() ?? 0, this.appendMs)
  }

  takenBack(requestId: number, { visibleStart }: Replica, code: number): void {
    this.port.produce(requestId, code, -1, visibleStart, 0)
  }

  refused(requestId: number, { visibleStart }: Replica, code: number, detail: number): void {
    this.port.produce(requestId, code, detail, visibleStart, 0)
  }
}

/** Replies with the log start offset after a deletion, or with the end offset of a partition in a replica set. */
export class OffsetCompletion implements Completion {
  private readonly port: ReplyPort

  constructor(port: ReplyPort) {
    this.port = port
  }

  agreed(requestId: number, _replica: Replica, offset: number): void {
    this.port.offsets(requestId, 0, offset, -1)
  }

  takenBack(requestId: number, _replica: Replica, code: number): void {
    this.port.offsets(requestId, code, -1, -1)
  }

  refused(requestId: number, { visibleStart }: Replica, code: number, highWatermark: number): void {
    this.port.offsets(requestId, code, visibleStart, highWatermark)
  }
}

/** Replies with the last stable offset of a partition in a replica set, once this broker's leadership is confirmed. */
export class StableOffsetCompletion extends OffsetCompletion {
  override agreed(requestId: number, replica: Replica): void {
    super.agreed(requestId, replica, replica.lastStableOffset)
  }
}
