/**
 * Fills the journal file with zeros ahead of its tail during the first lap. Commits then overwrite allocated blocks
 * (measured: many times faster than first writes), yet the first start allocates almost nothing. Filling begins with
 * the first commit, which fits in a new file, so a broker that writes nothing needs no sync thread.
 * Runs on: shard worker. Touches: the sync thread's mailbox.
 * Invariant: no commit is written into a part of the file that is being filled: zeros would overwrite it.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { roundUpToCommit } from '#core/storage/journal/commit-format.js'
import { storageErrorOf } from '../shared/disk.js'
import type { Journal } from '../shared/journal.js'
import type { SyncPort } from './sync-port.js'

const extentBytes = 4 << 20
/** Filling starts when less than this is filled ahead of the tail. */
const aheadBytes = 8 << 20

export class JournalFiller {
  private readonly journal: Journal
  private readonly syncPort: SyncPort
  private readonly firstPosition: number
  private filled: number
  private fillEnd = 0
  private token = 0
  /** The error that stopped the filling. */
  failure: StreamBusError | undefined

  /** `filledBytes` is how much of the ring the file already holds. */
  constructor(journal: Journal, syncPort: SyncPort, filledBytes: number) {
    this.journal = journal
    this.syncPort = syncPort
    this.firstPosition = journal.committedPosition
    this.filled = filledBytes
  }

  /** Asks for the next extent when the tail comes near. */
  step(): void {
    const { journal } = this
    if (this.token !== 0 || this.filled >= journal.lapBytes) return
    if (journal.committedPosition === this.firstPosition) return
    const tail = journal.indexOf(journal.committedPosition)
    // One turn with large entries may run past everything that was left to fill, and begin the next lap.
    if (journal.committedPosition - tail > this.firstPosition) this.filled = journal.capacityBytes
    if (tail + aheadBytes < this.filled) return
    // The tail may have overtaken the filled part, and what it wrote must not be zeroed.
    const start = Math.max(this.filled, roundUpToCommit(tail + journal.openBytes))
    this.fillEnd = Math.min(start + extentBytes, journal.lapBytes)
    this.filled = start
    if (start < this.fillEnd) this.token = this.syncPort.fill(journal.fileHandle, start, this.fillEnd)
  }

  /** False while an entry of this size could reach into what is being filled. */
  mayReserve(sizeBytes: number): boolean {
    if (this.token === 0) return true
    const { journal } = this
    const tail = journal.indexOf(journal.committedPosition) + journal.openBytes
    const wraps = tail + sizeBytes + 64 > journal.lapBytes
    return !wraps && roundUpToCommit(tail + 64 + sizeBytes) <= this.filled
  }

  /**
   * Returns true if the token was ours. A failed fill leaves the file as it was, and commits then allocate their own
   * blocks.
   */
  onSynced(token: number, code: number, errno: number): boolean {
    if (token !== this.token) return false
    this.token = 0
    this.filled = code === 0 ? this.fillEnd : this.journal.capacityBytes
    if (code !== 0) this.failure = storageErrorOf('filling ahead of the commits', this.journal.path, errno)
    return true
  }
}
