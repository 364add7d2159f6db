/**
 * The size and the free space of a file system, from the figures of statfs(2).
 * Runs on: every thread. Touches: nothing.
 */

export interface StatFs {
  readonly bsize: number
  /** Older versions of Node.js don't report it. */
  readonly frsize?: number
  readonly blocks: number
  readonly bavail: number
}

export interface DiskSpace {
  /** What an unprivileged process may still write. */
  readonly freeBytes: number
  readonly totalBytes: number
}

/** Arguments that make Linux's `stat` print the `frsize` of the path that follows. */
export const frsizeArguments = ['-f', '-c', '%S', '--'] as const

/**
 * Linux counts blocks of `frsize`. `bsize` is only the best size for a write, which Docker Desktop's bind mounts give
 * as 256 blocks. `askFrsize` is called only where the two may differ, and returns NaN if it doesn't know.
 */
export function diskSpaceOf({ bsize, frsize, blocks, bavail }: StatFs, askFrsize: () => number): DiskSpace {
  const blockBytes = frsize || (bsize > 4096 && askFrsize()) || bsize
  return { freeBytes: bavail * blockBytes, totalBytes: blocks * blockBytes }
}

/**
 * Returns the space to keep free besides the journals. `configuredBytes` is diskReserveBytes, where 0 means 5 %, up to
 * 1 GiB.
 */
export function diskReserveBytesOf(configuredBytes: number, totalBytes: () => number): number {
  return configuredBytes > 0 ? configuredBytes : Math.min(totalBytes() * 0.05, 2 ** 30)
}
