/**
 * `npm run test:hosts`: a cluster and its clients on separate hosts, under the faults of real networks.
 * Runs on: a process of its own. Touches: network namespaces, and a temporary folder that stays after a failure.
 */
import { faultsOf } from '../chaos/fault-table.js'
import { checkOptions, chosenOption, hasFlag, numberOption } from '../support/options.js'
import { runInNetwork } from './in-network.js'
import { obstacle } from './network.js'
import type { Plan } from './scenarios-main.js'

const allFaults = faultsOf('hosts')
const shortFaults = ['cut-from-clients', 'cut-from-peers', 'broken-link']
const scenarios = new URL('./scenarios-main.js', import.meta.url)
/** For each fault, beyond the time that it is held. */
const hangsAfterMs = 180_000

checkOptions(`npm run test:hosts -- [options]: three brokers and their clients in network namespaces. It needs root.
  --only FAULT   one of ${allFaults.join(', ')}
  --seconds N    how long each fault lasts at least (10)
  --short        ${shortFaults.join(', ')} on one cluster; each ends as soon as all is seen.
                 A machine that can't run it is no failure then
  --judge-gaps   fail if one of our clients waits more than 3 s, or 1 s after a kill; for a quiet machine`)

const isShort = hasFlag('--short')
const names = isShort && !hasFlag('--only') ? shortFaults : chosenOption('--only', allFaults)
const holdMs = 1000 * numberOption('--seconds', isShort ? 0 : 10)

/** Returns whether all of them passed. */
function runOnNewCluster(names: readonly string[]): Promise<boolean> {
  const plan: Plan = { names, holdMs, judgesGaps: hasFlag('--judge-gaps') }
  return runInNetwork(scenarios, plan, names.length * (holdMs + hangsAfterMs))
}

const reason = obstacle()
if (reason !== undefined) {
  console.log(`left out: the test of hosts, because ${reason}`)
  // CI also runs on machines without root. The long form is asked for by name, so it fails.
  process.exit(isShort ? 0 : 1)
}
const failed: string[] = []
for (const group of isShort ? [names] : names.map((name) => [name])) {
  if (!(await runOnNewCluster(group))) failed.push(...group)
}
const again = isShort ? '--short' : `--only ${failed[0]}`
console.log(failed.length === 0 ? 'All passed.' : `Failed. Run it again: npm run test:hosts -- ${again}`)
process.exitCode = failed.length === 0 ? 0 : 1
