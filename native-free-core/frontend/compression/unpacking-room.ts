/**
 * Limits how much is unpacked at the same time, for everybody together; one batch alone may always be unpacked.
 * Runs on: front-end threads. Touches: nothing.
 */
import { defaultMaxDecompressedBytes } from '#core/base/config/buffer-sizes.js'
import { FairLines } from '#core/base/queues/fair-lines.js'

const mostBytes = defaultMaxDecompressedBytes
/** Starting a codec takes 20 µs, and a frame can hold thousands of batches. libuv has four threads. */
const mostCount = 16

interface Waiting {
  readonly sizeBytes: number
  readonly start: () => void
}

export class UnpackingRoom {
  private usedBytes = 0
  private count = 0
  /** A few bytes can take as long as a whole batch, so the unpacked size counts. */
  private readonly waiting = new FairLines<Waiting>()
  private readonly hasRoom = ({ sizeBytes }: Waiting): boolean =>
    this.count === 0 || (this.count < mostCount && this.usedBytes + sizeBytes <= mostBytes)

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
    for (let next = this.waiting.take(this.hasRoom); next !== undefined; next = this.waiting.take(this.hasRoom)) {
      this.usedBytes += next.sizeBytes
      this.count++
      next.start()
    }
  }
}
