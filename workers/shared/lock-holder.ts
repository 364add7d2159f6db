/**
 * What broker.lock says about its holder, and what the process table knows about that process.
 * Runs on: workers. Touches: /proc.
 *
 *   PID START-TICKS BOOT-ID TOKEN,PID-NAMESPACE,flock|none FOLDER-INODE FOLDER-PATH
 *
 * Releases up to 0.9 write only the token, and read the whole fourth word as the token. The start time distinguishes
 * the holder from a later process with the same pid. The folder is named because a copy of a running broker's folder
 * contains the lock too.
 */
import { readFileSync, readlinkSync, realpathSync, statSync } from 'node:fs'

export interface LockHolder {
  readonly pid: number
  readonly startTicks: string
  readonly bootId: string
  /** Distinguishes two openings by the same process. */
  readonly token: string
  /** Undefined for a release up to 0.9, which neither takes the system's lock nor renews broker.lock. */
  readonly pidNamespace: string | undefined
  readonly hasSystemLock: boolean
  readonly folderInode: string
  /** Empty in locks of 0.4. */
  readonly folderPath: string
}

/** The start time where there is no /proc. */
const unknownTicks = '0'

export function ownLockText(token: string, hasSystemLock: boolean, folder: string): string {
  const opening = [token, ownPidNamespace(), hasSystemLock ? 'flock' : 'none'].join()
  return `${process.pid} ${startTicksOf(process.pid)} ${ownBootId()} ${opening} ${folderIdentity(folder).join(' ')}\n`
}

export function parseHolder(text: string): LockHolder {
  const [pid, startTicks = '', bootId = '', opening = '', folderInode = '', ...path] = text.trim().split(' ')
  const [token = '', pidNamespace, kind] = opening.split(',')
  const hasSystemLock = kind === 'flock'
  return {
    pid: Number(pid),
    startTicks,
    bootId,
    token,
    pidNamespace,
    hasSystemLock,
    folderInode,
    folderPath: path.join(' '),
  }
}

/** The holder was started on this kernel, since its last boot. */
export function isOfThisBoot(holder: LockHolder): boolean {
  return holder.bootId === ownBootId()
}

/** The holder's pid means the same here as it did to the holder. */
export function sharesProcessTable(holder: LockHolder): boolean {
  return isOfThisBoot(holder) && holder.pidNamespace === ownPidNamespace()
}

/** Returns 'maybe' if a process has the pid but, without /proc, could be a later one. */
export function isInProcessTable(holder: LockHolder): 'yes' | 'maybe' | 'no' {
  const { pid, startTicks } = holder
  if (!Number.isInteger(pid) || pid <= 0 || !isOfThisBoot(holder)) return 'no'
  try {
    process.kill(pid, 0)
  } catch (error) {
    if ((error as { code?: string }).code === 'ESRCH') return 'no'
  }
  if (startTicksOf(pid) !== startTicks || isZombie(pid)) return 'no'
  return startTicks === unknownTicks && pid !== process.pid ? 'maybe' : 'yes'
}

/**
 * Whether the lock was created in a different folder. Both inode and path must differ, because a folder may have been
 * renamed, and some network file systems change inodes.
 */
export function isOfAnotherFolder({ folderInode, folderPath }: LockHolder, folder: string): boolean {
  const [inode, path] = folderIdentity(folder)
  return folderPath !== '' && folderInode !== inode && folderPath !== path
}

/** Empty for a folder that exists only on a test's disk. */
function folderIdentity(folder: string): [inode: string, path: string] | [] {
  try {
    return [String(statSync(folder, { bigint: true }).ino), realpathSync(folder)]
  } catch {
    return []
  }
}

/** When the process started, in the kernel's ticks since boot. */
function startTicksOf(pid: number): string {
  return statFieldsOf(pid)[19] ?? unknownTicks
}

/** All of its threads have ended, and its parent has yet to collect it. */
function isZombie(pid: number): boolean {
  const { 0: state, 17: threadCount } = statFieldsOf(pid)
  return state === 'Z' && Number(threadCount) <= 1
}

/** Returns the fields after the name, which is in parentheses and may contain anything. Empty without /proc. */
function statFieldsOf(pid: number): string[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8')
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ')
  } catch {
    return []
  }
}

function ownBootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  } catch {
    return 'unknown'
  }
}

function ownPidNamespace(): string {
  try {
    return readlinkSync('/proc/self/ns/pid')
  } catch {
    return 'unknown'
  }
}
