/**
 * Lowers the priority of a thread whose work can wait.
 * Runs on: filter and job workers. Touches: the priority of the calling thread.
 */
import { readlinkSync } from 'node:fs'
import { setPriority } from 'node:os'

/** Of 19. Where processors are scarce, a thread with 0 gets nine times as much. */
const niceness = 10

/** Producers and consumers go first. Linux knows threads by numbers of their own. */
export function lowerThreadPriority(): void {
  try {
    const thread = Number(readlinkSync('/proc/thread-self').split('/').at(-1))
    if (thread > 0 && thread !== process.pid) setPriority(thread, niceness)
  } catch {
    // Other systems share the processors as they do.
  }
}
