/**
 * Notices when several users write much at the same time. Shares count on each thread apart, so their sockets must then
 * stay on one: otherwise a user would gain by spreading connections over the shards.
 * Runs on: Kafka worker. Touches: nothing.
 */

/** What a busy user writes between two reviews. */
const busyBytes = 64 * 1024
/** Competition is over after this many reviews without it. */
const calmReviews = 8

export class BusyWriters {
  private readonly bytesByUser = new Map<string, number>()
  private reviewsLeft = 0

  get areCompeting(): boolean {
    return this.reviewsLeft > 0
  }

  wrote(user: string, sizeBytes: number): void {
    this.bytesByUser.set(user, (this.bytesByUser.get(user) ?? 0) + sizeBytes)
  }

  review(): void {
    const busyCount = [...this.bytesByUser.values()].filter((sizeBytes) => sizeBytes >= busyBytes).length
    this.reviewsLeft = busyCount > 1 ? calmReviews : Math.max(0, this.reviewsLeft - 1)
    this.bytesByUser.clear()
  }
}
