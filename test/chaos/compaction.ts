/**
 * `npm run chaos -- compaction`: compaction loses no record and brings no key back, whenever it is interrupted.
 * Runs on: a process of its own.
 */
import { compactionFaults, faultAtEveryCall } from '../simulation/compaction-faults.js'
import { checkOptions, chosenOption, endWith, numberOption } from '../support/options.js'
import { Random, seedOfRun } from '../../bench/support/random.js'
import { CompactionRun } from './compaction-run.js'
import { inFolder } from './in-folder.js'

checkOptions(`npm run chaos -- compaction [options]
  --histories N  simulated logs, each with every fault at every call that changes the disk (default 10)
  --fault NAME   only this one of power-cut, kill, EIO and ENOSPC
  --rounds N     kills of real brokers: one alone with played power cuts, then three in a cluster (default 30)
  --seed N       (default: random)`)

const seed = numberOption('--seed', seedOfRun())
const nameOf = (fault: string): string => fault.replace(' ', '-')
const chosen = compactionFaults.filter((fault) =>
  chosenOption('--fault', compactionFaults.map(nameOf)).includes(nameOf(fault)),
)
const rounds = numberOption('--rounds', 30)

await endWith(async () => {
  console.log(`chaos compaction --seed ${seed}`)
  let faults = 0
  for (let history = 0; history < numberOption('--histories', 10); history++) {
    for (const fault of chosen) faults += faultAtEveryCall(seed + history, fault)
  }
  console.log(`simulated disk: ${faults} faults, nothing lost`)
  for (const size of rounds > 0 ? [1, 3] : []) {
    console.log(await inFolder('compaction', (folder) => new CompactionRun(folder, size, rounds, new Random(seed))))
  }
})
