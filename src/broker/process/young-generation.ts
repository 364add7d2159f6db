/**
 * Sets V8's flags so that collections of young objects are short and rare (docs/internals/decisions/0073).
 * Runs on: main. Touches: V8's flags. They apply to the whole process, so an embedded broker leaves them alone.
 */
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/** A request's body takes a few times its size in new buffers, and about 30 MiB of them start a full collection. */
const collectAfterBytes = 2 << 20

let isTuned = false
let collect: ((options: { type: 'minor' }) => void) | undefined
let freshBytes = 0

/** Call it before the shards start. After each change of a flag, the next thread compiles Node's own modules anew. */
export function tuneYoungGeneration(): void {
  // A collection takes half a millisecond, but waiting for a helper thread that has lost its core takes several.
  setFlagsFromString('--no-parallel-scavenge')
  // After a few idle seconds V8 shrinks the space to 1 MiB, and a shard has too few survivors to make it grow soon.
  setFlagsFromString('--min-semi-space-size=4')
  // New buffers count against the old generation. In a small one, every 10 MiB start a full collection.
  setFlagsFromString('--initial-old-space-size=64')
  setFlagsFromString('--expose-gc')
  isTuned = true
}

/**
 * Call it for bytes that Node.js has put into new buffers. They take so little of the heap that V8 would free them only
 * in a full collection, which costs a hundred times as much as a young one.
 */
export function noteFreshBytes(sizeBytes: number): void {
  freshBytes += sizeBytes
  if (freshBytes < collectAfterBytes || !isTuned) return
  freshBytes = 0
  collect ??= runInNewContext('gc') as NonNullable<typeof collect>
  setImmediate(collect, { type: 'minor' })
}
