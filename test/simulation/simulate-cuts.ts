/**
 * Histories of broken links, cut-off brokers and changed addresses, in one thread.
 * Runs on: a process of its own.
 */
import { cutCanaries } from './cuts/cut-canaries.js'
import { runCutHistory } from './cuts/cut-history.js'
import { runSeeds } from './seeded-run.js'

await runSeeds({
  name: 'cuts',
  about: 'partial and one-way cuts among three to seven brokers and their clients',
  runHistory: runCutHistory,
  canaries: cutCanaries,
})
