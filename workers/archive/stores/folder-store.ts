/**
 * An object store in a folder, which may be a network mount. Each object is a file.
 * Runs on: the archive worker. Touches: the folder, through libuv's threads. Only `put` creates anything.
 */
import { randomBytes } from 'node:crypto'
import type { Dir } from 'node:fs'
import { chmod, type FileHandle, lstat, mkdir, open, opendir, rename, stat, unlink } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import type { Lease } from '#core/base/bytes/lease.js'
import type { ByteRange, ObjectStore, Urgency } from '#core/archive/object-store.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { dropCachedPages } from '../../shared/drop-cached-pages.js'
import { FileGate, type FileWork } from './file-gate.js'
import type { Warn } from './pod-role.js'
import { checkKey, checkPrefix, Denial, isKey, maxObjectBytes, unavailable } from './store-rules.js'

export interface FolderOptions {
  /** The name under which the user gave the folder, for messages. */
  readonly setting: string
  /**
   * Set for another cluster's archive. Listing then removes nothing. The store also takes only one of the two slots,
   * so that our own backups go on when the other region's mount hangs.
   */
  readonly isForeign?: boolean
  readonly deadlineMs?: number
  /** The device of the data folder. */
  readonly dataDevice?: number | undefined
  readonly warn?: Warn | undefined
}

/** As in the data folder, other users get no rights. The umask decides whether the broker's group may write. */
const [folderMode, fileMode, othersMode] = [0o770, 0o660, 0o007]
/** All that an archive has at its top. The folder itself may be a mount point, or hold other things. */
const topNames = ['owner', 'owners/', 'points/', 'objects/', 'staged/']

const temporaryName = /^\.tmp-[\da-f]{24}$/
/** Far longer than any write, because the file server's clock may differ from ours. */
const leftoverAgeMs = 24 * 3_600_000
const entriesPerRead = 1024
/** Such an object leaves the page cache once it is read. Otherwise each backup would push out what readers need. */
const uncachedBytes = 512 << 10
const sparingBytes = 256 << 10
/** On a disk with slow syncs, the rest of an object is written at once. Otherwise it might miss its deadline. */
const maxSparingMs = 500

const moreSpace = 'Free or add space there. Uploads then continue by themselves.'
const moreRights = "Let the broker's user read and write that folder and everything in it."
const checkMount = 'Check the disk, or the mount and its server.'
const causes: Readonly<Record<string, readonly [what: string, remedy: string]>> = {
  ENOSPC: ['the disk is full', moreSpace],
  EDQUOT: ['the disk quota is used up', moreSpace],
  EACCES: ['permission is denied', moreRights],
  EPERM: ['permission is denied', moreRights],
  EROFS: ['the file system is read-only', 'Mount it for writing, or set SETTING to another folder.'],
  ENOTDIR: ['a part of the path is a file', 'Set SETTING to a folder, or move that file away.'],
  EISDIR: ['it is a folder, where a file belongs', 'Set SETTING to a folder that holds nothing but the archive.'],
  ESTALE: ['the network mount is stale', 'Mount it again.'],
}

export class FolderStore implements ObjectStore {
  /** The folder's absolute path. */
  readonly url: string
  private readonly options: FolderOptions
  private readonly gate: FileGate
  /** Folders whose own entries are known to be durable. */
  private readonly durableFolders = new Set<string>()
  private isPrivate = false

  constructor(path: string, options: FolderOptions) {
    const { isForeign = false, deadlineMs = 30_000 } = options
    this.url = resolve(path)
    this.options = options
    this.gate = new FileGate(isForeign ? 1 : 2, deadlineMs, () => new Error(`no response in ${deadlineMs / 1000} s`))
  }

  async put(key: string, parts: readonly Uint8Array[], urgency?: Urgency): Promise<void> {
    checkKey(key)
    const path = join(this.url, key)
    if (!this.isPrivate) await this.makePrivate()
    const temporary = join(dirname(path), `.tmp-${randomBytes(12).toString('hex')}`)
    await this.run(`write ${key}`, async (isLate) => {
      const file = await this.create(temporary)
      try {
        await writeAndClose(file, parts, urgency === 'backlog' ? this.options.dataDevice : undefined)
        // The caller has moved on, and may have written a newer version since.
        if (isLate()) throw new Error('too late')
        await rename(temporary, path)
      } catch (error) {
        await unlink(temporary).catch(() => undefined)
        throw error
      }
      await syncFolder(dirname(path))
    })
  }

