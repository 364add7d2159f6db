/**
 * Lets a running worker wait for a free file descriptor, since connections also take and release them. Startup doesn't
 * wait, because nothing would free one then.
 * Runs on: the shard, sync and metadata workers. Touches: the worker's disk.
 */
import type { Disk } from './disk.js'

const reportIntervalMs = 60_000

export function waitForDescriptors(disk: Disk, report: (message: string) => void): void {
  let nextReportMs = 0
  disk.onNoDescriptor = ({ message, remedy }) => {
    const nowMs = performance.now()
    if (nowMs < nextReportMs) return
    nextReportMs = nowMs + reportIntervalMs
    report(`no file descriptor is free, so writing waits for one: ${message}. ${remedy}`)
  }
}
