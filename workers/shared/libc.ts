/**
 * Functions of the C library, through the optional package koffi. No other file of a worker may load koffi.
 * Runs on: any worker. Touches: the module loader, the worker's termination lock.
 *
 * koffi aborts the process if its thread is terminated while it loads or declares a function. A call of the
 * declared function survives that, so a long one never makes main wait.
 */
import { createRequire } from 'node:module'
import { workerData } from 'node:worker_threads'
import { type LockData, TerminationLock } from '#core/threads/mailbox/termination-lock.js'

interface Koffi {
  load(name: string): { func(signature: string): LibcFunction['call'] }
  errno(): number
}

export interface LibcFunction {
  call(...args: readonly (number | Uint8Array)[]): number
  /** The errno of the last call. */
  errno(): number
}

/** Tests also run this file on the main thread, which has no worker data. */
const lock = new TerminationLock((workerData as LockData | null)?.terminationLock)

/** Returns undefined without Linux, koffi or the function, and in a worker that is about to be terminated. */
export function libcFunction(signature: string): LibcFunction | undefined {
  if (process.platform !== 'linux') return undefined
  try {
    return lock.hold(() => {
      const koffi = createRequire(import.meta.url)('koffi') as Koffi
      return { call: koffi.load('libc.so.6').func(signature), errno: () => koffi.errno() }
    })
  } catch {
    return undefined
  }
}

/** For code that is tested only with glibc. musl also loads as `libc.so.6`, but it lacks glibc's own functions. */
export function glibcFunction(signature: string): LibcFunction | undefined {
  return libcFunction('size_t gnu_get_libc_version()') && libcFunction(signature)
}
