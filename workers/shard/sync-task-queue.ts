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
const maxPacedSyncs = 100

export type SyncTask = { readonly work: SyncWork; readonly whenDone?: () => void } | { readonly publish: string }

export class SyncTaskQueue {
  private readonly syncPort: SyncPort
  private readonly waiting = new Map<number, SyncTask>()
  private unsent: SyncTask[] = []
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
  add(task: SyncTask): void {
    this.unsent.push(task)
  }

  /** The mailbox may be full; what did not fit goes at the next turn. While it is calm, one goes at a time. */
  send(nowMs: number, isCalm: boolean): void {
    const isPaced = isCalm && this.unsent.length <= maxPacedSyncs
    if (isPaced && (this.waiting.size > 0 || this.isTooSoon(nowMs))) return
    const most = isPaced ? Math.min(1, this.unsent.length) : this.unsent.length
    let sent = 0
    while (sent < most) {
      const task = this.unsent[sent]!
      const token = 'publish' in task ? this.syncPort.publish(task.publish) : this.syncPort.sync(task.work)
      if (token === 0) break
      this.waiting.set(token, task)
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
  take(token: number): SyncTask | undefined {
    const task = this.waiting.get(token)
    this.waiting.delete(token)
    return task
  }
}

export function errorOf(task: SyncTask, errno: number): StreamBusError {
  if ('publish' in task) return storageErrorOf('replacement', task.publish, errno)
  const { kind, path } = task.work
  return storageErrorOf(kind === 'file' ? 'sync' : 'sync of the folder', path, errno)
}
