/**
 * Starts a segment's sync on a thread of glibc, so that the shard can read its sockets while the disk works.
 * Runs on: shard worker. Touches: a descriptor of its own, POSIX AIO through libc.
 *
 * A disk may report a failed flush only once, so the commit must wait for the result. That rules out Node's thread
 * pool, which other work can fill. The shard still syncs the segment itself, which then finds little to do.
 */
import { closeSync, constants, openSync } from 'node:fs'
import { storageErrorOf, systemErrno } from '../../shared/disk.js'
import { glibcFunction, libcFunction } from '../../shared/libc.js'

/** `struct aiocb` on x64 and arm64, in 32-bit words. */
const Request = { fileAt: 0, notifyAt: 11, length: 42 } as const
/** SIGEV_NONE. */
const noSignal = 1
/** EINPROGRESS. */
const inProgress = 115

export class EarlySync {
  /** libc has it from glibc 2.34 on. */
  private readonly submit = glibcFunction('int aio_fsync(int, size_t)')
  private readonly result = libcFunction('int aio_error(size_t)')
  private readonly suspend = libcFunction('int aio_suspend(void*, int, size_t)')
  private readonly giveWay = libcFunction('int sched_yield()')
  private readonly copy = libcFunction('void memcpy(size_t, void*, size_t)')
  private readonly request = new Int32Array(Request.length)
  /** Never freed, because glibc writes the result there even if this thread has been terminated. */
  private readonly address = libcFunction('size_t malloc(size_t)')?.call(this.request.byteLength) ?? 0
  private readonly addresses = new Uint8Array(BigUint64Array.of(BigInt(this.address)).buffer)
  private path: string | undefined

  /** Returns false if it started nothing. Otherwise `finish` must follow. */
  start(path: string): boolean {
    const { request, address, submit } = this
    if (submit === undefined || address === 0 || (process.arch !== 'x64' && process.arch !== 'arm64')) return false
    try {
      // Linux reports a failed write once for each opening, so this one hides nothing from the shard's.
      request[Request.fileAt] = openSync(path, 'r+')
    } catch {
      return false
    }
    request[Request.notifyAt] = noSignal
    this.copy!.call(address, new Uint8Array(request.buffer), request.byteLength)
    if (submit.call(constants.O_DSYNC, address) !== 0) {
      closeSync(request[Request.fileAt]!)
      return false
    }
    this.path = path
    // glibc's thread inherits the core of a pinned shard, and would wait there while the shard reads.
    this.giveWay!.call()
    return true
  }

  get isUnderWay(): boolean {
    return this.path !== undefined && this.result!.call(this.address) === inProgress
  }

  /** Blocks until the sync has ended. Throws KAFKA_STORAGE_ERROR if it failed. */
  finish(): void {
    const { path } = this
    if (path === undefined) return
    while (this.isUnderWay) this.suspend!.call(this.addresses, 1, 0)
    this.path = undefined
    let errno = this.result!.call(this.address)
    try {
      closeSync(this.request[Request.fileAt]!)
    } catch (error) {
      errno ||= systemErrno(error)
    }
    if (errno !== 0) throw storageErrorOf('sync', path, errno)
  }
}
