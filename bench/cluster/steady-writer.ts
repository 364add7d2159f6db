/**
 * Writes 2,000 records a second to all partitions in turn, and notes the longest wait for an acknowledgement.
 * Runs on: main. Touches: a producer, a timer.
 */
import type { Client, Producer } from '#src/client/index.js'

const stepMs = 5
const recordsPerStep = 10
const value = new Uint8Array(100)

export class SteadyWriter {
  sentCount = 0
  private readonly producer: Producer
  private readonly timer: NodeJS.Timeout
  private readonly waiting = new Set<Promise<void>>()
  private longestMs = 0
  private failure: Error | undefined

  constructor(client: Client, topic: string, partitions: number) {
    this.producer = client.producer({ lingerMs: 0, deliveryTimeoutMs: 30_000 })
    this.timer = setInterval(() => this.step(topic, partitions), stepMs)
  }

  private step(topic: string, partitions: number): void {
    const startMs = performance.now()
    const next = () => ({ topic, partition: this.sentCount++ % partitions, value })
    const done = this.producer
      .sendBatch(Array.from({ length: recordsPerStep }, next))
      .catch((error: Error) => (this.failure ??= error))
      .then(() => {
        this.longestMs = Math.max(this.longestMs, performance.now() - startMs)
        this.waiting.delete(done)
      })
    this.waiting.add(done)
  }

  /** Waits for all records sent so far. Returns the longest wait since the last call, or throws why a record failed. */
  async takeLongestMs(): Promise<number> {
    await Promise.all(this.waiting)
    if (this.failure !== undefined) throw this.failure
    const { longestMs } = this
    this.longestMs = 0
    return longestMs
  }

  async close(): Promise<void> {
    clearInterval(this.timer)
    try {
      await this.takeLongestMs()
    } finally {
      await this.producer.close()
    }
  }
}
