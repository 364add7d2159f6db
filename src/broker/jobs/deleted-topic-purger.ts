/**
 * Removes deleted topics from the metadata once nothing on this broker's disk refers to them.
 * Runs on: main (a timer, and never before the broker is ready). Touches: nothing itself.
 */
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'

/** How long a deleted topic may stay in the metadata when hardly anything is written. */
export const purgeAfterMs = 60_000
/**
 * With this many deleted topics, the purge comes sooner. Each metadata change is a synced write that every thread
 * reads.
 */
const worthIt = 64
/** The factor by which it comes sooner. It isn't immediate, so that startup has finished by then. */
const sooner = 60

export interface DeletedTopicPurgerOptions {
  readonly intervalMs: number
  image(): MetadataImage
  /** Rejects if the metadata can't be changed at the moment. The purger retries later. */
  propose(imageVersion: number): Promise<void>
}

export class DeletedTopicPurger {
  private readonly options: DeletedTopicPurgerOptions
  private clearedVersion = -1
  /** The time of the last proposal, or of the start. Undefined before `start` and after `stop`. */
  private lastMs: number | undefined
  private isUnderWay = false
  private timer: NodeJS.Timeout | undefined

  constructor(options: DeletedTopicPurgerOptions) {
    this.options = options
  }

  /** Records that nothing on this broker still refers to a topic deleted in an image up to `version`. */
  cleared(version: number): void {
    this.clearedVersion = version
    this.plan()
  }

  start(): void {
    this.lastMs = performance.now()
    this.plan()
  }

  stop(): void {
    this.lastMs = undefined
    clearTimeout(this.timer)
  }

  private plan(): void {
    clearTimeout(this.timer)
    if (this.lastMs === undefined || this.isUnderWay) return
    const count = this.forgettableCount()
    if (count === 0) return
    const { intervalMs } = this.options
    const dueMs = this.lastMs + (count < worthIt ? intervalMs : intervalMs / sooner)
    this.timer = setTimeout(() => void this.forget(), Math.max(0, dueMs - performance.now()))
    this.timer.unref()
  }

  private forgettableCount(): number {
    const { brokers, deletedTopics } = this.options.image()
    // With several brokers, this one can't decide for the others.
    if (brokers.length > 1) return 0
    const kept = deletedTopics.findIndex(({ version }) => version > this.clearedVersion)
    return kept < 0 ? deletedTopics.length : kept
  }

  private async forget(): Promise<void> {
    this.isUnderWay = true
    try {
      await this.options.propose(this.clearedVersion)
    } catch {
      // Nothing waits for the result, and the next proposal covers these topics too.
    }
    this.isUnderWay = false
    if (this.lastMs === undefined) return
    this.lastMs = performance.now()
    this.plan()
  }
}
