/**
 * Histories of the archive on clusters of three simulated brokers, in one thread.
 * Runs on: a process of its own.
 */
import { hasFlag } from '../support/options.js'
import { archiveCanaries, mistakeCanaries } from './archive/archive-canaries.js'
import { runArchiveHistory } from './archive/archive-history.js'
import { runMistakesHistory } from './archive/mistakes-history.js'
import { runSeeds } from './seeded-run.js'

// Most errors here are refusals that the archive expects, and their stacks would take much of the time.
Error.stackTraceLimit = 3

const hasMistakes = hasFlag('--mistakes')

await runSeeds({
  name: 'archive',
  flag: hasMistakes ? ' --mistakes' : '',
  about: 'backups, restores, tiering and two regions',
  moreOptions: '\n  --mistakes      operators take over, undelete and promote at any moment',
  runHistory: hasMistakes ? runMistakesHistory : runArchiveHistory,
  canaries: hasMistakes ? mistakeCanaries : archiveCanaries,
})
