/**
 * One Ready of raft on its way into the journal. That takes one turn of the shard, or more if the journal is full.
 * Runs on: shard worker. Touches: the set's log.
 */
import { type RaftMessage, type Ready, waitsForDisk } from '../metadata/raft/raft-types.js'
import type { SetLog } from './set-log.js'
import type { SetEntry } from './set-record.js'

export class RaftRound {
  private readonly ready: Ready
  private readonly log: SetLog
  private readonly unplaced: SetEntry[]
  private readonly answers: RaftMessage[]
  private hasPlacedState = false

  /** `entries` are those of `ready`, with their bodies. */
  constructor(ready: Ready, entries: SetEntry[], log: SetLog) {
    this.ready = ready
    this.log = log
    this.unplaced = entries
    this.answers = ready.messages.filter(waitsForDisk)
  }

  /** Adds as much as fits to the open commit. */
  place(): void {
    const { log, unplaced } = this
    const { hardState, snapshot } = this.ready
    if (hardState !== undefined && !log.writeVote(hardState.term, hardState.vote)) return
    if (snapshot !== undefined && !log.restartAfter(snapshot.index, snapshot.term, snapshot.data)) return
    this.hasPlacedState = true
    while (unplaced.length > 0 && log.append(unplaced[0]!)) unplaced.shift()
  }

  /** False for a round of heartbeats and votes. */
  get changesLog(): boolean {
    const { entries, committed, snapshot } = this.ready
    return entries.length > 0 || committed.length > 0 || snapshot !== undefined
  }

  get isPlaced(): boolean {
    return this.hasPlacedState && this.unplaced.length === 0
  }

  /** The messages that vouch for the disk. Send them only after `isPlaced` and the journal's write. */
  takeAnswers(): RaftMessage[] {
    return this.answers.splice(0)
  }

  /** The log is agreed up to this index. Beyond it, the log may hold entries that this round is about to replace. */
  get agreedIndex(): number {
    const { committed, snapshot } = this.ready
    if (snapshot !== undefined && !this.hasPlacedState) return 0
    return Math.min(committed.at(-1)?.index ?? 0, (this.unplaced[0]?.index ?? Number.POSITIVE_INFINITY) - 1)
  }
}
