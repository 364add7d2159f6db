/**
 * A lock on a file that the operating system holds, and releases when the process ends. It belongs to the file, so it
 * works across containers, and between two brokers of one process.
 * Runs on: metadata worker. Touches: the locked file; the program `flock`, or else koffi.
 *
 * Node.js has no flock(2). The program makes the same call on a descriptor that it inherits, and the lock stays with
 * that descriptor after the program has ended. So a broker with koffi and one without exclude each other.
 * The program is tried first, because koffi would stay in this thread's memory.
 */
import { spawnSync } from 'node:child_process'
import { closeSync, constants, fstatSync, openSync, rmSync, statSync } from 'node:fs'
import { constants as system } from 'node:os'
import { systemErrorCode } from './disk.js'
import { libcFunction } from './libc.js'

export interface SystemLock {
  /** Deletes the file, too. */
  release(): void
}

/**
 * `busy` means that someone else holds the lock. `unavailable` means that this installation or file system can't lock
 * files.
 */
type Refusal = 'busy' | 'unavailable'

const LOCK_EX = 2
const LOCK_NB = 4
const F_SETLEASE = 1024
const F_RDLCK = 0

/** Systems that lock a file as they open it: O_EXLOCK on macOS, and libuv's UV_FS_O_EXLOCK on Windows. */
const lockingOpen = { darwin: 0x20 | constants.O_NONBLOCK, win32: 0x1000_0000 }[process.platform as string]

/** Creates the file if it is missing. Never waits. */
export function takeSystemLock(path: string): SystemLock | Refusal {
  for (;;) {
    const file = openLocked(path)
    if (typeof file === 'string') return file
    if (isAt(path, file)) return { release: () => release(path, file) }
    // The last holder deleted the file after it was opened here.
    closeSync(file)
  }
}

function openLocked(path: string): number | Refusal {
  let file: number
  try {
    file = openSync(path, constants.O_RDWR | constants.O_CREAT | (lockingOpen ?? 0), 0o640)
  } catch (error) {
    const code = systemErrorCode(error)
    // If the folder is unusable, the next write reports that.
    return code === 'EAGAIN' || code === 'EBUSY' ? 'busy' : 'unavailable'
  }
  const outcome = lockingOpen === undefined ? (flockByProgram(file) ?? flockByCall(file)) : 'locked'
  if (outcome === 'locked') return file
  closeSync(file)
  return outcome
}

function flockByCall(file: number): 'locked' | Refusal {
  const flock = libcFunction('int flock(int, int)')
  if (flock === undefined) return 'unavailable'
  if (flock.call(file, LOCK_EX | LOCK_NB) === 0) return 'locked'
  return flock.errno() === system.errno.EAGAIN ? 'busy' : 'unavailable'
}

/** The util-linux and BusyBox programs both exit with 1, and print nothing, when someone else holds the lock. */
function flockByProgram(file: number): 'locked' | 'busy' | undefined {
  const env = { PATH: ['/usr/bin', '/bin', process.env['PATH']].filter(Boolean).join(':') }
  const { status, stderr } = spawnSync('flock', ['-x', '-n', '3'], { env, stdio: ['ignore', 'ignore', 'pipe', file] })
  if (status === 0) return 'locked'
  return status === 1 && stderr.length === 0 ? 'busy' : undefined
}

/** On Windows a locked file can't be deleted. */
function isAt(path: string, file: number): boolean {
  return process.platform === 'win32' || statSync(path, { throwIfNoEntry: false })?.ino === fstatSync(file).ino
}

/**
 * Removes the name first if the system allows that, because once the lock is free the file may belong to someone else.
 */
function release(path: string, file: number): void {
  const isWindows = process.platform === 'win32'
  if (isWindows) closeSync(file)
  try {
    if (isAt(path, file)) rmSync(path)
  } catch {
    // A leftover file locks nothing.
  }
  if (!isWindows) closeSync(file)
}

/**
 * Whether a process of this machine, in any container, has `path` open for writing: Linux then refuses a lease on it.
 * Network file systems refuse every lease, so `idlePath` is tried first. False if it can't be known, as without koffi.
 */
export function isOpenForWriting(path: string, idlePath: string): boolean {
  return leaseErrno(idlePath) === 0 && leaseErrno(path) === system.errno.EAGAIN
}

function leaseErrno(path: string): number | undefined {
  const fcntl = libcFunction('int fcntl(int, int, int)')
  if (fcntl === undefined) return undefined
  let file: number | undefined
  try {
    file = openSync(path, 'r')
    return fcntl.call(file, F_SETLEASE, F_RDLCK) === 0 ? 0 : fcntl.errno()
  } catch {
    return undefined
  } finally {
    if (file !== undefined) closeSync(file)
  }
}
