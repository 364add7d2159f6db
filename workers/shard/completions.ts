/**
 * Completions that answer the requests of one front end: a ticket is the id of its request.
 * Runs on: shard worker. Touches: the front end's reply port.
 */
import type { Completion } from '#core/storage/replica/completions.js'
import type { Replica } from '#core/storage/replica/replica.js'
import type { ReplyPort } from './reply-port.js'
import type { ShardMetrics } from './shard-metrics.js'

/** An acknowledgement, with any `acks` but 0. It waits for agreement: a producer never loses what it was told. */
export class ProduceCompletion implements Completion {
  private readonly port: ReplyPort
  /** Of requests whose stages are timed: says when the commit ended. */
  private readonly metrics: ShardMetrics | undefined
  private readonly appendMs: number

  constructor(port: ReplyPort, metrics?: ShardMetrics, appendMs = -1) {
    this.port = port
    this.metrics = metrics
    this.appendMs = appendMs
  }

  withAppendTime(appendMs: number): Completion {
    return new ProduceCompletion(this.port, this.metrics, appendMs)
  }

  agreed(requestId: number, { logStartOffset }: Replica, baseOffset: number): void {
    this.port.produce(requestId, 0, baseOffset, logStartOffset, this.metrics?.agreedMs() ?? 0, this.appendMs)
  }

  takenBack(requestId: number, { logStartOffset }: Replica, code: number): void {
    this.port.produce(requestId, code, -1, logStartOffset, 0)
  }

  refused(requestId: number, { logStartOffset }: Replica, code: number, detail: number): void {
    this.port.produce(requestId, code, detail, logStartOffset, 0)
  }
}

/** The log start after a deletion, or the end of a partition in a set. */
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

  refused(requestId: number, { logStartOffset }: Replica, code: number, highWatermark: number): void {
    this.port.offsets(requestId, code, logStartOffset, highWatermark)
  }
}

/** The last stable offset of a partition in a set, once it is certain that this broker leads. */
export class StableOffsetCompletion extends OffsetCompletion {
  override agreed(requestId: number, replica: Replica): void {
    super.agreed(requestId, replica, replica.lastStableOffset)
  }
}
