/**
 * Collects the agreed batches and log starts that another copy lacks, as many as fit into one body.
 * Runs on: shard worker. Touches: segment files (reads), the journal's memory.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { endOffsetOf } from '#core/storage/journal/replay-table.js'
import { BodyWriter, referenceTo } from '#core/cluster/replica-set/entry-body.js'
import { gapBatches } from '#core/cluster/replica-set/gap-batches.js'
import type { PartitionBounds, PullAnswer } from '#core/cluster/replica-set/peer-message.js'
import { LogReplay } from '../log-replay.js'
import type { Partition } from '../partition.js'

const remedies = new Map([
  ['SEGMENT_DAMAGED', 'When all other copies are in sync, start this broker with an empty data folder.'],
  ['MESSAGE_TOO_LARGE', 'The partition can move once that batch has been deleted.'],
])

export function boundsOf({ identity, logStartOffset, highWatermark }: Partition): PartitionBounds {
  return { partitionId: identity.partitionId, logStartOffset, highWatermark }
}

export function isAt(partition: Partition | undefined, { logStartOffset, highWatermark }: PartitionBounds): boolean {
  return partition?.logStartOffset === logStartOffset && partition.highWatermark === highWatermark
}

/** A body that the read thread has collected for the request with these very bounds. */
interface PreparedAnswer extends Pick<PullAnswer, 'bounds' | 'body' | 'reference'> {
  readonly ranges: readonly { readonly partitionId: number }[]
}

export class PullResponder {
  answeredBytes = 0
  private readonly largestBatchBytes: number
  readonly maxBytes: number
  private readonly writer = new BodyWriter()
  private prepared: PreparedAnswer | undefined
  private readonly logError: (message: string) => void
  private readonly logged = new WeakSet<Partition>()

  constructor(maxBytes: number, largestBatchBytes: number, logError: (message: string) => void) {
    this.largestBatchBytes = largestBatchBytes
    this.maxBytes = maxBytes
    this.logError = logError
  }

  prepare(answer: PreparedAnswer | undefined): void {
    this.prepared = answer
  }

  /**
   * The reply includes `completeIndex` if it holds everything that the requester lacks. Returns undefined if this copy
   * can't help, and the requester then asks another.
   */
  answer(
    bounds: readonly PartitionBounds[],
    partitionOf: (partitionId: number) => Partition | undefined,
    completeIndex: number,
  ): PullAnswer | undefined {
    const { prepared } = this
    // If a partition was deleted during the read, its files' names may have been another topic's.
    if (prepared?.bounds === bounds && prepared.ranges.every(({ partitionId }) => partitionOf(partitionId))) {
      this.answeredBytes += prepared.body.length
      return { kind: 'pulled', bounds, body: prepared.body, reference: prepared.reference, completeIndex: 0 }
    }
    const missing = new MissingChanges(this.writer, this.maxBytes, this.largestBatchBytes)
    const hasAll = bounds.every((theirs) => {
      const partition = partitionOf(theirs.partitionId)
      return partition === undefined || isAt(partition, theirs) || this.add(missing, partition, theirs)
    })
    const body = this.writer.take()
    this.answeredBytes += body.length
    if (!hasAll && body.length === 0) return undefined
    return { kind: 'pulled', bounds, body, reference: referenceTo(body), completeIndex: hasAll ? completeIndex : 0 }
  }

  private add(missing: MissingChanges, partition: Partition, theirs: PartitionBounds): boolean {
    try {
      return missing.add(partition, theirs)
    } catch (error) {
      if (!StreamBusError.is(error)) throw error
      const remedy = remedies.get(error.name)
      if (remedy === undefined) throw error
      if (!this.logged.has(partition))
        this.logError(`another broker can't catch up from here: ${error.message}. ${remedy}`)
      this.logged.add(partition)
      missing.hideGaps(partition, theirs)
      return false
    }
  }
}

class MissingChanges {
  private readonly body: BodyWriter
  private readonly maxBytes: number
  private readonly largestBatchBytes: number
  private isFull = false
  /** Where the other copy of the current partition will end. */
  private endOffset = 0

  constructor(body: BodyWriter, maxBytes: number, largestBatchBytes: number) {
    this.largestBatchBytes = largestBatchBytes
    this.body = body
    this.maxBytes = maxBytes
  }

  /** Returns false if the body is full and something may be left. Throws SEGMENT_DAMAGED or MESSAGE_TOO_LARGE. */
  add(partition: Partition, theirs: PartitionBounds): boolean {
    if (this.body.sizeBytes >= this.maxBytes) return false
    const { logStartOffset, highWatermark } = partition
    this.endOffset = theirs.highWatermark
    const replay = new LogReplay(partition, Math.max(this.endOffset, logStartOffset), highWatermark)
    for (let hasMore = true; hasMore && !this.isFull;) {
      hasMore = replay.step(this.maxBytes - this.body.sizeBytes, (batch) => {
        const { baseOffset, bytes, position, sizeBytes } = batch
        // Skip a batch that only fills a gap, because the other copy may end in the middle of it.
        if (batch.recordCount === 0 && batch.producerId < 0) return
        // Such a batch was stored before the broker joined a cluster.
        if (sizeBytes > this.largestBatchBytes) {
          const what = `${partition.name} has a batch of ${sizeBytes} bytes at offset ${baseOffset}`
          throw new StreamBusError('MESSAGE_TOO_LARGE', `${what}; a cluster copies up to ${this.largestBatchBytes}`)
        }
        this.fillUpTo(partition, baseOffset)
        this.append(partition, [bytes.subarray(position, position + sizeBytes)])
      })
    }
    this.fillUpTo(partition, highWatermark)
    this.hideGaps(partition, theirs)
    return !this.isFull
  }

  /** Moves the other copy's log start, so that nobody reads the placeholders for deleted batches. */
  hideGaps({ logStartOffset }: Partition, theirs: PartitionBounds): void {
    const start = Math.min(logStartOffset, this.endOffset)
    if (start > theirs.logStartOffset) this.body.logStart(theirs.partitionId, start)
  }

  private fillUpTo(partition: Partition, offset: number): void {
    if (this.isFull || offset <= this.endOffset) return
    for (const batches of gapBatches(partition.producers, this.endOffset, offset)) {
      if (!this.append(partition, batches)) return
    }
  }

  /** Appends all of the batches or none. The first batch of a body may be of any size. */
  private append({ identity }: Partition, batches: readonly Uint8Array[]): boolean {
    const { body } = this
    const sizeBytes = batches.reduce((sum, { length }) => sum + length, body.sizeBytes)
    this.isFull ||= body.sizeBytes > 0 && sizeBytes > this.maxBytes
    if (this.isFull) return false
    for (const batch of batches) body.append(identity.partitionId, batch)
    this.endOffset = endOffsetOf(batches.at(-1)!)
    return true
  }
}
