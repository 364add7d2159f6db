/**
 * Stores how far a group has read: what is finished in all partitions goes out in one request, one at a time.
 * Runs on: main thread of clients, browsers. Touches: the connection; reads the feed's partitions.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { OffsetToCommit, PartitionProblem } from '#core/wire/protocol/codecs.generated.js'
import { type FeedPart, finishedOffset } from '../consumer-feed.js'
import { metadataOf } from './offset-metadata.js'

/** While records are finished all the time, their positions are stored this often. */
const intervalMs = 100

interface Change {
  readonly part: FeedPart
  readonly offset: OffsetToCommit
}

export class OffsetCommits {
  /** Sends positions. Rejects if none of them was stored. */
  private readonly send: (
    offsets: readonly OffsetToCommit[],
    direction: 'forward' | 'back',
  ) => Promise<readonly PartitionProblem[]>
  private readonly onProblem: (part: FeedPart, problem: StreamBusError) => void
  /** What was stored last, by partition. Without metadata: the highest offset that may have been stored. */
  private readonly stored = new WeakMap<FeedPart, { offset: number; metadata?: string }>()
  private sending: Promise<void> | undefined
  private sentAtMs = 0

  constructor(send: OffsetCommits['send'], onProblem: OffsetCommits['onProblem']) {
    this.send = send
    this.onProblem = onProblem
  }

  /** The group has this position already. */
  isStored(part: FeedPart, offset: number, metadata: string): void {
    this.stored.set(part, { offset, metadata })
  }

  /** Whether it is time for `storeSome`. */
  isDue(nowMs: number): boolean {
    return this.sending === undefined && nowMs - this.sentAtMs >= intervalMs
  }

  /** Errors are for whoever waits with `storeAll`. */
  storeSome(parts: Iterable<FeedPart>, nowMs: number): void {
    this.sentAtMs = nowMs
    void this.store(changesOf([...parts]).filter((change) => this.isNew(change)))
  }

  /** Resolves when all that is finished now is stored, or never will be. Rejects if nobody can say. */
  async storeAll(parts: readonly FeedPart[]): Promise<void> {
    while (this.sending !== undefined) await this.sending
    await this.storeOrThrow(changesOf(parts).filter((change) => this.isNew(change)))
  }

  /** Stores one position, whatever is finished. False: the partition was lost while earlier commits were under way. */
  async storeAt(part: FeedPart, position: number, isHeld: () => boolean): Promise<boolean> {
    while (this.sending !== undefined) await this.sending
    if (!isHeld()) return false
    await this.storeOrThrow([changeOf(part, position)])
    return true
  }

  private isNew({ part, offset }: Change): boolean {
    const stored = this.stored.get(part)
    return stored?.offset !== offset.offset || stored.metadata !== offset.metadata
  }

  /** Never rejects. */
  private async store(changes: readonly Change[]): Promise<void> {
    try {
      await this.storeOrThrow(changes)
    } catch {
      // What was not stored is still new, and the member has heard why.
    }
  }

  private async storeOrThrow(changes: readonly Change[]): Promise<void> {
    if (changes.length === 0) return
    let isDone = () => {}
    this.sending = new Promise((resolve) => {
      isDone = resolve
    })
    try {
      const goesBack = changes.some(({ part, offset }) => offset.offset < (this.stored.get(part)?.offset ?? 0))
      const offsets = changes.map(({ offset }) => offset)
      for (const { part, offset } of changes) {
        this.stored.set(part, { offset: Math.max(offset.offset, this.stored.get(part)?.offset ?? 0) })
      }
      const problems = await this.send(offsets, goesBack ? 'back' : 'forward')
      for (const { part, offset } of changes) this.isStored(part, offset.offset, offset.metadata)
      for (const problem of problems) this.refused(changes, problem)
    } finally {
      this.sending = undefined
      isDone()
    }
  }

  private refused(changes: readonly Change[], { topicId, partition, code, message }: PartitionProblem): void {
    const found = changes.find(({ part }) => part.topicId === topicId && part.partition === partition)
    // It is not sent again until more is finished.
    if (found !== undefined) this.onProblem(found.part, StreamBusError.fromCode(code, message))
  }
}

function changesOf(parts: readonly FeedPart[]): Change[] {
  return parts.flatMap((part) => {
    const position = finishedOffset(part)
    return position < 0 ? [] : [changeOf(part, position)]
  })
}

function changeOf(part: FeedPart, position: number): Change {
  const { topicId, partition, ahead, stopReason } = part
  const metadata = metadataOf(position, ahead, stopReason)
  return { part, offset: { topicId, partition, offset: position, leaderEpoch: -1, metadata } }
}
