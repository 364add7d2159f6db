/**
 * Lets main terminate this worker while it uses zlib.
 * Runs on: workers that load zlib, before they use it. Touches: the module loader.
 */
import { createRequire } from 'node:module'
import { workerData } from 'node:worker_threads'
import type { LockData } from '#core/threads/mailbox/termination-lock.js'
import { guardZlibWith } from '#core/threads/mailbox/zlib-guard.js'

let isGuarded = false

export function guardZlib(): void {
  if (!isGuarded) guardZlibWith(createRequire(import.meta.url), workerData as LockData | null)
  isGuarded = true
}
