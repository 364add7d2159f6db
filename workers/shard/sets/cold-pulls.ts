/**
 * Holds a request for records that are in segments, until the budget allows it and the read thread has read them.
 * The request then takes its usual way, on which PullResponder finds the body.
 * Runs on: shard worker. Touches: the port to main, the background budget.
 */
import type { PeerMessage, PullRequest } from '#core/cluster/replica-set/peer-message.js'
import type { BackgroundBudget } from '#core/threads/mailbox/background-budget.js'
import type { PullRange, PullRead, ReadPull } from '#core/threads/mailbox/pull-messages.js'
import type { SetContext } from './set-context.js'

/** What a shard needs to share background work with other threads. */
export interface BackgroundPort {
  readonly budget: BackgroundBudget
  readPull(request: Pick<ReadPull, 'ranges' | 'memory'>): void
}

interface Pull {
  readonly message: PeerMessage
  readonly request: PullRequest
}

const maxRanges = 256

export class ColdPulls {
  private readonly context: Pick<SetContext, 'shard' | 'pullAnswers' | 'image'>
  private readonly port: BackgroundPort
  private readonly deliver: (message: PeerMessage) => void
  /** Oldest first. A repeated request replaces the one that waits. */
  private readonly waiting = new Map<string, Pull>()
  private reading: (Pull & { readonly ranges: readonly PullRange[] }) | undefined
  private read: PullRead | undefined
  private memory: SharedArrayBuffer | undefined
  private resumeMs = 0
  private paidBytes = 0

  constructor(context: ColdPulls['context'], port: BackgroundPort, deliver: (message: PeerMessage) => void) {
    this.context = context
    this.port = port
    this.deliver = deliver
  }

  get isReading(): boolean {
    return this.reading !== undefined
  }

  get dueMs(): number {
    if (this.read !== undefined) return 0
    return this.waiting.size === 0 || this.isReading ? Number.POSITIVE_INFINITY : this.resumeMs
  }

  receive(message: PeerMessage, request: PullRequest): void {
    const move = this.context.image.partitionById(request.bounds[0]?.partitionId ?? -1)?.partition.move
    // Producers are waiting for a move that is closing.
    if (move?.phase === 'closing' || this.rangesOf(request, 1).length === 0) this.deliver(message)
    else this.waiting.set(`${message.from}/${request.bounds[0]!.partitionId}`, { message, request })
  }

  /** Call it after the sets have had their turn, because it takes back the last body's memory. */
  step(nowMs: number): void {
    const { pullAnswers } = this.context
    const unpaidBytes = pullAnswers.answeredBytes - this.paidBytes
    if (unpaidBytes > 0) this.resumeMs = nowMs + this.port.budget.spend('catch-up', unpaidBytes)
    this.paidBytes += unpaidBytes
    if (nowMs < this.dueMs || this.isReading) return
    const [key, pull] = this.waiting.entries().next().value!
    this.waiting.delete(key)
    pullAnswers.prepare(undefined)
    this.reading = { ...pull, ranges: this.rangesOf(pull.request, maxRanges) }
    this.memory ??= new SharedArrayBuffer(pullAnswers.maxBytes)
    this.port.readPull({ ranges: this.reading.ranges, memory: this.memory })
  }

  finish(read: PullRead): void {
    this.read = read
  }

  deliverRead(): void {
    if (this.read === undefined) return
    const { sizeBytes, reference } = this.read
    const { shard, pullAnswers } = this.context
    const { message, request, ranges } = this.reading!
    this.reading = this.read = undefined
    const isUnchanged = ranges.every(({ partitionId, rewrites }) => shard.rewrites.of(partitionId) === rewrites)
    // The shard fills a short body up with what is in its memory. Only such an answer can end a catch-up.
    const isUsed = isUnchanged && sizeBytes >= pullAnswers.maxBytes / 4
    if (isUsed)
      pullAnswers.prepare({
        bounds: request.bounds,
        ranges,
        reference,
        body: new Uint8Array(this.memory!, 0, sizeBytes),
      })
    this.deliver(message)
  }

  private rangesOf({ bounds }: PullRequest, maxCount: number): PullRange[] {
    const { partitions, rewrites } = this.context.shard
    const ranges: PullRange[] = []
    for (const { partitionId, highWatermark: offset } of bounds) {
      const partition = partitions.get(partitionId)
      if (partition === undefined) continue
      const { log, logStartOffset, highWatermark } = partition
      const isInSegment = offset >= logStartOffset && offset < Math.min(highWatermark, log.endOffset) && !log.lacksStart
      const segment = isInSegment ? log.segmentFor(offset) : undefined
      if (segment === undefined) continue
      const file = { path: segment.path, endPosition: segment.sizeBytes, rewrites: rewrites.of(partitionId) }
      if (ranges.push({ partitionId, offset, highWatermark, ...file }) === maxCount) break
    }
    return ranges
  }
}
