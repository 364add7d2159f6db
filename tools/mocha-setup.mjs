/**
 * Runs before the tests of each mocha process. Chai checks the names of its assertions through proxies, which makes an
 * assertion take four times as long (3.6 instead of 0.9 us). A misspelled call throws without them, too.
 */
import { config } from 'chai'
import { configureGlobal } from 'fast-check'
import { seedOfRun } from '../build/bench/support/random.js'
import { cacheWorkers } from '../build/test/support/cached-workers.js'

config.useProxy = false
// What differs has to be in the message: a summary has no room for mocha's diff.
config.truncateThreshold = 1000
cacheWorkers()
configureGlobal({ seed: seedOfRun() })
