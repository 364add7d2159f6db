/**
 * Syncs everything on a file system at once, where Linux reliably reports whether that worked.
 * Runs on: sync worker. Touches: a descriptor of the folder, libc through the optional package koffi.
 *
 * The manual promises the same as an fsync of every file (docs/internals/decisions/0012). Since Linux 5.17 it also
 * returns an error if any write failed since the descriptor was opened or last synced. Older kernels hide some errors,
 * and other file systems promise less, so there files are synced one by one.
 */
import { closeSync, constants, fsyncSync, openSync, statfsSync, statSync } from 'node:fs'
import { release } from 'node:os'
import { libcFunction } from './libc.js'

/** A file system that can be synced as a whole. */
export interface WholeFileSystem {
  /** Whether `path` is on this file system. False for a path that doesn't exist. */
  holds(path: string): boolean
  /**
   * When this returns, all data and names written before are on the medium. Throws if something wasn't written, even
   * another program's data. Never call it again after that: the error is reported only once, and may concern a file
   * whose sync nobody has requested yet.
   */
  sync(): void
}

/** f_type of ext2 to ext4, XFS and Btrfs. */
const reliableTypes = new Set([0xef53, 0x58465342, 0x9123683e])

/** Undefined where a whole sync can't be relied upon. */
export function openWholeFileSystem(folder: string): WholeFileSystem | undefined {
  if (process.platform !== 'linux' || !reportsErrors(release())) return undefined
  try {
    if (!reliableTypes.has(statfsSync(folder).type)) return undefined
    const syncfs = libcFunction('int syncfs(int)')
    return syncfs && new LinuxFileSystem(folder, (file) => (syncfs.call(file) === 0 ? 0 : syncfs.errno()))
  } catch {
    return undefined
  }
}

/**
 * Whether this version of Linux reports all that syncfs could not write. 5.8 reports failed writes of data, but the
 * errors of the file system's own step, such as writing its log, need commits 5679897eb104 and 2d86293c7075.
 * Some older kernels have those too, but a distribution's version doesn't show that.
 */
export function reportsErrors(version: string): boolean {
  const [, major, minor] = /^(\d+)\.(\d+)/.exec(version) ?? []
  return Number(major) > 5 || (Number(major) === 5 && Number(minor) >= 17)
}

class LinuxFileSystem implements WholeFileSystem {
  private readonly folder: string
  private readonly file: number
  private readonly device: number
  private readonly syncfs: (file: number) => number

  constructor(folder: string, syncfs: (file: number) => number) {
    this.folder = folder
    // The descriptor stays open for the life of the process, because errors are reported to descriptors that were open
    // when they happened.
    this.file = openSync(folder, constants.O_RDONLY)
    this.device = statSync(folder).dev
    this.syncfs = syncfs
    // Find out now if the call is missing or forbidden (seccomp).
    const errno = this.syncfs(this.file)
    if (errno === 0) return
    closeSync(this.file)
    throw new Error(`syncfs of ${folder} failed with error ${errno}`)
  }

  holds(path: string): boolean {
    return statSync(path, { throwIfNoEntry: false })?.dev === this.device
  }

  sync(): void {
    const errno = this.syncfs(this.file)
    if (errno !== 0) throw new Error(`syncfs of ${this.folder} failed with error ${errno}`)
    // ext4 without a journal flushes the drive before it writes inodes and bitmaps; this flushes it once more.
    fsyncSync(this.file)
  }
}
