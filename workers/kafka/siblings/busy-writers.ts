/**
 * Notices when several users write much at the same time, on any of the Kafka workers. Shares count on each thread
 * apart, so a user would then gain by spreading connections over workers and shards.
 * Runs on: Kafka worker. Touches: nothing.
 */

/** What a busy user writes to one thread between two reviews. */
const busyBytes = 64 * 1024
/** Competition is over after this many reviews without it. */
const calmReviews = 8

export interface Division {
  /** The number of threads on which each user is busy, if there are several. */
  readonly spreads: ReadonlyMap<string, number>
  /** This thread's part of the work that may be under way in a shard, from 0 to 1. */
  readonly part: number
}

export class BusyWriters {
  private readonly bytesByUser = new Map<string, number>()
  private own: readonly string[] = []
  private readonly byThread = new Map<number, readonly string[]>()
  private reviewsLeft = 0

  get areCompeting(): boolean {
    return this.reviewsLeft > 0
  }

  wrote(user: string, sizeBytes: number): void {
    this.bytesByUser.set(user, (this.bytesByUser.get(user) ?? 0) + sizeBytes)
  }

  /** Takes the result of another thread's `review`. */
  receive(thread: number, users: readonly string[]): void {
    this.byThread.set(thread, users)
  }

  /** Returns this thread's busy users, or undefined if it has none now and had none before. */
  review(): readonly string[] | undefined {
    const hadAny = this.own.length > 0
    this.own = [...this.bytesByUser].flatMap(([user, sizeBytes]) => (sizeBytes >= busyBytes ? user : []))
    this.bytesByUser.clear()
    this.reviewsLeft = new Set(this.all).size > 1 ? calmReviews : Math.max(0, this.reviewsLeft - 1)
    return hadAny || this.own.length > 0 ? this.own : undefined
  }

  /** Each user's weight is divided among its threads, and each thread's part follows the weights that it has. */
  divide(weightOf: (user: string) => number): Division {
    const spreads = new Map<string, number>()
    if (!this.areCompeting || this.own.length === 0) return { spreads, part: 1 }
    for (const user of this.all) spreads.set(user, (spreads.get(user) ?? 0) + 1)
    const weightOfAll = (users: readonly string[]): number =>
      users.reduce((sum, user) => sum + weightOf(user) / spreads.get(user)!, 0)
    const part = weightOfAll(this.own) / weightOfAll(this.all)
    return { spreads: new Map([...spreads].filter(([, count]) => count > 1)), part }
  }

  private get all(): readonly string[] {
    return [this.own, ...this.byThread.values()].flat()
  }
}
