/**
 * Pins the calling thread to one core, if the system and the optional package koffi allow it.
 * Runs on: shard worker. Touches: the thread's affinity. Never: other threads.
 * Loading koffi takes 8-10 ms the first time (measured): call it when the shard is ready, not before.
 */
import { libcFunction } from './libc.js'

const maskBytes = 128

/**
 * Returns whether the thread is pinned. False isn't an error: the thread then runs wherever the system schedules it.
 */
export function pinThread(core: number): boolean {
  if (core < 0 || core >= maskBytes * 8) return false
  const mask = new Uint8Array(maskBytes)
  mask[core >> 3] = 1 << (core & 7)
  // Thread 0 means the caller.
  return libcFunction('int sched_setaffinity(int, size_t, const void*)')?.call(0, maskBytes, mask) === 0
}
