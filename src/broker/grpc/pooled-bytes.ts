/**
 * Memory for large messages. V8 starts a full collection for every few dozen MB of new buffers, which costs as much as
 * transcoding them.
 * Runs on: main. Touches: the pool.
 */
import { type Block, type BlockPool, snugSizeFor } from '#core/base/bytes/block-pool.js'

/** A smaller message would waste much of a block. A larger one would stay in the pool after a single use. */
const [leastBytes, maxBytes] = [16 << 10, 2 << 20]

export class PooledBytes {
  /** They hold what an earlier user has left. */
  readonly bytes: Uint8Array
  private readonly pool: BlockPool | undefined
  private block: Block | undefined

  constructor(sizeBytes: number, pool?: BlockPool) {
    this.pool = pool
    this.block =
      sizeBytes < leastBytes || sizeBytes > maxBytes ? undefined : pool?.take(sizeBytes, snugSizeFor(sizeBytes))
    const { buffer, byteOffset } = this.block?.bytes ?? Buffer.allocUnsafe(sizeBytes)
    // Views on a Buffer take several times as long to make.
    this.bytes = new Uint8Array(buffer, byteOffset, sizeBytes)
  }

  /** Call it only when nothing uses the bytes. If in doubt, leave them to the garbage collector. */
  recycle(): void {
    if (this.block !== undefined) this.pool!.release(this.block)
    this.block = undefined
  }
}
