/**
 * The only file interface for all workers: synchronous, positioned, and replaceable by a test double that loses writes.
 * Runs on: every worker, and recovery. Touches: files. Never: the main thread's event loop.
 *
 * A durable write is on the medium when it returns. Linux provides that with O_DSYNC. Windows has no such flag, and
 * macOS's doesn't reach the drive, so there each write to a 'durable-write' file is followed by a sync. `durableWrite`
 * names the method in use.
 */
import {
  closeSync,
  constants,
  existsSync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  unlinkSync,
  utimesSync,
  writeSync,
  writevSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { pathToFileURL } from 'node:url'
import { getSystemErrorMap } from 'node:util'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { BackgroundFreeing } from './background-freeing.js'
import { DirectAppend, directAlignment, minDirectBytes } from './direct-append.js'
import { measureDisk } from './measure-disk.js'
import { openWholeFileSystem, type WholeFileSystem } from './whole-file-system.js'
import { applyInjectedFaults } from './injected-faults.js'

export { directAlignment } from './direct-append.js'

/** A descriptor. */
export type FileHandle = number

/**
 * read: must exist. read-write: must exist. create: read-write, made if missing. create-new: fails if it exists.
 * durable-write: read-write, must exist, and each write is on the medium when it returns.
 */
export type OpenMode = 'read' | 'read-write' | 'create' | 'create-new' | 'durable-write'
export type DirectMode = 'read-write' | 'durable-write'

/** In ms since 1970. */
export interface FileTimes {
  /** Where the file system doesn't record it, the same as `modifiedMs`. */
  readonly createdMs: number
  readonly modifiedMs: number
}

/** Every method throws KAFKA_STORAGE_ERROR with operation and path; `systemErrorCode` tells ENOSPC from EIO. */
export interface Disk {
  open(path: string, mode: OpenMode): FileHandle
  /**
   * Opens the file in `mode` for direct I/O. Returns undefined if that isn't possible with the alignment of `memory`,
   * or the file has no whole block. Written bytes must start at a multiple of `directAlignment` from the start of
   * `memory`, and position and length must be such multiples too. Overwrites the first block of `memory`.
   */
  openDirect(path: string, memory: Uint8Array, mode: DirectMode): FileHandle | undefined
  close(file: FileHandle): void
  /** Writes all of `bytes`; a short count is continued. */
  write(file: FileHandle, bytes: Uint8Array, position: number): void
  /** Writes all views one after the other; a short count is continued. */
  writev(file: FileHandle, views: readonly Uint8Array[], position: number): void
  /**
   * Like writev, at the end of the file. Large appends bypass the page cache if `appendsDirectly` is set and the system
   * and file system support it. After a failure, any part of the data may have been written.
   */
  append(file: FileHandle, views: readonly Uint8Array[], position: number): void
  appendsDirectly: boolean
  /** If set, the space of a large file that is removed or replaced comes free a little after the call has returned. */
  freesInBackground?: boolean
  /**
   * If set, a call that finds no free descriptor reports it here once, and waits for one. Other threads open and close
   * descriptors all the time, so a shortage doesn't mean that the disk has failed. Unset during startup, when nothing
   * frees any.
   */
  onNoDescriptor?: ((error: StreamBusError) => void) | undefined
  /** True if the paths are real ones, which the operating system can lock. */
  readonly isReal?: boolean
  /**
   * If set, it is called before files are changed and after each write, and throws if another broker owns the folder.
   */
  fence?: (() => void) | undefined
  /** Reads until `into` is full or the file ends. Returns the number of bytes read. */
  read(file: FileHandle, into: Uint8Array, position: number): number
  /** Data, and the length if it changed, are on the medium when it returns. */
  sync(file: FileHandle): void
  /** New, renamed and removed names of the folder are on the medium when it returns. */
  syncFolder(path: string): void
  size(file: FileHandle): number
  sizeOf(path: string): number
  timesOf(path: string): FileTimes
  setModified(path: string, timeMs: number): void
  truncate(file: FileHandle, sizeBytes: number): void
  /** Also creates all missing parent folders. */
  makeFolder(path: string): void
  /** The names in a folder, in ascending order. */
  list(path: string): string[]
  rename(from: string, to: string): void
  remove(path: string): void
  /**
   * Removes a folder and its contents, if it exists. For a symbolic link, it removes the link and empties the target,
   * but keeps the target folder because that may be a mount point.
   */
  removeFolder(path: string): void
  exists(path: string): boolean
  /** What an unprivileged process may still write to the file system that holds `path`. */
  freeBytes(path: string): number
  /** The size of the file system that holds `path`. */
  totalBytes(path: string): number
  /** Returns the file system that holds `folder`, if it can be synced as a whole and reliably reports the result. */
  wholeFileSystem(folder: string): WholeFileSystem | undefined
}

/** How a write to a 'durable-write' file reaches the medium on this system. */
export const durableWrite: 'O_DSYNC' | 'write + sync' =
  constants.O_DSYNC === undefined || process.platform === 'darwin' ? 'write + sync' : 'O_DSYNC'

/** One call takes at most this many views (IOV_MAX on Linux, macOS and the BSDs). */
export const maxViewsPerWrite = 1024

/** The code of the system's error (`ENOSPC`, `EIO`, `ENOENT`, ...) behind what a Disk threw, if there is one. */
export function systemErrorCode(error: unknown): string | undefined {
  for (let at = error; typeof at === 'object' && at !== null; at = (at as { cause?: unknown }).cause) {
    const { code, errno } = at as { code?: unknown; errno?: unknown }
    if (typeof code === 'string' && errno !== undefined) return code
  }
  return undefined
}

/** Returns the positive errno behind what a Disk threw, or 0 if there is none. */
export function systemErrno(error: unknown): number {
  for (let at = error; typeof at === 'object' && at !== null; at = (at as { cause?: unknown }).cause) {
    const { errno } = at as { errno?: unknown }
    if (typeof errno === 'number') return Math.abs(errno)
  }
  return 0
}

const descriptorPollMs = 10
const neverWoken = new Int32Array(new SharedArrayBuffer(4))

function removeAll(path: string): void {
  rmSync(path, { recursive: true, force: true })
}

const openFlags: Readonly<Record<OpenMode, number>> = {
  read: constants.O_RDONLY,
  'read-write': constants.O_RDWR,
  create: constants.O_RDWR | constants.O_CREAT,
  'create-new': constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
  'durable-write': constants.O_RDWR | (durableWrite === 'O_DSYNC' ? constants.O_DSYNC : 0),
}

const remedies: Readonly<Record<string, string>> = {
  ENOSPC: 'Free space on that disk, or shorten retention; then restart the broker.',
  EDQUOT: "Raise the quota of the broker's user, or shorten retention; then restart the broker.",
  EACCES: "Give the broker's user permission to read and write there.",
  EPERM: "Give the broker's user permission to read and write there.",
  EROFS: 'Mount the file system writable.',
  EMFILE: 'Raise the limit of open files (LimitNOFILE= of systemd, ulimit -n) and restart the broker.',
  ENFILE: "Raise the system's limit of open files and restart the broker.",
  ENOENT: 'Restore the file, or correct the path.',
}

/**
 * To observe, lose or shorten writes, a test double extends this class and overrides `rawWrite`, which sees every byte
 * written to a file.
 */
export class RealDisk implements Disk {
  private readonly paths = new Map<FileHandle, string>()
  private readonly syncAfterWrite = new Set<FileHandle>()
  /** Direct I/O handles for the same files. Undefined if opening one was tried and isn't possible. */
  private readonly direct = new Map<FileHandle, FileHandle | undefined>()
  private readonly directAppend = new DirectAppend()
  private readonly freeing = new BackgroundFreeing()
  appendsDirectly = false
  freesInBackground = false
  onNoDescriptor: ((error: StreamBusError) => void) | undefined
  readonly isReal = true
  fence: (() => void) | undefined

  /** Makes one positioned system call. Returns the number of bytes written, which may be fewer than were given. */
  protected rawWrite(file: FileHandle, views: readonly Uint8Array[], position: number): number {
    if (views.length === 1) {
      const only = views[0]!
      return writeSync(file, only, 0, only.byteLength, position)
    }
    return writevSync(file, views, position)
  }

  open(path: string, mode: OpenMode): FileHandle {
    const file = this.attempt(`open (${mode})`, path, () => openSync(path, openFlags[mode], 0o640))
    this.paths.set(file, path)
    if (mode === 'durable-write' && durableWrite !== 'O_DSYNC') this.syncAfterWrite.add(file)
    return file
  }

  openDirect(path: string, memory: Uint8Array, mode: DirectMode): FileHandle | undefined {
    if (durableWrite !== 'O_DSYNC' || constants.O_DIRECT === undefined) return undefined
    let file: FileHandle | undefined
    try {
      file = openSync(path, openFlags[mode] | constants.O_DIRECT)
      // Test with a read, because a file system may reject the flag only on use, and reads need the same memory
      // alignment.
      if (readSync(file, memory, 0, directAlignment, 0) === directAlignment) {
        this.paths.set(file, path)
        return file
      }
    } catch {
      // Direct I/O isn't possible. The caller writes through the page cache, and any other problem shows up there.
    }
    if (file !== undefined) closeSync(file)
    return undefined
  }

  close(file: FileHandle): void {
    const path = this.pathOf(file)
    this.paths.delete(file)
    this.syncAfterWrite.delete(file)
    const direct = this.direct.get(file)
    this.direct.delete(file)
    if (direct !== undefined) this.close(direct)
    this.attempt('close', path, () => closeSync(file))
  }

  write(file: FileHandle, bytes: Uint8Array, position: number): void {
    this.writeAll(file, [bytes], position)
  }

  writev(file: FileHandle, views: readonly Uint8Array[], position: number): void {
    this.writeAll(file, views, position)
  }

  append(file: FileHandle, views: readonly Uint8Array[], position: number): void {
    const isMuch = this.appendsDirectly && lengthOf(views) >= minDirectBytes
    const direct = isMuch ? this.directOf(file, position) : undefined
    if (direct === undefined) return this.writeAll(file, views, position)
    this.directAppend.append(views, position, {
      direct: (bytes, at) => this.writeOnce(direct, bytes, at),
      cached: (bytes, at) => this.writeAll(file, [bytes], at),
    })
  }

  /** Direct I/O is tried once the file has a whole block to read. */
  private directOf(file: FileHandle, sizeBytes: number): FileHandle | undefined {
    if (sizeBytes < directAlignment || this.direct.has(file)) return this.direct.get(file)
    const opened = this.openDirect(this.pathOf(file), this.directAppend.memory, 'read-write')
    this.direct.set(file, opened)
    return opened
  }

  private writeOnce(file: FileHandle, bytes: Uint8Array, position: number): number {
    this.fence?.()
    try {
      return this.rawWrite(file, [bytes], position)
    } catch (error) {
      // The file system requires more than block alignment, so fall back to the page cache.
      if (systemErrorCode(error) === 'EINVAL') return 0
      throw storageError(`write at ${position}`, this.pathOf(file), error)
    }
  }

  private writeAll(file: FileHandle, views: readonly Uint8Array[], position: number): void {
    this.fence?.()
    try {
      let at = position
      for (let first = 0; first < views.length; first += maxViewsPerWrite) {
        const part = views.length <= maxViewsPerWrite ? views : views.slice(first, first + maxViewsPerWrite)
        at += writeInParts(part, at, (rest, from) => this.rawWrite(file, rest, from))
      }
      if (this.syncAfterWrite.has(file)) fsyncSync(file)
    } catch (error) {
      throw storageError(`write at ${position}`, this.pathOf(file), error)
    }
    // A broker that took over the folder during the write may have missed it, so the write must not be acknowledged.
    this.fence?.()
  }

  read(file: FileHandle, into: Uint8Array, position: number): number {
    try {
      let done = 0
      while (done < into.byteLength) {
        const count = readSync(file, into, done, into.byteLength - done, position + done)
        if (count === 0) break
        done += count
      }
      return done
    } catch (error) {
      throw storageError(`read of ${into.byteLength} bytes at ${position}`, this.pathOf(file), error)
    }
  }

  sync(file: FileHandle): void {
    try {
      fdatasyncSync(file)
    } catch (error) {
      throw storageError('sync', this.pathOf(file), error)
    }
  }

  syncFolder(path: string): void {
    // Windows can't open folders, and NTFS journals names by itself.
    if (process.platform === 'win32') return
    this.attempt('sync of the folder', path, () => {
      const folder = openSync(path, constants.O_RDONLY)
      try {
        fsyncSync(folder)
      } finally {
        closeSync(folder)
      }
    })
  }

  size(file: FileHandle): number {
    return this.attempt('stat', this.pathOf(file), () => fstatSync(file).size)
  }

  sizeOf(path: string): number {
    return this.attempt('stat', path, () => statSync(path).size)
  }

  timesOf(path: string): FileTimes {
    const { birthtimeMs, mtimeMs } = this.attempt('stat', path, () => statSync(path))
    return { createdMs: birthtimeMs > 0 ? Math.min(birthtimeMs, mtimeMs) : mtimeMs, modifiedMs: mtimeMs }
  }

  setModified(path: string, timeMs: number): void {
    this.attempt('set the time of', path, () => utimesSync(path, timeMs / 1000, timeMs / 1000))
  }

  truncate(file: FileHandle, sizeBytes: number): void {
    this.fence?.()
    this.attempt(`truncate to ${sizeBytes} bytes`, this.pathOf(file), () => ftruncateSync(file, sizeBytes))
  }

  makeFolder(path: string): void {
    this.attempt('make the folder', path, () => makeFolders(path))
  }

  list(path: string): string[] {
    return this.attempt('list', path, () => readdirSync(path).sort())
  }

  rename(from: string, to: string): void {
    this.fence?.()
    this.attempt(`rename to ${to}`, from, () => this.free(to, () => renameSync(from, to)))
  }

  remove(path: string): void {
    this.fence?.()
    this.attempt('remove', path, () => this.free(path, () => unlinkSync(path)))
  }

  removeFolder(path: string): void {
    this.fence?.()
    this.attempt('remove the folder', path, () => {
      const isLink = lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() === true
      if (isLink && existsSync(path)) for (const name of readdirSync(path)) removeAll(`${path}/${name}`)
      this.free(path, () => removeAll(path))
    })
  }

  private free(path: string, remove: () => void): void {
    if (this.freesInBackground) this.freeing.around(path, remove)
    else remove()
  }

  exists(path: string): boolean {
    return existsSync(path)
  }

  freeBytes(path: string): number {
    return this.attempt('ask for free space', path, () => measureDisk(path).freeBytes)
  }

  totalBytes(path: string): number {
    return this.attempt('ask for its size', path, () => measureDisk(path).totalBytes)
  }

  wholeFileSystem(folder: string): WholeFileSystem | undefined {
    return openWholeFileSystem(folder)
  }

  private pathOf(file: FileHandle): string {
    return this.paths.get(file) ?? `descriptor ${file}`
  }

  /**
   * A call that failed for lack of a descriptor can be retried, because it did nothing or only something that is safe
   * to repeat.
   */
  private attempt<T>(operation: string, path: string, call: () => T): T {
    for (let isFirst = true; ; isFirst = false) {
      try {
        return call()
      } catch (cause) {
        const error = storageError(operation, path, cause)
        if (this.onNoDescriptor === undefined || !lacksDescriptor(cause)) throw error
        if (isFirst) this.onNoDescriptor(error)
        Atomics.wait(neverWoken, 0, 0, descriptorPollMs)
      }
    }
  }
}

/** Node's recursive mkdir loops forever below /proc, which reports the parent as missing even though it exists. */
function makeFolders(path: string): void {
  if (existsSync(path) && statSync(path).isDirectory()) return
  const parent = dirname(path)
  if (parent !== path) makeFolders(parent)
  try {
    mkdirSync(path, { mode: 0o750 })
  } catch (error) {
    // Another thread may have been faster.
    if (!existsSync(path) || !statSync(path).isDirectory()) throw error
  }
}

function lacksDescriptor(error: unknown): boolean {
  const code = systemErrorCode(error)
  return code === 'EMFILE' || code === 'ENFILE'
}

function storageError(operation: string, path: string, error: unknown): StreamBusError {
  const text = error instanceof Error ? error.message : String(error)
  const remedy = remedies[systemErrorCode(error) ?? '']
  return new StreamBusError('KAFKA_STORAGE_ERROR', `${path}: ${operation} failed: ${text}`, {
    cause: error,
    ...(remedy === undefined ? {} : { remedy }),
  })
}

/**
 * Builds the error for another thread's failed disk call. `errno` is the system's error number, or 0 if there is none.
 */
export function storageErrorOf(operation: string, path: string, errno: number): StreamBusError {
  const [code, text] = getSystemErrorMap().get(-errno) ?? ['the disk refused it', '']
  const remedy = remedies[code]
  const message = `${path}: ${operation} failed: ${text === '' ? code : `${code}: ${text}`}`
  return new StreamBusError('KAFKA_STORAGE_ERROR', message, remedy === undefined ? {} : { remedy })
}

/** Calls `write` until everything is written, and returns the total. A short count isn't an error. */
export function writeInParts(
  views: readonly Uint8Array[],
  position: number,
  write: (rest: readonly Uint8Array[], position: number) => number,
): number {
  const total = lengthOf(views)
  let written = 0
  let rest = views
  while (written < total) {
    const count = write(rest, position + written)
    // A write that makes no progress and reports no error would be retried forever.
    if (count <= 0) throw new Error(`the system took ${count} of ${total - written} bytes`)
    written += count
    if (written < total) rest = dropFirst(rest, count)
  }
  return total
}

function lengthOf(views: readonly Uint8Array[]): number {
  let total = 0
  for (const view of views) total += view.byteLength
  return total
}

/** What is left of `views` after their first `count` bytes. */
function dropFirst(views: readonly Uint8Array[], count: number): readonly Uint8Array[] {
  let index = 0
  let skip = count
  while (skip >= views[index]!.byteLength) skip -= views[index++]!.byteLength
  const rest = views.slice(index)
  rest[0] = rest[0]!.subarray(skip)
  return rest
}

export function createDisk(): Disk {
  return new RealDisk()
}

/**
 * The disk options that a worker is started with. Tests pass the path of a module that exports another `createDisk`.
 */
export interface DiskChoice {
  readonly diskModule?: string | undefined
  /** The fault board, with `chaos: true`. */
  readonly faults?: SharedArrayBuffer | undefined
}

/** The disk that the worker is to use: the real one, or that of the module named in its workerData. */
export async function loadDisk(choice: DiskChoice | undefined): Promise<Disk> {
  const disk = choice?.diskModule === undefined ? createDisk() : await diskOfModule(choice.diskModule)
  if (choice?.faults === undefined) return disk
  return applyInjectedFaults(choice.faults, disk)
}

async function diskOfModule(path: string): Promise<Disk> {
  const loaded = (await import(path.startsWith('file:') ? path : pathToFileURL(path).href)) as {
    createDisk?: () => Disk
  }
  if (loaded.createDisk === undefined) {
    throw new StreamBusError('USAGE', `the disk module ${path} exports no createDisk()`)
  }
  return loaded.createDisk()
}
