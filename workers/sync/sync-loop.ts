/**
 * Does the shards' work that may block on the disk: syncs, renames, and zero-filling ahead of the journals. Many
 * pending syncs become one sync of the file system (many-files), where that is reliable.
 * Runs on: sync worker. Touches: files through Disk, the shards' mailboxes.
 * Only this thread syncs segments: Linux reports a write-back error once per open file, so one thread must see it.
 */
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { assert } from '#core/base/errors/assert.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { SyncReply, SyncRequest, SyncType } from '#core/threads/mailbox/sync-frames.js'
import { Doorbell } from '#core/threads/ring/doorbell.js'
import { RingConsumer, RingProducer } from '#core/threads/ring/ring.js'
import { type Disk, systemErrno, systemErrorCode } from '../shared/disk.js'
import { fillWithZeros } from '../shared/journal-file.js'
import { publishFile } from '../shared/publish-file.js'
import { SyncfsPolicy, type SyncfsPolicyOptions } from './syncfs-policy.js'

export interface SyncMailbox {
  readonly requests: SharedArrayBuffer
  readonly replies: SharedArrayBuffer
  readonly shardDoorbell: SharedArrayBuffer
}

/** A file or folder that a shard asked to be synced. */
interface SyncTask {
  readonly token: number
  readonly type: number
  readonly path: string
}

/** How many tasks are taken from a mailbox at a time. */
const maxSyncTasks = 4096

export class SyncLoop {
  private readonly disk: Disk
  private readonly manyFiles: SyncfsPolicy
  private readonly ports: readonly SyncPortAdapter[]

  constructor(disk: Disk, mailboxes: readonly SyncMailbox[], options: Omit<SyncfsPolicyOptions, 'disk'>) {
    this.disk = disk
    this.manyFiles = new SyncfsPolicy({ ...options, disk })
    this.ports = mailboxes.map((mailbox) => new SyncPortAdapter(mailbox))
  }

  /** Returns true if all paths are on the medium. */
  syncMany(paths: readonly string[]): boolean {
    return this.manyFiles.sync(paths)
  }

  hasWork(): boolean {
    return this.ports.some((port) => port.hasWork())
  }

  /** Serves one request of each shard in turn, or many at once. Returns how many it served. */
  step(): number {
    let count = 0
    for (const port of this.ports) count += this.stepPort(port)
    return count
  }

  private stepPort(port: SyncPortAdapter): number {
    const { syncTasks, requests } = port
    const isOtherNext = port.takeSyncTasks()
    if (syncTasks.length > 0 && this.manyFiles.sync(syncTasks.map(({ path }) => path))) {
      for (const { token } of syncTasks) port.answer(token, done)
      return syncTasks.splice(0).length
    }
    const task = syncTasks.shift()
    if (task !== undefined) {
      port.answer(
        task.token,
        attempt(() => this.syncIfThere(task)),
      )
      return 1
    }
    // Ignore anything that has arrived since, because it may be a sync task.
    if (!isOtherNext) return 0
    requests.next()
    const token = port.token
    const outcome = attempt(() => this.execute(requests))
    requests.release()
    port.answer(token, outcome)
    return 1
  }

  private execute(requests: RingConsumer): void {
    if (requests.type === SyncType.publish) return publishFile(this.disk, pathIn(requests))
    assert(requests.type === SyncType.fill, 'the sync thread takes a request for one of another kind')
    const at = requests.bodyPosition
    const file = requests.view.getUint32(at + SyncRequest.fileAt, true)
    fillWithZeros(
      this.disk,
      file,
      requests.view.getFloat64(at + SyncRequest.startAt, true),
      requests.view.getFloat64(at + SyncRequest.endAt, true),
    )
    this.disk.sync(file)
  }

  /**
   * Retention or a topic deletion may have removed the path, or be removing it right now. A path that is gone needs no
   * sync.
   */
  private syncIfThere(task: SyncTask): void {
    if (!this.disk.exists(task.path)) return
    try {
      this.syncPath(task)
    } catch (error) {
      if (systemErrorCode(error) !== 'ENOENT') throw error
    }
  }

  private syncPath({ type, path }: SyncTask): void {
    if (type === SyncType.folder) return this.disk.syncFolder(path)
    const file = this.disk.open(path, 'read-write')
    try {
      this.disk.sync(file)
    } finally {
      this.disk.close(file)
    }
  }
}

interface Outcome {
  /** 0 for success. */
  readonly code: number
  readonly errno: number
}

const done: Outcome = { code: 0, errno: 0 }

function attempt(act: () => void): Outcome {
  try {
    act()
    return done
  } catch (error) {
    return { code: StreamBusError.from(error).code, errno: systemErrno(error) }
  }
}

function pathIn({ view, bytes, bodyPosition: at }: RingConsumer): string {
  const length = view.getUint32(at + SyncRequest.pathLengthAt, true)
  return decodeUtf8(bytes, at + SyncRequest.pathAt, at + SyncRequest.pathAt + length)
}

class SyncPortAdapter {
  readonly requests: RingConsumer
  /** Tasks that are taken from the ring but not done yet. They are older than anything in the ring. */
  readonly syncTasks: SyncTask[] = []
  private readonly replies: RingProducer
  private readonly doorbell: Doorbell

  constructor(mailbox: SyncMailbox) {
    this.requests = new RingConsumer(mailbox.requests)
    this.replies = new RingProducer(mailbox.replies)
    this.doorbell = new Doorbell(mailbox.shardDoorbell)
  }

  hasWork(): boolean {
    return this.syncTasks.length > 0 || !this.requests.isEmpty()
  }

  /** The token of the ring's current request. */
  get token(): number {
    return this.requests.view.getUint32(this.requests.bodyPosition + SyncRequest.tokenAt, true)
  }

  /**
   * Takes file and folder syncs from the ring, up to the first request of another kind. Returns true if such a request
   * is next.
   */
  takeSyncTasks(): boolean {
    const { requests, syncTasks } = this
    while (syncTasks.length < maxSyncTasks && requests.next()) {
      const { type } = requests
      if (type !== SyncType.file && type !== SyncType.folder) {
        requests.retry()
        return true
      }
      syncTasks.push({ token: this.token, type, path: pathIn(requests) })
      requests.release()
    }
    return false
  }

  /**
   * The reply always fits: replies are smaller than requests, both rings have the same size, and a shard takes its
   * replies before it sends more.
   */
  answer(token: number, { code, errno }: Outcome): void {
    const at = this.replies.claim(1, SyncReply.sizeBytes)
    if (at < 0) throw new StreamBusError('UNKNOWN_SERVER_ERROR', 'the sync reply ring is full')
    this.replies.view.setUint32(at + SyncReply.tokenAt, token, true)
    this.replies.view.setInt32(at + SyncReply.errorAt, code, true)
    this.replies.view.setUint32(at + SyncReply.errnoAt, errno, true)
    this.replies.publish()
    this.doorbell.ring()
  }
}
