/**
 * Sets V8's flags so that collections of young objects are short and rare (docs/internals/decisions/0073).
 * Runs on: main. Touches: V8's flags. They apply to the whole process, so an embedded broker leaves them alone.
 */
import { setFlagsFromString } from 'node:v8'

/** Call it before the shards start. After each change of a flag, the next thread compiles Node's own modules anew. */
export function tuneYoungGeneration(): void {
  // A collection takes half a millisecond, but waiting for a helper thread that has lost its core takes several.
  setFlagsFromString('--no-parallel-scavenge')
  // After a few idle seconds V8 shrinks the space to 1 MiB, and a shard has too few survivors to make it grow soon.
  setFlagsFromString('--min-semi-space-size=4')
  // New buffers count against the old generation. In a small one, every 10 MiB start a full collection.
  setFlagsFromString('--initial-old-space-size=64')
}
