/**
 * Lowers the priority of a thread whose work can wait.
 * Runs on: filter and job workers. Touches: the priority of the calling thread.
 */
import { readlinkSync } from 'node:fs'
import { setPriority } from 'node:os'

/** Out of 19. When processors are scarce, a thread with niceness 0 gets nine times as much time. */
const niceness = 10

/** Lets producers and consumers go first. On Linux each thread has its own id, and so its own priority. */
export function lowerThreadPriority(): void {
  try {
    const thread = Number(readlinkSync('/proc/thread-self').split('/').at(-1))
    if (thread > 0 && thread !== process.pid) setPriority(thread, niceness)
  } catch {
    // On other systems the priority stays unchanged.
  }
}
