/**
 * Returns the memory that was freed after startup to the system, if the allocator holds on to it.
 * Runs on: shard worker, once, some seconds after its start. Touches: the allocator of the process.
 * glibc keeps freed memory forever unless asked to release it. After startup that is about 15 MB (measured).
 */
import { libcFunction } from './libc.js'

/** Returns whether the allocator was asked. False isn't an error: the process just keeps its size. */
export function trimMemory(): boolean {
  return libcFunction('int malloc_trim(size_t)')?.call(0) !== undefined
}
