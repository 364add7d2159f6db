/**
 * Limits how much all senders together unpack at once. A single batch is always allowed.
 * Runs on: front-end threads. Touches: nothing.
 */
import { defaultMaxDecompressedBytes } from '#core/base/config/buffer-sizes.js'
import { FairQueue } from '#core/base/queues/fair-queue.js'

const maxBytes = defaultMaxDecompressedBytes
/** Starting a codec takes 20 µs, and a frame can hold thousands of batches. libuv has four threads. */
const maxCount = 16

interface Waiting {
  readonly sizeBytes: number
  readonly start: () => void
}

export class UnpackingBudget {
  private usedBytes = 0
  private count = 0
  /** A few bytes can take as long as a whole batch, so the unpacked size counts. */
  private readonly waiting = new FairQueue<Waiting>()
  private readonly hasSpace = ({ sizeBytes }: Waiting): boolean =>
    this.count === 0 || (this.count < maxCount && this.usedBytes + sizeBytes <= maxBytes)

  /** Resolves when `sizeBytes` may be unpacked; call `leave` afterwards. `sender` is as `senderOf` returns it. */
  enter(sender: unknown, sizeBytes: number): Promise<void> {
    return new Promise((start) => {
      this.waiting.push(sender, { sizeBytes, start }, sizeBytes)
      this.startNext()
    })
  }

  leave(sizeBytes: number): void {
    this.usedBytes -= sizeBytes
    this.count--
    this.startNext()
  }

  private startNext(): void {
    for (let next = this.waiting.take(this.hasSpace); next !== undefined; next = this.waiting.take(this.hasSpace)) {
      this.usedBytes += next.sizeBytes
      this.count++
      next.start()
    }
  }
}
