/**
 * A task whose partitions this process owns: chooses its next record, and writes its results into a transaction.
 * Runs on: main thread of clients. Touches: the consumer's feed.
 */
import { setMaxListeners } from 'node:events'
import { assert } from '#core/base/errors/assert.js'
import type { OffsetToCommit } from '#core/wire/protocol/codecs.generated.js'
import type { FeedPart } from '../../consumer-feed.js'
import type { Transaction } from '../../transaction-types.js'
import type { Stage } from '../graph.js'
import { Task } from '../task.js'
import { partitionCountOf } from './flow-topics.js'
import { InputReader, type ReaderHost } from './input-reader.js'
import { offsetMetadata, restore } from './restore.js'
import type { RunContext } from './run-context.js'

const recordsPerTurn = 1024
const recordsPerLook = 16
/** An announcement goes to every partition, so a task without much to do makes few. */
const announceMs = 250
/** A new owner of the next stage has to learn each time again. */
const repeatMs = 5000

export class OwnedTask {
  readonly task: Task
  readonly readers: readonly InputReader[]
  /** Whether its last turn ended with work left. */
  hasMore = true
  private readonly context: RunContext
  private readonly partitionCount: number
  private readonly dropping = new AbortController()
  private isRestored = false
  /** A position may pass markers before the task exists, so its first turn always commits. */
  private isNew = true
  private announced = ''
  private announcedAtMs = 0
  /** The offsets that the open transaction has of this task, and the number of changed keys at that time. */
  private committing: { readonly offsets: readonly OffsetToCommit[]; readonly changedCount: number } | undefined

  /** `parts` has the task's partition of each source that has one. */
  constructor(context: RunContext, host: ReaderHost, stage: Stage, parts: readonly FeedPart[]) {
    const partOf = (name: string): FeedPart | undefined => parts.find(({ topic }) => topic === name)
    const sources = stage.sources.filter(({ name }) => partOf(name))
    this.context = context
    this.partitionCount = partitionCountOf(stage, context.topics)
    this.task = new Task(context.graph, { ...stage, sources }, parts[0]!.partition, {
      timeLimits: context.timeLimits,
      partitionCountOf: (topic) => context.topics.get(topic)!.partitions.length,
    })
    this.readers = this.task.inputs.map((input) => new InputReader(host, input, partOf(input.source.name)!))
  }

  async restore(): Promise<void> {
    const { signal } = this.dropping
    setMaxListeners(0, signal)
    try {
      await restore({ ...this.context, signal }, this.task)
      this.isRestored = true
    } catch (error) {
      if (!signal.aborted) throw error
    }
  }

  get isLeaving(): boolean {
    return this.readers.some(({ part }) => part.freed !== undefined)
  }

  get isReady(): boolean {
    return this.isRestored && !this.isLeaving && this.readers.every(({ part }) => !part.isSeeking && part.position >= 0)
  }

  /** Whether it has anything to commit. */
  get hasChanged(): boolean {
    if (this.isNew) return true
    const { output, stores } = this.task
    const hasMoved = ({ part, committedOffset, input }: InputReader): boolean =>
      part.position !== committedOffset || input.timeMs !== input.committedTimeMs
    return (
      output.length > 0 || this.readers.some(hasMoved) || [...stores.values()].some((one) => one.changed.length > 0)
    )
  }

  /** Processes some records and timers. */
  turn(untilMs: number): void {
    const { task } = this
    let nowMs = Date.now()
    this.hasMore = true
    for (let count = 1; this.hasMore && count <= recordsPerTurn && task.stop === undefined; count++) {
      const reader = this.oldest(nowMs)
      if (reader === undefined) this.hasMore = !task.fire(nowMs)
      else if (task.process(reader.input, nowMs)) reader.advance()
      if (count % recordsPerLook === 0 && (nowMs = Date.now()) >= untilMs) break
    }
    this.announce(nowMs)
  }

  writeOutput(tx: Transaction): void {
    for (const record of this.task.output) tx.write(record)
    this.task.output.length = 0
  }

  /**
   * Writes each changed key once, and returns the offsets to commit. Those are all of the task's, moved or not, because
   * only the group's check of them stops a former owner from committing state.
   */
  writeState(tx: Transaction): readonly OffsetToCommit[] {
    const { partition, stores, output } = this.task
    // Offsets are committed only together with the output of their records.
    assert(output.length === 0, "a task's output is written before its offsets")
    for (const { topic, changed } of stores.values()) {
      for (const cell of changed) {
        if (cell.stored !== cell.committed) tx.write({ topic, partition, ...this.task.storedForm(topic, cell) })
      }
    }
    const offsets = this.readers.map(({ part: { topicId, position }, input }) => {
      return {
        topicId,
        partition,
        offset: position,
        leaderEpoch: -1,
        metadata: offsetMetadata(input.timeMs, this.task),
      }
    })
    this.committing = { offsets, changedCount: this.changedCount }
    return offsets
  }

  commit(): void {
    const { committing } = this
    // Whatever counts as committed here is never written again, so the transaction must have had all of it.
    assert(committing !== undefined, 'a task commits only after its offsets were written')
    const isUnchanged = this.task.output.length === 0 && this.changedCount === committing.changedCount
    assert(isUnchanged, "a task doesn't change between writing its offsets and its commit")
    this.committing = undefined
    this.context.reporter.committed(this.task, Date.now())
    this.task.commit()
    this.isNew = false
    for (const [index, reader] of this.readers.entries()) reader.committedOffset = committing.offsets[index]!.offset
  }

  abort(): void {
    this.task.abort()
    this.committing = undefined
    this.announced = ''
    this.hasMore = true
    for (const reader of this.readers) reader.rewind()
  }

  close(): void {
    this.dropping.abort()
    for (const reader of this.readers) reader.rewind()
  }

  private get changedCount(): number {
    return [...this.task.stores.values()].reduce((sum, { changed }) => sum + changed.length, 0)
  }

  /** Returns undefined if there is no record, or if an older one may still be on its way. */
  private oldest(nowMs: number): InputReader | undefined {
    let oldest: InputReader | undefined
    for (const reader of this.readers) {
      if (!reader.load()) {
        if (reader.isLagging) return undefined
      } else if (oldest === undefined || reader.input.orderMs(nowMs) < oldest.input.orderMs(nowMs)) oldest = reader
    }
    return oldest
  }

  private announce(nowMs: number): void {
    const { task, context } = this
    const sinceMs = nowMs - this.announcedAtMs
    if (sinceMs < announceMs && (this.hasMore || !context.options.untilEnd)) return
    const announcements = task.announcements(this.partitionCount)
    if (announcements.join() === this.announced && sinceMs < repeatMs) return
    this.announced = announcements.join()
    this.announcedAtMs = nowMs
    for (const [topic, value] of announcements) task.announce(topic, value)
  }
}
