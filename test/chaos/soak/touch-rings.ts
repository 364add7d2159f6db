/**
 * A broker that is started with `--import` of this file uses all of its shared memory from the start.
 * Runs on: a broker's main thread, which allocates the rings.
 *
 * Linux provides a page when it is first written. At the soak's load, a ring's first lap takes hours and would look
 * like a leak. Memory that is allocated later and kept still shows.
 */
import { isMainThread } from 'node:worker_threads'

if (isMainThread) {
  globalThis.SharedArrayBuffer = new Proxy(SharedArrayBuffer, {
    construct: (real, [sizeBytes]) => new Uint8Array(new real(sizeBytes)).fill(0).buffer,
  })
}
