/**
 * Waits for a condition, so that no test has to wait for a fixed time.
 * Runs on: the test process.
 */
import { setTimeout as delay } from 'node:timers/promises'

type Condition<T> = () => T | Promise<T>
type Met<T> = Promise<Exclude<T, false | undefined | null>>

const defaultTimeoutMs = 30_000
const maxPauseMs = 20

/** Resolves with the condition's first truthy value. After the timeout it throws with `what`, or with its code. */
export function until<T>(condition: Condition<T>, timeoutMs?: number): Met<T>
export function until<T>(what: string, condition: Condition<T>, timeoutMs?: number): Met<T>
export async function until(...args: unknown[]): Promise<unknown> {
  const described = typeof args[0] === 'string' ? args : [String(args[0]), ...args]
  // The signatures above admit nothing else.
  const [what, condition, timeoutMs = defaultTimeoutMs] = described as [string, Condition<unknown>, number?]
  const endMs = performance.now() + timeoutMs
  for (let pauseMs = 1; ; pauseMs = Math.min(2 * pauseMs, maxPauseMs)) {
    const value = await condition()
    if (value) return value
    if (performance.now() > endMs) throw new Error(`waited ${timeoutMs} ms in vain: ${what}`)
    await delay(pauseMs)
  }
}
