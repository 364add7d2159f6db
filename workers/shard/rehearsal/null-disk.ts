/**
 * A disk that has no files, and forgets what it is given.
 * Runs on: shard worker. Touches: nothing.
 */
import type { Disk } from '../../shared/disk.js'

const nothing = (): undefined => undefined
const zero = (): number => 0
const plenty = (): number => 2 ** 50

export function createNullDisk(): Disk {
  return {
    appendsDirectly: false,
    open: zero,
    openDirect: nothing,
    close: nothing,
    write: nothing,
    writev: nothing,
    append: nothing,
    read: zero,
    sync: nothing,
    syncFolder: nothing,
    size: zero,
    sizeOf: zero,
    timesOf: () => ({ createdMs: Date.now(), modifiedMs: Date.now() }),
    setModified: nothing,
    truncate: nothing,
    makeFolder: nothing,
    list: () => [],
    rename: nothing,
    remove: nothing,
    removeFolder: nothing,
    exists: () => false,
    freeBytes: plenty,
    totalBytes: plenty,
    wholeFileSystem: nothing,
  }
}
