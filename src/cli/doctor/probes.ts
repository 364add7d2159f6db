/**
 * The probes that `doctor` runs on the machine. Tests replace them.
 * Runs on: main. Touches: /proc, cgroup files, the data folder (a file of its own for a moment), a port for a moment.
 */
import { spawnSync } from 'node:child_process'
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  openSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  writeSync,
} from 'node:fs'
import { createRequire } from 'node:module'
import { totalmem } from 'node:os'
import { dirname, join } from 'node:path'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { diskSpaceOf, frsizeArguments } from '#core/base/bytes/disk-space.js'
import { allowedCores, cpuQuota } from '#src/broker/config/shard-count.js'
import { probePort } from '#src/broker/gateway/listen-error.js'
import { uwsBinaryPath } from '#src/broker/gateway/uws-transport.js'

export interface FileSystem {
  /** The magic number of statfs(2). */
  readonly type: number
  readonly device: number
  readonly freeBytes: number
  readonly totalBytes: number
}

export interface Probes {
  readonly nodeVersion: string
  readonly platform: string
  readonly nowMs: () => number
  /** Returns why uWebSockets.js can't be used, or undefined if it can. */
  whyNotUws(): string | undefined
  /** Returns the folder, or its nearest existing ancestor. */
  existingFolder(folder: string): string
  isWritable(folder: string): boolean
  fileSystem(folder: string): FileSystem
  /** Returns the milliseconds of each synced 4 KiB write over allocated blocks. Throws on failure. */
  syncedWrites(folder: string, count: number): number[]
  /** Returns a process's limit on open files, or undefined if it is unknown or unlimited. */
  openFilesLimit(): number | undefined
  memoryBytes(): number
  cores(): readonly number[] | undefined
  cpuQuota(): number | undefined
  canPin(): boolean
  /** Whether a time server sets the clock, or undefined if that is unknown. */
  isClockSynced(): boolean | undefined
  /** Returns undefined if the port can be listened on. */
  whyNotListen(host: string, port: number): Promise<StreamBusError | undefined>
}

const blockBytes = 4096
const blockCount = 16
const commandTimeoutMs = 2000

export const machine: Probes = {
  nodeVersion: process.version,
  platform: process.platform,
  nowMs: Date.now,

  whyNotUws() {
    const { platform, arch, version } = process
    const path = uwsBinaryPath()
    if (path === undefined) return `uWebSockets.js has no binary for Node.js ${version} on ${platform} ${arch}`
    try {
      createRequire(import.meta.url)(path)
      return undefined
    } catch (error) {
      return `its binary can't be loaded: ${error instanceof Error ? error.message.split('\n')[0] : String(error)}`
    }
  },

  existingFolder(folder) {
    let found = folder
    while (!existsSync(found) && dirname(found) !== found) found = dirname(found)
    return found
  },

  isWritable(folder) {
    try {
      accessSync(folder, constants.W_OK | constants.X_OK)
      return true
    } catch {
      return false
    }
  },

  fileSystem(folder) {
    const figures = statfsSync(folder)
    const askFrsize = () =>
      Number.parseInt(spawnSync('stat', [...frsizeArguments, folder], { encoding: 'utf8' }).stdout, 10)
    return { type: figures.type, device: statSync(folder).dev, ...diskSpaceOf(figures, askFrsize) }
  },

  syncedWrites(folder, count) {
    const path = join(folder, `.streambus-doctor-${process.pid}`)
    const block = new Uint8Array(blockBytes).fill(1)
    try {
      // Overwrite existing blocks, as a journal does.
      const plain = openSync(path, 'wx')
      writeSync(plain, new Uint8Array(blockBytes * blockCount))
      closeSync(plain)
      const file = openSync(path, constants.O_WRONLY | constants.O_DSYNC)
      try {
        writeSync(file, block, 0, blockBytes, 0)
        return Array.from({ length: count }, (_, write) => {
          const startMs = performance.now()
          writeSync(file, block, 0, blockBytes, (write % blockCount) * blockBytes)
          return performance.now() - startMs
        })
      } finally {
        closeSync(file)
      }
    } finally {
      rmSync(path, { force: true })
    }
  },

  openFilesLimit() {
    const limit = /^Max open files\s+(\S+)/m.exec(readOrEmpty('/proc/self/limits'))?.[1]
    return limit === undefined || limit === 'unlimited' ? undefined : Number(limit)
  },

  memoryBytes() {
    // The cgroup's limit. Without one, this is 0 or a huge number.
    const limit = process.constrainedMemory()
    return limit > 0 ? Math.min(limit, totalmem()) : totalmem()
  },

  cores: allowedCores,
  cpuQuota,

  canPin() {
    if (process.platform !== 'linux') return false
    try {
      createRequire(import.meta.url).resolve('koffi')
      return true
    } catch {
      return false
    }
  },

  isClockSynced() {
    if (existsSync('/run/systemd/timesync/synchronized')) return true
    const { status, stdout } = spawnSync('timedatectl', ['show', '--property=NTPSynchronized', '--value'], {
      encoding: 'utf8',
      timeout: commandTimeoutMs,
    })
    if (status !== 0) return undefined
    return stdout.trim() === 'yes' ? true : stdout.trim() === 'no' ? false : undefined
  },

  async whyNotListen(host, port) {
    try {
      await probePort(host, port)
      return undefined
    } catch (error) {
      return StreamBusError.from(error)
    }
  },
}

function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}
