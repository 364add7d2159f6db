/**
 * Stops writes before the disk is full. Records in the journals are acknowledged and still need space in segments, so
 * the capacity of all journals is kept free on top of the reserve.
 *
 * Between two free-space checks, the shards count their appends together. So the reserve is still free once everything
 * is settled, except for one batch per shard and whatever others write to the disk before the next check.
 *
 * Runs on: shard worker. Touches: a counter of all shards; asks the file system for free space, the more often the less
 * there is.
 */
import { diskReserveBytesOf } from '#core/base/bytes/disk-space.js'
import type { AppendCounter } from '#core/threads/mailbox/append-counter.js'
import type { Disk } from '../shared/disk.js'

const checkIntervalMs = 1000
/** Applies while the spare space is less than what must stay free, because another program may take it. */
const nearIntervalMs = 100
/** The minimum time between two checks. A check costs a few microseconds. */
const shortestIntervalMs = 10

export class DiskReserve {
  private readonly disk: Disk
  private readonly folder: string
  private readonly journalsBytes: number
  private reserveBytes: number
  readonly counter: AppendCounter
  /** The counter's value at the last free-space check. */
  private markAtCheck = 0
  private checkedMs = Number.NEGATIVE_INFINITY
  freeBytes = Number.POSITIVE_INFINITY

  /** `journalsBytes` is the capacity of all shards' journals. `counter` counts what all shards append. */
  constructor(disk: Disk, folder: string, reserveBytes: number, journalsBytes: number, counter: AppendCounter) {
    this.journalsBytes = journalsBytes
    this.counter = counter
    this.disk = disk
    this.folder = folder
    this.reserveBytes = this.bytesOf(reserveBytes)
  }

  /** Sets how much must stay free. 0 means the smaller of 5 % of the disk and 1 GiB. */
  set(reserveBytes: number): void {
    this.reserveBytes = this.bytesOf(reserveBytes)
  }

  private bytesOf(reserveBytes: number): number {
    return diskReserveBytesOf(reserveBytes, () => this.disk.totalBytes(this.folder))
  }

  /** Writes stop when less is free. */
  get bytes(): number {
    return this.reserveBytes + this.journalsBytes
  }

  appended(lengthBytes: number): void {
    this.counter.add(lengthBytes)
  }

  check(nowMs: number): void {
    // The absolute value also triggers a check after the clock was set back.
    if (Math.abs(nowMs - this.checkedMs) < this.intervalMs) return
    this.checkedMs = nowMs
    // In this order, a concurrent append is counted twice rather than missed.
    this.markAtCheck = this.counter.mark
    this.freeBytes = this.disk.freeBytes(this.folder)
  }

  private get intervalMs(): number {
    const spaceBytes = this.freeBytes - this.bytes
    if (this.countedBytes >= spaceBytes / 2) return shortestIntervalMs
    return spaceBytes < this.bytes ? nearIntervalMs : checkIntervalMs
  }

  /** Bytes appended by all shards since the last free-space check. */
  private get countedBytes(): number {
    return this.counter.bytesSince(this.markAtCheck)
  }

  /**
   * A follower may use half of the reserve. When all disks fill at the same rate, leaders stop first, and the entries
   * that delete records still reach every replica.
   */
  get isExhausted(): boolean {
    return this.freeBytes - this.countedBytes < this.bytes - this.reserveBytes / 2
  }

  /**
   * What must stay free while compaction works within the reserve. It is below the level at which followers stop, so
   * that their disks can be rescued too.
   */
  get compactionFloorBytes(): number {
    return this.journalsBytes + this.reserveBytes / 4
  }

  get isReached(): boolean {
    return this.freeBytes - this.countedBytes < this.bytes
  }
}
