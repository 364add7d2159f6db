/**
 * Small files that are replaced as a whole: written under a temporary name, synced, then renamed.
 * Runs on: the shard that owns the partition. Touches: the partition's small files; the sync thread does the sync.
 *
 * The rename happens when the sync is reported, so that a name never refers to bytes that may be lost.
 */
import type { Disk } from '../disk.js'
import type { SyncList, SyncWork } from './sync-list.js'

export const temporarySuffix = '.tmp'

export class ReplacedFiles {
  private readonly disk: Disk
  private readonly folder: string
  private readonly syncs: SyncList
  /** The latest version of each file whose replacement is pending. */
  private readonly latest = new Map<string, number>()
  private counter = 0

  constructor(disk: Disk, folder: string, syncs: SyncList) {
    this.disk = disk
    this.folder = folder
    this.syncs = syncs
  }

  /**
   * Replaces `name`. The new content appears once it and everything in `needs` are synced, and then `whenThere` runs.
   */
  replace(name: string, bytes: Uint8Array, whenThere?: () => void, needs: readonly SyncWork[] = []): void {
    const version = ++this.counter
    const temporary = `${this.folder}/${name}.${version}${temporarySuffix}`
    const file = this.disk.open(temporary, 'create')
    try {
      this.disk.write(file, bytes, 0)
    } finally {
      this.disk.close(file)
    }
    this.latest.set(name, version)
    let unsynced = 1 + needs.length
    const renameIfReady = (): void => {
      if (--unsynced > 0 || !this.disk.exists(temporary)) return
      if (this.latest.get(name) !== version) {
        this.disk.remove(temporary)
        return
      }
      this.latest.delete(name)
      this.disk.rename(temporary, `${this.folder}/${name}`)
      this.syncs.mark(this.folder, 'folder', whenThere)
    }
    for (const { path, kind } of needs) this.syncs.mark(path, kind, renameIfReady)
    this.syncs.mark(temporary, 'file', renameIfReady)
  }

  /** Cancels the pending replacement of `name`. */
  cancel(name: string): void {
    this.latest.delete(name)
  }
}

/** The whole content of a small file. */
export function readWhole(disk: Disk, path: string): Uint8Array {
  const file = disk.open(path, 'read')
  try {
    const bytes = new Uint8Array(disk.size(file))
    return bytes.subarray(0, disk.read(file, bytes, 0))
  } finally {
    disk.close(file)
  }
}

/**
 * Writes a small file at once, for the sync thread to sync later. Use it only for names that nothing relied on before.
 * An empty file isn't truncated, because ext4 writes a truncated file to disk on close, which blocks for a millisecond
 * or two.
 */
export function writeWhole(disk: Disk, path: string, bytes: Uint8Array): void {
  const file = disk.open(path, 'create')
  try {
    if (disk.size(file) > 0) disk.truncate(file, 0)
    disk.write(file, bytes, 0)
  } finally {
    disk.close(file)
  }
}

export function syncFile(disk: Disk, path: string): void {
  const file = disk.open(path, 'read-write')
  try {
    disk.sync(file)
  } finally {
    disk.close(file)
  }
}

/** Replaces a file without the sync thread. The caller syncs the folder. */
export function replaceNow(disk: Disk, path: string, bytes: Uint8Array): void {
  writeWhole(disk, path + temporarySuffix, bytes)
  syncFile(disk, path + temporarySuffix)
  disk.rename(path + temporarySuffix, path)
}
