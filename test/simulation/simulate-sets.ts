/**
 * Histories of replica sets: several brokers' storage with real raft, in one thread.
 * Runs on: a process of its own.
 */
import { installNativeCrc32c } from '#workers/shared/native-crc32c.js'
import { checkOptions, hasFlag, numberOption } from '../support/options.js'
import { seedOfRun } from '../../bench/support/random.js'
import { regressionsUsage, Seeds } from './seeds.js'
import { clockCanaries } from './sets/clock-canaries.js'
import { runClockHistory } from './sets/clock-history.js'
import { findSetCanary, setCanaries } from './sets/set-canaries.js'
import { runSetHistory, type SetHistoryCounts } from './sets/set-history.js'

checkOptions(`npm run simulate -- sets [options]: replica sets on three to five brokers, once for each seed
  --seed N        the first seed (by chance; 1 with --canaries)
  --seeds N       how many (200)
  ${regressionsUsage}
  --most N        ends after so many failing seeds (5)
  --clocks        histories with wrong clocks, in place of the other faults
  --canaries      puts in each known mistake, and finds a seed that shows it`)

const seedCount = numberOption('--seeds', 200)
const [runHistory, canaries] = hasFlag('--clocks') ? [runClockHistory, clockCanaries] : [runSetHistory, setCanaries]
const startMs = performance.now()

function play(): number {
  const seeds = new Seeds(
    hasFlag('--clocks') ? 'sets --clocks' : 'sets',
    numberOption('--seed', seedOfRun()),
    seedCount,
  )
  const histories: SetHistoryCounts[] = []
  let failures = 0
  for (const seed of seeds) {
    try {
      histories.push(runHistory(seed))
    } catch (error) {
      failures++
      console.error(seedCount === 1 ? error : (error as Error).message)
      if (failures >= numberOption('--most', 5)) break
    }
  }
  const sums = (['acknowledged', 'crashes', 'elections', 'pulls', 'moves'] as const).map(
    (name) => `${histories.reduce((sum, counts) => sum + counts[name], 0)} ${name}`,
  )
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
  const played = `${seeds.toString()}, ${failures} failed`
  console.log(`simulate sets: ${played}, ${sums.join(', ')}, in ${seconds} s`)
  return failures
}

function searchCanaries(): number {
  let missing = 0
  for (const canary of canaries) {
    const finding = findSetCanary(canary, numberOption('--seed', 1), seedCount, runHistory)
    if (finding === undefined) missing++
    console.log(`${canary.name}: ${finding ?? `not found within ${seedCount} seeds`}`)
  }
  return missing
}

installNativeCrc32c()
process.exitCode = (hasFlag('--canaries') ? searchCanaries() : play()) === 0 ? 0 : 1
