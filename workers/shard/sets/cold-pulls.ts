/**
 * Holds a request for records that are in segments, until the budget allows it and the read thread has read them.
 * The request then takes its usual way, on which PullResponder finds the body. While that travels, the next is read.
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

type Bounds = PullRequest['bounds']

interface Pull {
  readonly message: PeerMessage
  readonly bounds: Bounds
}

interface Read {
  readonly bounds: Bounds
  readonly ranges: readonly PullRange[]
  readonly expiresMs: number
  result: PullRead | undefined
}

const maxRanges = 256
const never = Number.POSITIVE_INFINITY
/** What was read ahead is dropped if its request takes longer than this. */
const maxAheadMs = 1000

export class ColdPulls {
  private readonly context: Pick<SetContext, 'shard' | 'pullAnswers' | 'image'>
  private readonly port: BackgroundPort
  private readonly deliver: (message: PeerMessage) => void
  /** Oldest first. A repeated request replaces the one that waits. */
  private readonly waiting = new Map<string, Pull>()
  private read: Read | undefined
  /** The request that is expected next. Requests of several copies overlap anyway, so only a single one gets this. */
  private expected: Bounds | undefined
  private lastKey = ''
  private memory: SharedArrayBuffer | undefined
  private resumeMs = 0
  private paidBytes = 0

  constructor(context: ColdPulls['context'], port: BackgroundPort, deliver: (message: PeerMessage) => void) {
    this.context = context
    this.port = port
    this.deliver = deliver
  }

  get isReading(): boolean {
    return this.read !== undefined && this.read.result === undefined
  }

  get dueMs(): number {
    return this.waiting.size === 0 || this.isReading ? never : this.resumeMs
  }

  receive(message: PeerMessage, { bounds }: PullRequest): void {
    const move = this.context.image.partitionById(bounds[0]?.partitionId ?? -1)?.partition.move
    // Producers are waiting for a move that is closing.
    if (move?.phase === 'closing' || this.rangesOf(bounds, 1).length === 0) this.deliver(message)
    else this.waiting.set(`${message.from}/${bounds[0]!.partitionId}`, { message, bounds })
  }

  /** Call it after the sets have had their turn, because it takes back the last body's memory. */
  step(nowMs: number): void {
    const { pullAnswers } = this.context
    const unpaidBytes = pullAnswers.answeredBytes - this.paidBytes
    if (unpaidBytes > 0) this.resumeMs = nowMs + this.port.budget.spend('catch-up', unpaidBytes)
    this.paidBytes += unpaidBytes
    if (this.read !== undefined || (this.waiting.size === 0 && this.expected === undefined)) return
    const [pull] = this.waiting.values()
    const bounds = pull?.bounds ?? this.expected!
    const ranges = this.rangesOf(bounds, maxRanges)
    this.expected = undefined
    this.read = { bounds, ranges, expiresMs: pull === undefined ? nowMs + maxAheadMs : never, result: undefined }
    pullAnswers.prepare(undefined)
    this.port.readPull({ ranges, memory: (this.memory ??= new SharedArrayBuffer(pullAnswers.maxBytes)) })
  }

  finish(result: PullRead): void {
    this.read!.result = result
  }

  deliverRead(nowMs: number): void {
    const { read, waiting } = this
    if (read?.result === undefined || nowMs < this.dueMs) return
    const [key, { message, bounds }] = waiting.entries().next().value!
    this.read = undefined
    if (nowMs > read.expiresMs || !haveSameEnds(read.bounds, bounds)) return
    waiting.delete(key)
    const { shard, pullAnswers } = this.context
    const { ranges } = read
    const { sizeBytes, reference, ends } = read.result
    const isUnchanged = ranges.every(({ partitionId, rewrites }) => shard.rewrites.of(partitionId) === rewrites)
    // The shard fills a short body up with what is in its memory. Only such an answer can end a catch-up.
    if (isUnchanged && sizeBytes >= pullAnswers.maxBytes / 4) {
      pullAnswers.prepare({ bounds, ranges, reference, body: new Uint8Array(this.memory!, 0, sizeBytes) })
      const next = bounds.map((one) => ({ ...one, highWatermark: ends.get(one.partitionId) ?? one.highWatermark }))
      if (key === this.lastKey) this.expected = next
    }
    this.lastKey = key
    this.deliver(message)
  }

  private rangesOf(bounds: Bounds, maxCount: number): PullRange[] {
    const { partitions, rewrites } = this.context.shard
    const ranges: PullRange[] = []
    for (const { partitionId, highWatermark: offset } of bounds) {
      const partition = partitions.get(partitionId)
      if (partition === undefined) continue
      const { log, logStartOffset, highWatermark } = partition
      const isInSegment = offset >= logStartOffset && offset < Math.min(highWatermark, log.endOffset) && !log.lacksStart
      const segment = isInSegment ? log.segmentFor(offset) : undefined
      if (segment === undefined) continue
      const { path, sizeBytes: endPosition, endOffset } = segment
      const file = { path, endPosition, endOffset, rewrites: rewrites.of(partitionId) }
      if (ranges.push({ partitionId, offset, highWatermark, ...file }) === maxCount) break
    }
    return ranges
  }
}

function haveSameEnds(one: Bounds, other: Bounds): boolean {
  const isSame = ({ partitionId, highWatermark }: Bounds[number], at: number): boolean =>
    other[at]!.partitionId === partitionId && other[at]!.highWatermark === highWatermark
  return one.length === other.length && one.every(isSame)
}
