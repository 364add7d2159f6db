/**
 * What the settler asks of the sync thread. While nobody waits for a round, syncs go one at a time and with pauses,
 * because each of them slows the commits beside it.
 * Runs on: shard worker. Touches: the sync thread's mailbox.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { storageErrorOf } from '../shared/disk.js'
import type { SyncWork } from '../shared/segmented-log/sync-list.js'
import type { SyncPort } from './sync-port.js'

/**
 * Time between two syncs while there is room. 64 files synced in a row make one commit in a hundred take 4 ms; with
 * 2 ms between them the commits do not notice (measured: 0.30 ms, as without any sync).
 */
const syncPauseMs = 3
/** More go at once, which is one call of the sync thread: topics that are to be synced every second can't wait long. */
const mostPacedSyncs = 100

export type SyncErrand = { readonly work: SyncWork; readonly whenDone?: () => void } | { readonly publish: string }

export class SyncErrands {
  private readonly syncPort: SyncPort
  private readonly waiting = new Map<number, SyncErrand>()
  private unsent: SyncErrand[] = []
  /** The next sync is not asked for before, unless there is pressure. */
  private nextSyncMs = Number.NEGATIVE_INFINITY

  constructor(syncPort: SyncPort) {
    this.syncPort = syncPort
  }

  get isDone(): boolean {
    return this.waiting.size === 0 && this.unsent.length === 0
  }

  /** When to call `send` again; infinity while there are answers to come, which wake. */
  get nextMs(): number {
    return this.waiting.size === 0 && this.unsent.length > 0 ? this.nextSyncMs : Number.POSITIVE_INFINITY
  }

  /** Goes with the next call of `send`. */
  add(errand: SyncErrand): void {
    this.unsent.push(errand)
  }

  /** The mailbox may be full; what did not fit goes at the next turn. While it is calm, one goes at a time. */
  send(nowMs: number, isCalm: boolean): void {
    const isPaced = isCalm && this.unsent.length <= mostPacedSyncs
    if (isPaced && (this.waiting.size > 0 || this.isTooSoon(nowMs))) return
    const most = isPaced ? Math.min(1, this.unsent.length) : this.unsent.length
    let sent = 0
    while (sent < most) {
      const errand = this.unsent[sent]!
      const token = 'publish' in errand ? this.syncPort.publish(errand.publish) : this.syncPort.sync(errand.work)
      if (token === 0) break
      this.waiting.set(token, errand)
      sent++
    }
    if (sent === 0) return
    this.unsent = this.unsent.slice(sent)
    this.nextSyncMs = nowMs + syncPauseMs
  }

  /** A clock that was set back must not stop the syncs. */
  private isTooSoon(nowMs: number): boolean {
    return nowMs < this.nextSyncMs && this.nextSyncMs - nowMs <= syncPauseMs
  }

  /** The errand that the sync thread has answered; undefined: it was somebody else's. */
  take(token: number): SyncErrand | undefined {
    const errand = this.waiting.get(token)
    this.waiting.delete(token)
    return errand
  }
}

export function errorOf(errand: SyncErrand, errno: number): StreamBusError {
  if ('publish' in errand) return storageErrorOf('replacement', errand.publish, errno)
  const { kind, path } = errand.work
  return storageErrorOf(kind === 'file' ? 'sync' : 'sync of the folder', path, errno)
}
