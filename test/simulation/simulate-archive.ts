/**
 * Histories of the archive on clusters of three simulated brokers, in one thread.
 * Runs on: a process of its own.
 */
import { archiveCanaries } from './archive/archive-canaries.js'
import { runArchiveHistory } from './archive/archive-history.js'
import { runSeeds } from './seeded-run.js'

// Most errors here are refusals that the archive expects, and their stacks would take much of the time.
Error.stackTraceLimit = 3

await runSeeds({
  name: 'archive',
  about: 'backups, restores, tiering and two regions',
  runHistory: runArchiveHistory,
  canaries: archiveCanaries,
})
