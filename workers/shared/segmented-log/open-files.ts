/**
 * Closes the files of logs that nobody writes to, so that thousands of partitions need few descriptors.
 * Runs on: the thread that owns the logs: a shard, or recovery. Touches: their files.
 */

/** The files of one log. Those that it needs again it opens again. */
export interface LogFiles {
  /** How many it keeps open now. */
  readonly openFileCount: number
  /** Closes as many as it can do without. */
  closeFiles(): void
  /** Of the file that it keeps open while that has unsynced records. */
  readonly activePath: string
  syncActiveFile(): void
  /** Call it only right after that file was synced. */
  closeAllFiles(): void
}

/** Syncs all of these paths at once; false: it can't, and each has to be synced by itself. */
export type SyncMany = (paths: readonly string[]) => boolean

interface Use {
  fileCount: number
  round: number
}

/** Logs that give up files when another one is used. They may have to keep some, so one would not be enough. */
const closedPerUse = 4
/** Logs in one call of `closeIdle`, because nobody is answered meanwhile: a millisecond. */
const closedPerCall = 100

export class OpenFiles {
  private readonly most: number
  private readonly syncMany: SyncMany | undefined
  private fileCount = 0
  /** Least recently used first. */
  private readonly uses = new Map<LogFiles, Use>()
  private round = 0

  /**
   * More than `most` are open only if no log can do without. At twice as many, files are synced here so that they can
   * be closed: one at a time, or all together where `syncMany` is given.
   */
  constructor(most = Number.POSITIVE_INFINITY, syncMany?: SyncMany) {
    this.most = most
    this.syncMany = syncMany
  }

  /** Whoever has the logs synced before more than these are unsynced never waits for a sync in `used`. */
  get maxUnsyncedLogs(): number {
    return Math.ceil(0.75 * this.most)
  }

  get count(): number {
    return this.fileCount
  }

  /** Call it when the log may have opened files. */
  used(log: LogFiles): void {
    this.note(log)
    for (let left = closedPerUse; left > 0 && this.fileCount > this.most; left--) this.close(this.oldest!)
    while (this.fileCount > 2 * this.most) this.syncAndClose()
  }

  /** Their sync work stays listed: this only makes sure that closing a file hides no failed write-back. */
  private syncAndClose(): void {
    const logs = this.syncMany === undefined ? [this.oldest!] : [...this.uses.keys()]
    const areSynced = this.syncMany?.(logs.map(({ activePath }) => activePath)) === true
    for (const log of logs) {
      if (!areSynced) log.syncActiveFile()
      log.closeAllFiles()
      this.note(log)
    }
  }

  /** The log has closed all its files, and opens none any more. */
  ended(log: LogFiles): void {
    this.fileCount -= this.uses.get(log)?.fileCount ?? 0
    this.uses.delete(log)
  }

  /**
   * Call it at regular intervals: closes files of logs that were not used for at least one. False when there are more
   * of them: call it again soon.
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

  /** One that keeps files open has its next turn after all others. */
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
