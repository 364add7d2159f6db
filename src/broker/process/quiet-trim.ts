/**
 * Returns freed memory to the system after each quiet minute. glibc would keep what the largest burst needed.
 * Runs on: main, and a thread of libuv's pool. Touches: the allocator, through the optional package koffi.
 *
 * Other threads can't allocate from a pool while it is trimmed, and a busy broker would need the pages again at once.
 */
import { createRequire } from 'node:module'

interface Koffi {
  load(name: string): { func(signature: string): { async(padBytes: number, done: () => void): void } }
}

const intervalMs = 60_000
/** Half a core. */
const quietCpuMs = intervalMs / 2

/** Returns the function to call once a minute. `cpuMs` gives the processor time that the process has used. */
export function quietTrimmer(trim: () => void, cpuMs: () => number): () => void {
  let lastMs = cpuMs()
  return () => {
    const nowMs = cpuMs()
    if (nowMs - lastMs < quietCpuMs) trim()
    lastMs = nowMs
  }
}

/** Without glibc or koffi, the function does nothing: the process just keeps its size. */
function loadTrim(): () => void {
  try {
    const koffi = createRequire(import.meta.url)('koffi') as Koffi
    const trim = koffi.load('libc.so.6').func('int malloc_trim(size_t)')
    return () => trim.async(0, () => undefined)
  } catch {
    return () => undefined
  }
}

function processCpuMs(): number {
  const { user, system } = process.cpuUsage()
  return (user + system) / 1000
}

export function trimWhenQuiet(): void {
  let trim: (() => void) | undefined
  const look = quietTrimmer(() => (trim ??= loadTrim())(), processCpuMs)
  if (process.platform === 'linux') setInterval(look, intervalMs).unref()
}
