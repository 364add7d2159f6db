/**
 * Makes every use of zlib in a worker hold the termination lock, also a use by a package.
 * Runs on: workers that load zlib. Touches: the thread's copy of `node:zlib`, the lock.
 *
 * Node.js makes a handle of zlib in two steps. Version 26.0 aborts the process if the thread is terminated between
 * them. Version 26.15 doesn't, so the guard can go once that is the oldest supported one.
 */
import { type LockData, TerminationLock } from './termination-lock.js'

const makesHandle = /^(create|gzip|gunzip|unzip|deflate|inflate|brotli|zstd)/

/** Call it once. It does nothing on a thread without a lock. */
export function guardZlibWith(load: (name: string) => unknown, data: LockData | null | undefined): void {
  if (data?.terminationLock === undefined) return
  const lock = new TerminationLock(data.terminationLock)
  const zlib = load('node:zlib') as Record<string, (...args: unknown[]) => unknown>
  for (const [name, original] of Object.entries(zlib)) {
    if (!makesHandle.test(name)) continue
    const value = (...args: unknown[]): unknown => {
      try {
        return lock.hold(() => original(...args))
      } finally {
        // Callers would take an error or a missing result for damaged data.
        lock.stopIfClosed()
      }
    }
    Object.defineProperty(zlib, name, { value })
  }
  const modules = load('node:module') as { syncBuiltinESMExports(): void }
  modules.syncBuiltinESMExports()
}
