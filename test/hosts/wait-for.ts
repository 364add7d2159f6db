/**
 * Waiting for something in the test of hosts.
 * Runs on: the clients' host.
 */
import { setTimeout as delay } from 'node:timers/promises'

/** Below a client's `requestTimeoutMs`: progress that comes only by that timeout must fail the test. */
const progressMs = 25_000

/** `obstacle` returns what is still wrong, or undefined. A rejection counts as something wrong. */
export async function waitFor(
  what: string,
  obstacle: () => string | void | Promise<string | void>,
  patienceMs = progressMs,
): Promise<void> {
  const endMs = performance.now() + patienceMs
  for (;;) {
    const wrong = await Promise.resolve().then(obstacle).catch(String)
    if (wrong === undefined) return
    if (performance.now() > endMs) throw new Error(`waited ${patienceMs / 1000} s in vain until ${what}: ${wrong}`)
    await delay(100)
  }
}
