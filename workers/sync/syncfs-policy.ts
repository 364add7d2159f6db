/**
 * Decides when to sync many files with one sync of their file system, and performs it.
 * Runs on: sync worker. Touches: the data folder's file system.
 *
 * Syncing one file costs a drive flush and, if the file grew, inode writes, one after another. For 64 files that costs
 * more than writing the data. A whole sync also writes other programs' pending data, so a slow one isn't repeated for a
 * while. A failed one is never repeated, because its error may concern any file and is reported only once; each file is
 * then synced separately.
 */
import type { Disk } from '../shared/disk.js'
import type { WholeFileSystem } from '../shared/whole-file-system.js'

/** The smallest number of files that gets a whole sync. */
export const defaultManyFiles = 12
/** A longer sync included another program's writes, because the files of a settling round take less. */
const longMs = 1000
/** The estimated cost per file. Thousands of files would take longer than `longMs` if synced one by one. */
const singleSyncMs = 1
/** After a slow whole sync, files are synced one by one for this long. */
const pauseMs = 60_000

export interface SyncfsPolicyOptions {
  readonly disk: Disk
  readonly folder: string
  readonly isAllowed: boolean
  readonly fromCount: number
  /** A clock that never jumps. */
  readonly clock: () => number
}

export class SyncfsPolicy {
  private readonly options: SyncfsPolicyOptions
  private fileSystem: WholeFileSystem | undefined
  private isOpen = false
  private isSpent: boolean
  private pausedUntilMs = Number.NEGATIVE_INFINITY

  constructor(options: SyncfsPolicyOptions) {
    this.options = options
    this.isSpent = !options.isAllowed
  }

  /**
   * Returns true if all paths are on the medium, or false if each must be synced separately. A path that is gone needs
   * no sync.
   */
  sync(paths: readonly string[]): boolean {
    const { disk, clock, fromCount } = this.options
    const startedMs = clock()
    if (this.isSpent || paths.length < fromCount || startedMs < this.pausedUntilMs) return false
    const fileSystem = this.open()
    if (fileSystem === undefined) return false
    // A part of the folder may be mounted from elsewhere.
    if (!paths.every((path) => fileSystem.holds(path) || !disk.exists(path))) return false
    try {
      fileSystem.sync()
    } catch {
      this.isSpent = true
      return false
    }
    const endedMs = clock()
    if (endedMs - startedMs > Math.max(longMs, paths.length * singleSyncMs)) this.pausedUntilMs = endedMs + pauseMs
    return true
  }

  private open(): WholeFileSystem | undefined {
    if (!this.isOpen) this.fileSystem = this.options.disk.wholeFileSystem(this.options.folder)
    this.isOpen = true
    return this.fileSystem
  }
}
