/**
 * Queues the settler's tasks for the sync thread. While nothing waits for the round, syncs are sent one at a time with
 * pauses, because each one slows concurrent commits.
 * Runs on: shard worker. Touches: the sync thread's mailbox.
 */
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { storageErrorOf } from '../shared/disk.js'
import type { SyncWork } from '../shared/segmented-log/sync-list.js'
import type { SyncPort } from './sync-port.js'

/**
 * The pause between two syncs while the journal has space. Syncing 64 files back to back makes one commit in a hundred
 * take 4 ms. With 2 ms or more between them, commits take as long as without any sync.
 */
const syncPauseMs = 3
/**
 * More syncs than this are sent together, as one call of the sync thread, because topics that sync every second can't
 * wait long.
 */
const maxPacedSyncs = 100

export type SyncTask = { readonly work: SyncWork; readonly whenDone?: () => void } | { readonly publish: string }

export class SyncTaskQueue {
  private readonly syncPort: SyncPort
  private readonly waiting = new Map<number, SyncTask>()
  private unsent: SyncTask[] = []
  /** The earliest time for the next sync, unless there is pressure. */
  private nextSyncMs = Number.NEGATIVE_INFINITY

  constructor(syncPort: SyncPort) {
    this.syncPort = syncPort
  }

  get isDone(): boolean {
    return this.waiting.size === 0 && this.unsent.length === 0
  }

  /** When to call `send` again. Infinity while replies are pending, because they wake the shard. */
  get nextMs(): number {
    return this.waiting.size === 0 && this.unsent.length > 0 ? this.nextSyncMs : Number.POSITIVE_INFINITY
  }

  /** The task is sent by the next call of `send`. */
  add(task: SyncTask): void {
    this.unsent.push(task)
  }

  /** If the mailbox is full, the rest is sent in the next turn. While `isCalm`, tasks are sent one at a time. */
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

  /** Returns the task that the sync thread has answered, or undefined if the token isn't ours. */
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
