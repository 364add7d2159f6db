/**
 * Histories of a work queue: its coordinator, feeder and front ends, in one thread.
 * Runs on: a process of its own.
 */
import { queueCanaries } from './queues/queue-canaries.js'
import { runQueueHistory } from './queues/queue-history.js'
import { runSeeds } from './seeded-run.js'

await runSeeds({
  name: 'queues',
  about: 'a work queue with delays, retries, order by key and dead letters',
  runHistory: runQueueHistory,
  canaries: queueCanaries,
})
