/**
 * Opens the broker's budget for background work in a worker.
 * Runs on: shards, the archive worker, job workers. Touches: the system's steady clock.
 */
import { BackgroundBudget } from '#core/threads/mailbox/background-budget.js'

export function openBackgroundBudget(memory: SharedArrayBuffer | undefined): BackgroundBudget {
  return new BackgroundBudget(() => Number(process.hrtime.bigint()) / 1e6, memory)
}
