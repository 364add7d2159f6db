/**
 * Keeps a thread from changing the data folder once broker.lock was removed, or taken by another broker.
 * Runs on: the shard, sync and metadata workers. Touches: broker.lock (reads), the thread's disk.
 */
import { readFileSync, statSync } from 'node:fs'
import { brokerLockName } from '#core/base/config/broker-meta.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type Disk, systemErrorCode } from './disk.js'
import { parseHolder, sharesProcessTable } from './lock-holder.js'

/**
 * A check costs one stat. After taking the lock, another broker needs far longer than this before it reads a journal.
 */
const checkIntervalMs = 1

const goneCodes: readonly (string | undefined)[] = ['ENOENT', 'ENOTDIR', 'ESTALE']

/** Call it after this broker has taken the lock, and before the thread changes a file. */
export function fenceDisk(disk: Disk, folder: string): void {
  const path = `${folder}/${brokerLockName}`
  if (disk.isReal !== true || disk.fence !== undefined || !disk.exists(path)) return
  const fence = new LockFence(path)
  disk.fence = () => fence.check()
}

class LockFence {
  private readonly path: string
  private readonly text: string
  /** The file's inode and change time when it last held `text`. */
  private inode = -1
  private changedMs = -1
  private nextCheckMs = 0
  private loss: StreamBusError | undefined

  constructor(path: string) {
    this.path = path
    this.text = readFileSync(path, 'utf8')
    // A broker that was paused during its start may have lost the lock already.
    const holder = parseHolder(this.text)
    if (holder.pid !== process.pid || !sharesProcessTable(holder)) this.loss = lossOf(path)
  }

  /** Once it has thrown it always throws, because another broker may have written meanwhile. */
  check(): void {
    const nowMs = performance.now()
    if (this.loss === undefined && nowMs >= this.nextCheckMs) {
      this.nextCheckMs = nowMs + checkIntervalMs
      if (this.isLost()) this.loss = lossOf(this.path)
    }
    if (this.loss !== undefined) throw this.loss
  }

  private isLost(): boolean {
    try {
      const { ino, ctimeMs } = statSync(this.path)
      if (ino === this.inode && ctimeMs === this.changedMs) return false
      if (readFileSync(this.path, 'utf8') !== this.text) return true
      this.inode = ino
      this.changedMs = ctimeMs
      return false
    } catch (error) {
      // Other errors, such as running out of descriptors, don't mean that the lock is lost.
      return goneCodes.includes(systemErrorCode(error))
    }
  }
}

function lossOf(path: string): StreamBusError {
  return new StreamBusError('KAFKA_STORAGE_ERROR', `${path} was removed, or another broker took it`, {
    remedy: 'Make sure that no other broker uses this data folder, then restart the broker.',
  })
}
