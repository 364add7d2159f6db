/**
 * Applies the faults on the broker's board to a worker. Used only with `chaos: true`.
 * Runs on: workers. Touches: the thread's Date.now, its disk.
 */
import { constants } from 'node:os'
import { FaultBoard } from '#core/base/chaos/fault-board.js'
import { keepTrueTime } from '#core/base/chaos/true-time.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Disk } from './disk.js'

const freezePollMs = 10

/** For a worker with an event loop. */
export function applyInjectedFreezes(memory: SharedArrayBuffer): FaultBoard {
  const board = new FaultBoard(memory, () => process.hrtime.bigint())
  setInterval(() => board.waitOut('freeze'), freezePollMs).unref()
  return board
}

/** Returns the disk to use. A worker without an event loop freezes when it next uses the clock or the disk. */
export function applyInjectedFaults(memory: SharedArrayBuffer, disk: Disk): Disk {
  const board = applyInjectedFreezes(memory)
  const trueNow = Date.now.bind(Date)
  keepTrueTime(trueNow)
  Date.now = () => {
    board.waitOut('freeze')
    return trueNow() + board.amountMs('clock-jump')
  }
  return faultyDisk(disk, board)
}

const writes: readonly (keyof Disk)[] = ['write', 'writev', 'append']
const changes: readonly (keyof Disk)[] = [...writes, 'sync', 'syncFolder', 'truncate', 'makeFolder', 'rename']

export function faultyDisk(disk: Disk, board: FaultBoard): Disk {
  const fail = (name: string, code: 'EIO' | 'ENOSPC'): never => {
    board.noteFailedWrite()
    const cause = { code, errno: -constants.errno[code] }
    const remedy = 'The broker ends when the fault is over. Start it again.'
    throw new StreamBusError('KAFKA_STORAGE_ERROR', `${name} failed: ${code}, an injected fault`, { cause, remedy })
  }
  const call = (name: keyof Disk, args: unknown[]): unknown => {
    board.waitOut('freeze')
    board.waitOut('hanging-disk')
    if (name === 'freeBytes' && (board.has('low-disk') || board.has('full-disk'))) return 0
    if (changes.includes(name)) {
      board.waitOut('slow-disk', board.amountMs('slow-disk'))
      if (board.has('failing-disk')) fail(name, 'EIO')
      // As on a file system that copies on write, even overwriting needs space.
      if (board.has('full-disk') && writes.includes(name)) fail(name, 'ENOSPC')
    }
    return Reflect.apply(disk[name] as () => unknown, disk, args)
  }
  return new Proxy(disk, {
    get: (_, name: keyof Disk) =>
      typeof disk[name] === 'function' ? (...args: unknown[]) => call(name, args) : disk[name],
  })
}
