/**
 * `npm run chaos -- storage`: many more histories of the storage test.
 * Runs on: a process of its own.
 */
import { checkOptions, hasFlag, numberOption } from '../support/options.js'
import { Random, seedOfRun } from '../../bench/support/random.js'
import { regressionsUsage, Seeds } from './seeds.js'
import { StorageHistory } from './storage-history.js'

checkOptions(`npm run chaos -- storage [options]: the storage test's histories, many more of them
  --histories N   how many (1000)
  ${regressionsUsage}
  --seed N        of the first one; each next one has the next (by chance)
  --errors        the disk also answers EIO and ENOSPC
  --churn         topics are made and deleted all the time
  --coordinators  some batches are appended without a request
  --segments      segments are short, so that there are many
  --lives N       of a history, each with a power cut or a kill at its end (4)
  --steps N       of a life (150)
  --verbose       tells of each step`)

const seeds = new Seeds('storage', numberOption('--seed', seedOfRun()), numberOption('--histories', 1000))
const isVerbose = hasFlag('--verbose')
const errors = hasFlag('--errors')
const shortSegments = hasFlag('--segments')
const churn = hasFlag('--churn')
const coordinators = hasFlag('--coordinators')
const startMs = performance.now()
let failed = 0

for (const seed of seeds) {
  const faults = { errors, shortSegments, churn, coordinators }
  const options = { lives: numberOption('--lives', 4), steps: numberOption('--steps', 150), ...faults }
  try {
    new StorageHistory(new Random(seed), isVerbose ? { ...options, say: (line) => console.log(line) } : options).run()
  } catch (error) {
    failed++
    console.error(`seed ${seed}: ${error instanceof Error ? (error.stack ?? error.message) : error}`)
    const flags = ['--errors', '--segments', '--churn', '--coordinators'].filter(hasFlag).join(' ')
    console.error(`  replay: npm run chaos -- storage --histories 1 --seed ${seed} ${flags} --verbose`)
  }
}
const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
console.log(`chaos storage: ${seeds.toString()}, ${failed} failed, in ${seconds} s`)
process.exitCode = failed === 0 ? 0 : 1
