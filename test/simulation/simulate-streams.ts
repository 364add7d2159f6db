/**
 * Histories of keyed streams on three simulated brokers, in one thread.
 * Runs on: a process of its own.
 */
import { runSeeds } from './seeded-run.js'
import { streamCanaries } from './streams/stream-canaries.js'
import { runStreamHistory } from './streams/stream-history.js'

await runSeeds({
  name: 'streams',
  about: 'streams, forks and TTLs on three brokers',
  runHistory: runStreamHistory,
  canaries: streamCanaries,
})
