/**
 * Keeps the process's heap flags from overriding the limits of the broker's threads.
 * Runs on: main. Touches: V8's flags, while a thread starts.
 *
 * V8 applies `--max-old-space-size` to every heap that is created, whatever limit its worker asks for. The limits on
 * partitions, producers and groups follow `shardHeapBytes`, so a smaller heap would overflow within them.
 */
import { createRequire } from 'node:module'

const heapFlag = /(?<=^|\s)--max[-_](?:old|semi)[-_]space[-_]size=\d+/g
const given = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ').match(heapFlag) ?? []
let startingCount = 0

/** Call the returned function once the new thread has its heap. The program's own threads then get the flags again. */
export function suspendHeapFlags(): () => void {
  if (given.length === 0) return () => undefined
  const { setFlagsFromString } = createRequire(import.meta.url)('node:v8') as { setFlagsFromString(flag: string): void }
  if (startingCount++ === 0) for (const flag of given) setFlagsFromString(flag.replace(/\d+$/, '0'))
  let isResumed = false
  return () => {
    if (!isResumed && --startingCount === 0) for (const flag of given) setFlagsFromString(flag)
    isResumed = true
  }
}
