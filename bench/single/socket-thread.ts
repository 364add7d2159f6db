/**
 * Finds the thread that serves a broker's sockets. Node.js doesn't name its threads, but this one reads the records.
 * Runs on: main. Touches: /proc, reading.
 */
import { readFileSync } from 'node:fs'

/** The broker must have had producers only. Throws if main read their records. */
export function socketThreadOf(pid: number, threadIds: readonly number[]): number {
  const bytesRead = threadIds.map((id) =>
    Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/task/${id}/io`, 'utf8'))![1]),
  )
  const id = threadIds[bytesRead.indexOf(Math.max(...bytesRead))]!
  if (id === pid) throw new Error('main read the records, so the broker has no socket thread')
  return id
}
