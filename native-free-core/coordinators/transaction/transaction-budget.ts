/**
 * The heap that one shard's transactional ids may take. It is separate from the budget of groups.
 * Runs on: shard workers. Touches: itself.
 */
import { SharedBudget } from '../common/shared-budget.js'

export class TransactionBudget {
  /** For ids whose transaction is open or ending. These are never evicted. */
  readonly unfinished: SharedBudget
  private readonly sizeBytes: number
  private readonly warn: (message: string) => void
  private coordinatorCount = 0

  /** Unfinished transactions get `sizeBytes`, and idle ids get as much again. */
  constructor(sizeBytes: number, warn: (message: string) => void = () => undefined) {
    this.sizeBytes = sizeBytes
    this.warn = warn
    const message =
      `open transactions have used up their ${this.sizeText} on this shard, or one principal its half of that; ` +
      'new transactional ids are refused until some end. See `streambus transaction list`, or raise shardHeapBytes'
    this.unfinished = new SharedBudget(sizeBytes, () => warn(message))
  }

  /** A coordinator can evict only its own ids, so each gets an equal part. */
  get idleBytesPerCoordinator(): number {
    return this.sizeBytes / this.coordinatorCount
  }

  countCoordinator(change: 1 | -1): void {
    this.coordinatorCount += change
  }

  reportEarlyExpiry(): void {
    this.warn(
      `idle transactional ids have used up their ${this.sizeText} on this shard, so the longest-idle ones expire ` +
        'before transactionalIdExpirationMs. To keep them longer, reuse transactional ids or raise shardHeapBytes',
    )
  }

  private get sizeText(): string {
    return `${Math.round(this.sizeBytes / 2 ** 20)} MiB`
  }
}
