/**
 * Locks a data folder. docs/internals/storage.md has a table of who is refused, and why.
 * Runs on: metadata worker. Touches: broker.lock, broker.lock.held.
 *
 * The operating system holds a lock on broker.lock.held. broker.lock names the holder, for messages, for older releases
 * and for the fence. There are two files because Windows and SMB don't let others read a locked file.
 *
 * To take over a stale broker.lock, a broker first moves it away, so of two contenders one finds nothing to move. The
 * moved file is checked again, and every owner rechecks its own lock.
 */
import { randomBytes } from 'node:crypto'
import { closeSync, fstatSync, openSync, utimes } from 'node:fs'
import { brokerLockName, brokerMetaName } from '#core/base/config/broker-meta.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { type Disk, systemErrorCode } from './disk.js'
import { folderOf } from './journal-file.js'
import {
  isInProcessTable,
  isOfAnotherFolder,
  isOfThisBoot,
  type LockHolder,
  ownLockText,
  parseHolder,
  sharesProcessTable,
} from './lock-holder.js'
import { readIfThere, readText, writeText } from './small-files.js'
import { isOpenForWriting, takeSystemLock } from './system-lock.js'

export interface FolderLock {
  /** Throws DATA_FOLDER_IN_USE if another broker has taken the lock. */
  verify(): void
  /** Shows that the holder is alive, to brokers that can't test the system's lock. Call it every `lockRenewalMs`. */
  renew(): void
  /** Releases the folder. This is the last step of a clean stop. */
  unlock(): void
}

export const lockRenewalMs = 500
/** A lock that isn't renewed while it is watched for this long is stale. */
const silenceMs = 5000
const watchIntervalMs = 100

/** `endedTokens` are those of this process's earlier openings that ended without releasing their lock. */
export function lockFolder(disk: Disk, folder: string, token: string, endedTokens: readonly string[]): FolderLock {
  const path = `${folder}/${brokerLockName}`
  const taken = disk.isReal === true ? takeSystemLock(`${path}.held`) : 'unavailable'
  if (taken === 'busy') throw inUse(folder, readIfThere(disk, path))
  let systemLock = taken === 'unavailable' ? undefined : taken
  const hasSystemLock = systemLock !== undefined
  const own = ownLockText(token, hasSystemLock, folder)
  try {
    takeLock(disk, path, own, (holder) => !endedTokens.includes(holder.token) && isAlive(holder, folder, hasSystemLock))
  } catch (error) {
    systemLock?.release()
    throw error
  }
  let isRenewing = false
  return {
    verify() {
      const text = readIfThere(disk, path)
      if (text !== own) throw inUse(folder, text)
    },
    renew() {
      if (disk.isReal !== true || isRenewing) return
      isRenewing = true
      // Renew in the background, so that a busy disk doesn't delay raft's heartbeats.
      utimes(path, new Date(), new Date(), () => {
        isRenewing = false
      })
    },
    unlock() {
      removeOwnLock(disk, path, own)
      systemLock?.release()
      systemLock = undefined
    },
  }
}

/** Checks the holder of a broker.lock that exists even though the system's lock was free or unavailable. */
function isAlive(holder: LockHolder, folder: string, hasSystemLock: boolean): boolean {
  const wouldExcludeUs = hasSystemLock && holder.hasSystemLock && isOfThisBoot(holder)
  const listed = isInProcessTable(holder)
  if (listed === 'yes') return true
  if (wouldExcludeUs) return false
  // Refusing to start is safer than sharing the folder.
  if (listed === 'maybe') return true
  if (holder.pidNamespace !== undefined) return !sharesProcessTable(holder) && isRenewed(`${folder}/${brokerLockName}`)
  return isOfThisBoot(holder) && isOpenForWriting(`${folder}/journals/shard-0.journal`, `${folder}/${brokerMetaName}`)
}

/**
 * Waits for the file's modification time to change. The value itself means nothing, because it comes from another
 * machine's clock.
 */
function isRenewed(path: string): boolean {
  const first = modifiedMs(path)
  const neverWoken = new Int32Array(new SharedArrayBuffer(4))
  for (let waitedMs = 0; first !== undefined && waitedMs < silenceMs; waitedMs += watchIntervalMs) {
    Atomics.wait(neverWoken, 0, 0, watchIntervalMs)
    const latest = modifiedMs(path)
    if (latest !== first) return latest !== undefined
  }
  return false
}

/** Opens the file, because NFS answers a plain stat from its cache. Returns undefined if the file is gone. */
function modifiedMs(path: string): number | undefined {
  let file: number | undefined
  try {
    file = openSync(path, 'r')
    return fstatSync(file).mtimeMs
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return undefined
    throw error
  } finally {
    if (file !== undefined) closeSync(file)
  }
}

function takeLock(disk: Disk, path: string, own: string, isHeld: (holder: LockHolder) => boolean): void {
  for (let attempt = 0; attempt < 8; attempt++) {
    if (createLock(disk, path, own)) return
    const text = readIfThere(disk, path)
    if (text === undefined) continue
    if (isHeld(parseHolder(text))) throw copyRefusal(folderOf(path), text) ?? inUse(folderOf(path), text)
    moveAway(disk, path, text)
  }
  throw new StreamBusError('DATA_FOLDER_IN_USE', `${path} is being taken by others again and again`)
}

function createLock(disk: Disk, path: string, own: string): boolean {
  try {
    writeText(disk, path, own, false)
    return true
  } catch (error) {
    if (systemErrorCode(error) === 'EEXIST') return false
    throw error
  }
}

function moveAway(disk: Disk, path: string, stale: string): void {
  const aside = `${path}.stale-${process.pid}-${randomBytes(4).toString('hex')}`
  try {
    disk.rename(path, aside)
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return
    throw error
  }
  const moved = readText(disk, aside)
  // Another broker took over between our check and our move. Give it its lock back; it finds out if that was too late.
  if (moved !== stale && !disk.exists(path)) disk.rename(aside, path)
  else disk.remove(aside)
}

function removeOwnLock(disk: Disk, path: string, own: string): void {
  try {
    if (readIfThere(disk, path) === own) disk.remove(path)
  } catch {
    // The folder is not writable any more; the lock is stale once this process has ended.
  }
}

function copyRefusal(folder: string, text: string): StreamBusError | undefined {
  const holder = parseHolder(text)
  if (isInProcessTable(holder) === 'no' || !isOfAnotherFolder(holder, folder)) return undefined
  const what =
    `${folder} is a copy of ${holder.folderPath}, ` +
    `made while the broker with pid ${holder.pid} was using that folder`
  return new StreamBusError('DATA_FOLDER_UNUSABLE', `${what}. Such a copy may be incomplete`, {
    remedy:
      `Copy the folder again while that broker is stopped. ` +
      `To use this copy anyway, delete ${folder}/${brokerLockName}.`,
  })
}

/** `text` is the content of broker.lock, which a holder that is just starting may not have written yet. */
function inUse(folder: string, text = ''): StreamBusError {
  const holder = parseHolder(text)
  const isVisible = isInProcessTable(holder) !== 'no'
  const elsewhere = holder.pid > 0 && !sharesProcessTable(holder) ? ', in another container or on another machine' : ''
  const what = isVisible
    ? `the broker with pid ${holder.pid} is using the data folder ${folder}`
    : `another broker is using the data folder ${folder}${elsewhere}`
  const remedy =
    `Stop ${isVisible ? `process ${holder.pid}` : 'that broker'}, ` + `or set another dataFolder for this broker.`
  return new StreamBusError('DATA_FOLDER_IN_USE', what, { remedy })
}
