/**
 * Lets only a few tasks run at a time. Topics take turns, so a flood of work for one delays the others only a little.
 * Runs on: keys worker. Touches: nothing.
 */
export class FairSemaphore {
  private freeCount: number
  /** By topic, in the order of their turns. */
  private readonly queues = new Map<string, (() => void)[]>()

  constructor(count: number) {
    this.freeCount = count
  }

  async run<Result>(topic: string, task: () => Promise<Result>): Promise<Result> {
    if (this.freeCount > 0) this.freeCount--
    else await this.waitForSlot(topic)
    try {
      return await task()
    } finally {
      this.passOn()
    }
  }

  private waitForSlot(topic: string): Promise<void> {
    const queue = this.queues.get(topic) ?? []
    this.queues.set(topic, queue)
    return new Promise((resolve) => queue.push(resolve))
  }

  private passOn(): void {
    for (const [topic, queue] of this.queues) {
      this.queues.delete(topic)
      if (queue.length > 1) this.queues.set(topic, queue)
      return queue.shift()!()
    }
    this.freeCount++
  }
}
