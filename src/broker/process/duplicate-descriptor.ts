/**
 * Lets the main thread pass a socket to another thread.
 * Runs on: main. Touches: libc through the optional package koffi.
 */
import { createRequire } from 'node:module'
import { type Duplicate, duplicateWith, fcntlSignature } from '#core/threads/mailbox/passed-socket.js'

interface Koffi {
  load(name: null): { func(signature: string): (...args: number[]) => number }
}

let loaded: Duplicate | false | undefined

/** Returns undefined without Linux or koffi. No socket can then move, on any thread. */
export function loadDuplicate(): Duplicate | undefined {
  return (loaded ??= process.platform === 'linux' && load()) || undefined
}

function load(): Duplicate | false {
  try {
    const koffi = createRequire(import.meta.url)('koffi') as Koffi
    return duplicateWith(koffi.load(null).func(fcntlSignature))
  } catch {
    return false
  }
}
