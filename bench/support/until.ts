/**
 * Waits for a condition by asking again and again.
 * Runs on: main. Touches: nothing.
 */
import { setTimeout as pause } from 'node:timers/promises'

const patienceMs = 120_000

export async function until(what: string, holds: () => Promise<boolean>, pauseMs = 20): Promise<void> {
  for (const endMs = performance.now() + patienceMs; !(await holds()); await pause(pauseMs)) {
    if (performance.now() > endMs) throw new Error(`waited ${patienceMs / 1000} s in vain: ${what}`)
  }
}
