/**
 * Closes the files of logs that nobody writes to, so that thousands of partitions need few descriptors.
 * Runs on: the thread that owns the logs: a shard, or recovery. Touches: their files.
 */

/** The files of one log. The log reopens them when it needs them. */
export interface LogFiles {
  /** How many it keeps open now. */
  readonly openFileCount: number
  /** Closes as many as it can do without. */
  closeFiles(): void
  /** The path of the file that the log keeps open while it has unsynced records. */
  readonly activePath: string
  syncActiveFile(): void
  /** Call it only right after that file was synced. */
  closeAllFiles(): void
}

/** Syncs all of these paths at once. Returns false if it can't, in which case each must be synced separately. */
export type SyncMany = (paths: readonly string[]) => boolean

interface Use {
  fileCount: number
  round: number
}

/**
 * How many logs are asked to close files when another one is used. They may have to keep some open, so one wouldn't be
 * enough.
 */
const closedPerUse = 4
/** The limit on logs per call of `closeIdle`, because no request is answered meanwhile. They take a millisecond. */
const closedPerCall = 100

export class OpenFiles {
  private readonly most: number
  private readonly syncMany: SyncMany | undefined
  private fileCount = 0
  /** Least recently used first. */
  private readonly uses = new Map<LogFiles, Use>()
  private round = 0

  /**
   * More than `most` files are open only if no log can close any. At twice as many, files are synced here so that they
   * can be closed: one at a time, or all together if `syncMany` is given.
   */
  constructor(most = Number.POSITIVE_INFINITY, syncMany?: SyncMany) {
    this.most = most
    this.syncMany = syncMany
  }

  /** A caller that keeps the number of unsynced logs within this limit never waits for a sync in `used`. */
  get maxUnsyncedLogs(): number {
    return Math.ceil(0.75 * this.most)
  }

  get count(): number {
    return this.fileCount
  }

  /** Call it when the log may have opened files. */
  used(log: LogFiles): void {
    this.note(log)
    // With `syncMany`, nearly all logs are unsynced, so asking them to close their files achieves nothing.
    const tries = this.syncMany === undefined ? closedPerUse : 0
    for (let left = tries; left > 0 && this.fileCount > this.most; left--) this.close(this.oldest!)
    while (this.fileCount > 2 * this.most) this.syncAndClose()
  }

  /** The logs' sync work stays listed. This sync only ensures that closing a file doesn't hide a failed write-back. */
  private syncAndClose(): void {
    const logs = this.syncMany === undefined ? [this.oldest!] : [...this.uses.keys()]
    const areSynced = this.syncMany?.(logs.map(({ activePath }) => activePath)) === true
    for (const log of logs) {
      if (!areSynced) log.syncActiveFile()
      log.closeAllFiles()
      this.note(log)
    }
  }

  /** Call it when the log has closed all its files for good. */
  ended(log: LogFiles): void {
    this.fileCount -= this.uses.get(log)?.fileCount ?? 0
    this.uses.delete(log)
  }

  /**
   * Call it at regular intervals. Closes the files of logs that were unused for at least one interval. Returns false if
   * more remain; call it again soon.
   */
  closeIdle(): boolean {
    for (let left = closedPerCall; left > 0; left--) {
      const log = this.oldest
      if (log === undefined || this.uses.get(log)!.round === this.round) {
        this.round++
        return true
      }
      this.close(log)
    }
    return false
  }

  private get oldest(): LogFiles | undefined {
    return this.uses.keys().next().value
  }

  /** A log that keeps files open moves to the back of the queue. */
  private close(log: LogFiles): void {
    log.closeFiles()
    this.note(log)
  }

  private note(log: LogFiles): void {
    const use = this.uses.get(log) ?? { fileCount: 0, round: 0 }
    const { openFileCount } = log
    this.fileCount += openFileCount - use.fileCount
    use.fileCount = openFileCount
    use.round = this.round
    this.uses.delete(log)
    if (openFileCount > 0) this.uses.set(log, use)
  }
}