  async get(key: string, range?: ByteRange, lease?: Lease): Promise<Uint8Array | undefined> {
    checkKey(key)
    return this.run(`read ${key}`, async () => {
      const file = await unlessMissing(open(join(this.url, key), 'r'))
      try {
        const bytes = file && (await readRange(file, range, lease))
        if (range === undefined && (bytes?.length ?? 0) >= uncachedBytes) dropCachedPages(file!.fd)
        return bytes
      } finally {
        await file?.close()
      }
    })
  }

  async delete(key: string): Promise<void> {
    checkKey(key)
    await this.run(`delete ${key}`, () => unlessMissing(unlink(join(this.url, key))))
  }

  async *list(prefix: string): AsyncIterable<string> {
    checkPrefix(prefix)
    const what = `list ${prefix || 'objects'}`
    const folder = await this.run(what, async (isLate) => {
      const opened = await unlessMissing(opendir(join(this.url, prefix), { bufferSize: entriesPerRead }))
      if (isLate()) await opened?.close()
      return opened
    })
    if (folder === undefined) return
    try {
      for (let isAtEnd = false; !isAtEnd;) {
        const names = await this.run(what, () => readNames(folder))
        isAtEnd = names.length < entriesPerRead
        for (const name of names) {
          if (temporaryName.test(name)) await this.expireLeftover(join(folder.path, name))
          else if (!name.endsWith('/')) yield* isKey(name) ? [prefix + name] : []
          else if (isKey(name.slice(0, -1))) yield* this.list(prefix + name)
        }
      }
    } finally {
      await this.gate.run(() => folder.close()).catch(() => undefined)
    }
  }

  private async create(path: string): Promise<FileHandle> {
    const folder = dirname(path)
    const file = this.durableFolders.has(folder) ? await unlessMissing(open(path, 'wx', fileMode)) : undefined
    if (file !== undefined) return file
    await createFolder(folder)
    // Another writer may have created these folders, and not have synced them yet.
    for (let each = folder; each !== this.url; each = dirname(each)) await syncFolder(dirname(each))
    this.durableFolders.add(folder)
    return open(path, 'wx', fileMode)
  }

  /** Closes an archive that other users can read, as those of 0.26 and copies may be. */
  private async makePrivate(): Promise<void> {
    for (const name of topNames) {
      const wasOpen = await this.run('set permissions', () => this.closeToOthers(name))
      // The closed folder protects its files already, so they needn't hold up the backups.
      if (wasOpen && name.endsWith('/')) void this.closeAllIn(name).catch(() => undefined)
    }
    this.isPrivate = true
  }

  private async closeAllIn(prefix: string): Promise<void> {
    const folders = new Set([prefix])
    for await (const key of this.list(prefix)) {
      folders.add(`${dirname(key)}/`)
      await this.gate.run(() => this.closeToOthers(key))
    }
    for (const folder of folders) await this.gate.run(() => this.closeToOthers(folder))
  }

  /** Returns whether it has taken rights away. */
  private async closeToOthers(name: string): Promise<boolean> {
    const path = join(this.url, name)
    const { mode = 0 } = (await unlessMissing(stat(path))) ?? {}
    if ((mode & othersMode) === 0 || process.platform === 'win32') return false
    try {
      await chmod(path, mode & 0o7777 & ~othersMode)
      return true
    } catch (error) {
      const remedy = `As its owner, run: chmod -R o-rwx ${path}`
      if (topNames.includes(name)) this.options.warn?.(`every user can read ${path} (${codeOf(error)}). ${remedy}`)
      return false
    }
  }

  /** Removes what a killed writer left behind. A failure is harmless, because the next listing tries again. */
  private async expireLeftover(path: string): Promise<void> {
    if (this.options.isForeign === true) return
    const expire = async (): Promise<void> => {
      if ((await lstat(path)).mtimeMs < Date.now() - leftoverAgeMs) await unlink(path)
    }
    await this.gate.run(expire).catch(() => undefined)
  }

