/**
 * Keeps the process's heap flags from overriding the limits of the broker's threads.
 * Runs on: main. Touches: V8's flags, while a thread starts.
 *
 * V8 applies `--max-old-space-size` to every heap that is created, whatever limit its worker asks for. The limits on
 * partitions, producers and groups follow `shardHeapBytes`, so a smaller heap would overflow within them.
 */
import { createRequire } from 'node:module'
import { totalmem } from 'node:os'

const heapFlag = /(?<=^|\s)--max-(?:old-space|semi-space|heap)-size=\d+/g
const percentageFlag = /(?<=(?:^|\s)--max-old-space-size-percentage[= ]\s*)\S+/g
const given = heapFlagsIn([process.env['NODE_OPTIONS'], ...process.execArgv].join(' '))
let startingCount = 0

/** Returns the flags as V8 got them. Node.js converts the last percentage to MiB, and that overrides a given size. */
function heapFlagsIn(options: string): string[] {
  const words = options.replaceAll('_', '-').replaceAll('"', '')
  const flags = words.match(heapFlag) ?? []
  const percentage = words.match(percentageFlag)?.at(-1)
  if (percentage === undefined) return flags
  const memoryMiB = Math.floor(Math.min(process.constrainedMemory() || totalmem(), totalmem()) / 2 ** 20)
  return [...flags, `--max-old-space-size=${Math.floor((memoryMiB * Number.parseFloat(percentage)) / 100)}`]
}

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
