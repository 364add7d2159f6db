/**
 * Starts a segment's sync on Node's thread pool, so that the shard can read its sockets while the disk works.
 * Runs on: shard worker. Touches: a descriptor of its own.
 *
 * No acknowledgement relies on it. The shard still syncs the segment itself, which then finds little to do.
 */
import { close, fdatasync, openSync } from 'node:fs'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import { storageErrorOf, systemErrno } from '../../shared/disk.js'

/** Other work can fill the pool, and must not hold up a commit. */
const maxWaitMs = 10

export class EarlySync {
  private readonly onFailure: (error: StreamBusError) => void
  private isUnderWay = false

  /** A disk may report a failed flush only once, so `onFailure` must stop the shard's writes. */
  constructor(onFailure: (error: StreamBusError) => void) {
    this.onFailure = onFailure
  }

  /** Returns false if it started nothing. Otherwise it calls `proceed` once, when the shard should stop waiting. */
  start(path: string, proceed: () => void): boolean {
    if (this.isUnderWay) return false
    let file: number
    try {
      // Linux reports a failed write once for each opening, so this one hides nothing from the shard's.
      file = openSync(path, 'r')
    } catch {
      return false
    }
    this.isUnderWay = true
    let isLate = false
    const timer = setTimeout(() => {
      isLate = true
      proceed()
    }, maxWaitMs)
    fdatasync(file, (error) => {
      clearTimeout(timer)
      this.isUnderWay = false
      if (error !== null) this.onFailure(storageErrorOf('sync', path, systemErrno(error)))
      // If the segment was deleted meanwhile, closing frees its space, which is slow.
      close(file, () => undefined)
      if (!isLate) proceed()
    })
    return true
  }
}
