/**
 * Keeps the bodies of the entries that raft has been given, until they are in the log.
 * Runs on: shard worker. Touches: nothing.
 */
import type { SetEntry } from './set-record.js'

export class RoundBodies {
  private entries: SetEntry[] = []
  /** Raft asks in the order in which it got them, so a search starts where the last one ended. */
  private lastFound = 0

  add(index: number, term: number, body: Uint8Array): void {
    this.entries.push({ index, term, body })
  }

  /** Leaders of two terms may have sent different entries with one index. */
  find(index: number, term: number): Uint8Array | undefined {
    const { entries } = this
    for (let tried = 0; tried < entries.length; tried++) {
      const at = (this.lastFound + tried) % entries.length
      const entry = entries[at]!
      if (entry.index !== index || entry.term !== term) continue
      this.lastFound = at
      return entry.body
    }
    return undefined
  }

  clear(): void {
    if (this.entries.length > 0) this.entries = []
    this.lastFound = 0
  }
}