  private async run<T>(what: string, work: FileWork<T>): Promise<T> {
    try {
      return await this.gate.run(work)
    } catch (error) {
      throw folderError(`can't ${what} in ${this.url}`, this.options.setting, error)
    }
  }
}

export function folderError(what: string, setting: string, error: unknown): StreamBusError {
  const code = codeOf(error)
  const known = causes[code]
  if (known === undefined) return unavailable(`${what}: ${StreamBusError.from(error).message}`, checkMount)
  const [why, remedy] = [`${known[0]} (${code})`, known[1].replace('SETTING', setting)]
  return known[1] === moreRights ? new Denial(what, why, remedy) : unavailable(`${what}: ${why}`, remedy)
}

function codeOf(error: unknown): string {
  return String((error as NodeJS.ErrnoException).code)
}

async function unlessMissing<T>(call: Promise<T>): Promise<T | undefined> {
  try {
    return await call
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return undefined
    throw error
  }
}

/** Unlike a recursive mkdir, this makes each new folder durable. */
async function createFolder(path: string): Promise<void> {
  const create = async (): Promise<void> => {
    try {
      await mkdir(path, folderMode)
    } catch (error) {
      if (codeOf(error) === 'EEXIST') return
      throw error
    }
    await syncFolder(dirname(path))
  }
  try {
    await create()
  } catch (error) {
    if (codeOf(error) !== 'ENOENT' || dirname(path) === path) throw error
    await createFolder(dirname(path))
    await create()
  }
}

async function syncFolder(path: string): Promise<void> {
  if (process.platform === 'win32') return
  const folder = await open(path, 'r')
  try {
    await folder.sync()
  } catch (error) {
    // Some network file systems can't sync a folder. Their servers make a rename durable before they answer.
    if (!['EINVAL', 'ENOTSUP', 'ENOSYS'].includes(codeOf(error))) throw error
  } finally {
    await folder.close()
  }
}

/** On `sparedDevice` it syncs small pieces, because a commit would have to wait for the sync of a whole chunk. */
async function writeAndClose(file: FileHandle, parts: readonly Uint8Array[], sparedDevice?: number): Promise<void> {
  try {
    const isShared = sparedDevice !== undefined && (await file.stat()).dev === sparedDevice
    const sparesUntilMs = isShared ? performance.now() + maxSparingMs : 0
    // A nearly full disk takes a part of the bytes, and reports its error only at the next write.
    for (let rest = parts.filter((part) => part.length > 0); rest.length > 0;) {
      const isSparing = performance.now() < sparesUntilMs
      rest = after(rest, (await file.writev(isSparing ? [rest[0]!.subarray(0, sparingBytes)] : rest)).bytesWritten)
      if (isSparing) await file.datasync()
    }
    await file.sync()
  } finally {
    await file.close()
  }
}

function after(parts: readonly Uint8Array[], writtenBytes: number): Uint8Array[] {
  let position = 0
  return parts.flatMap((part) => {
    const skippedBytes = Math.max(0, writtenBytes - position)
    position += part.length
    return skippedBytes < part.length ? [part.subarray(skippedBytes)] : []
  })
}

async function readRange(
  file: FileHandle,
  range: ByteRange | undefined,
  lease: Lease | undefined,
): Promise<Uint8Array> {
  const { position = 0, sizeBytes = Infinity } = range ?? {}
  const wantedBytes = Math.max(0, Math.min(sizeBytes, (await file.stat()).size - position))
  if (wantedBytes > maxObjectBytes) throw new Error(`it has ${wantedBytes} bytes, more than any object of an archive`)
  const bytes = lease?.take(wantedBytes) ?? Buffer.allocUnsafeSlow(wantedBytes)
  for (let filled = 0; filled < wantedBytes;) {
    const { bytesRead } = await file.read(bytes, filled, wantedBytes - filled, position + filled)
    if (bytesRead === 0) throw new Error('the file got shorter while it was read')
    filled += bytesRead
  }
  return bytes
}

/** Returns the next names. Those of folders end with a slash. */
async function readNames(folder: Dir): Promise<string[]> {
  const names: string[] = []
  while (names.length < entriesPerRead) {
    const entry = await folder.read()
    if (entry === null) break
    names.push(entry.isDirectory() ? `${entry.name}/` : entry.name)
  }
  return names
}
