/**
 * `npm run chaos -- streams`: 40 writers and 20 live readers, while brokers are killed or lose power.
 * Runs on: a process of its own. Touches: broker processes, a temporary folder.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { until } from '../support/cluster-fixture.js'
import { checkOptions, chosenOption, endWith, hasFlag, numberOption } from '../support/options.js'
import { Random, seedOfRun } from '../../bench/support/random.js'
import { type Brokers, oneBroker, threeBrokers } from './brokers.js'
import { churn, createChurnTopic, eagerCleaning } from './churn.js'
import { Workload } from './workload.js'

const faults = ['kill', 'power', 'cluster', 'cluster-power'] as const
type Fault = (typeof faults)[number]

checkOptions(`npm run chaos -- streams [options]
  --only FAULT   one of ${faults.join(', ')}
  --rounds N     crashes for each fault (15)
  --seed N       of the run (random)
  --canary       with power cuts, nothing is synced: the run must fail`)
const seed = numberOption('--seed', seedOfRun())
const rounds = numberOption('--rounds', 15)

function start(fault: Fault, folder: string, random: Random): Promise<Brokers> {
  const cuts = fault.endsWith('power') ? { random, withoutSync: hasFlag('--canary') } : undefined
  return (fault.startsWith('cluster') ? threeBrokers : oneBroker)(folder, eagerCleaning, cuts)
}

async function crashRepeatedly(fault: Fault, brokers: Brokers, workload: Workload, random: Random): Promise<void> {
  for (let round = 0; ; round++) {
    const goal = workload.figures.appends + random.between(100, 600)
    await until(`appends after ${round} crashes`, () => workload.figures.appends >= goal, 90_000)
    if (round === rounds) return workload.finish()
    const victims = fault === 'cluster-power' ? [0, 1, 2] : [random.below(brokers.servers.length)]
    for (const victim of victims) workload.crashes[victim]!++
    await Promise.all(victims.map((victim) => brokers.crash(victim)))
  }
}

async function run(fault: Fault): Promise<void> {
  const random = new Random(seed)
  const folder = mkdtempSync(join(tmpdir(), 'streambus-chaos-streams-'))
  const brokers = await start(fault, folder, random)
  const workload = new Workload(brokers.servers, random)
  try {
    await createChurnTopic(brokers.servers[0]!)
    await Promise.all([workload.run(), churn(workload), crashRepeatedly(fault, brokers, workload, random)])
  } catch (error) {
    const again = `npm run chaos -- streams --only ${fault} --rounds ${rounds} --seed ${seed}`
    throw new Error(`${fault}, data in ${folder}: ${error}\n  again: ${again}`)
  } finally {
    await brokers.close()
  }
  rmSync(folder, { recursive: true })
  console.log(`chaos streams ${fault}: ${rounds} rounds from seed ${seed} passed: ${JSON.stringify(workload.figures)}`)
}

await endWith(async () => {
  for (const fault of chosenOption('--only', faults)) await run(fault)
})
// After a failure, writers and readers would keep trying.
process.exit()
