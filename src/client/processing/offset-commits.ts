/**
 * Commits a group's offsets. One request carries the finished offsets of all partitions, and only one is in flight at a
 * time.
 * Runs on: main thread of clients, browsers. Touches: the connection; reads the feed's partitions.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { OffsetToCommit, PartitionProblem } from '#core/wire/protocol/codecs.generated.js'
import { type FeedPart, finishedOffset } from '../consumer-feed.js'
import { metadataOf } from './offset-metadata.js'

/** How often offsets are committed while records keep finishing. */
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
  /**
   * The last commit for each partition. An entry without metadata holds the highest offset that may have been
   * committed.
   */
  private readonly stored = new WeakMap<FeedPart, { offset: number; metadata?: string }>()
  private sending: Promise<void> | undefined
  private sentAtMs = 0

  constructor(send: OffsetCommits['send'], onProblem: OffsetCommits['onProblem']) {
    this.send = send
    this.onProblem = onProblem
  }

  /** Records that the group has already committed this offset. */
  isStored(part: FeedPart, offset: number, metadata: string): void {
    this.stored.set(part, { offset, metadata })
  }

  /** Whether it is time for `storeSome`. */
  isDue(nowMs: number): boolean {
    return this.sending === undefined && nowMs - this.sentAtMs >= intervalMs
  }

  /** Commits in the background. Errors surface only for callers of `storeAll`. */
  storeSome(parts: Iterable<FeedPart>, nowMs: number): void {
    this.sentAtMs = nowMs
    void this.store(changesOf([...parts]).filter((change) => this.isNew(change)))
  }

  /** Resolves when everything finished so far is committed, or never will be. Rejects if the outcome is unknown. */
  async storeAll(parts: readonly FeedPart[]): Promise<void> {
    while (this.sending !== undefined) await this.sending
    await this.storeOrThrow(changesOf(parts).filter((change) => this.isNew(change)))
  }

  /**
   * Commits one position, regardless of what is finished. Returns false if the partition was lost while earlier commits
   * were in flight.
   */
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
      // The offsets still count as uncommitted, and the member has already seen the error.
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
    // The offset is not sent again until more records are finished.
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
