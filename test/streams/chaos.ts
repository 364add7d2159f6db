/**
 * `npm run chaos -- streams`: 40 writers and 20 live readers, while brokers are killed or lose power.
 * Runs on: a process of its own. Touches: broker processes, a temporary folder.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { createBrokers, cutPower, expectRunning, kill, type LocalBroker } from '../support/broker-processes.js'
import { until } from '../support/cluster-fixture.js'
import { checkOptions, chosenOption, endWith, hasFlag, numberOption } from '../support/options.js'
import { Random, seedOfRun } from '../../bench/support/random.js'
import { churn, createChurnTopic, eagerCleaning } from './churn.js'
import { brokerConfig, Workload } from './workload.js'

const faults = ['kill', 'power', 'cluster', 'cluster-power'] as const
type Fault = (typeof faults)[number]

checkOptions(`npm run chaos -- streams [options]
  --only FAULT   one of ${faults.join(', ')}
  --rounds N     crashes for each fault (15)
  --seed N       of the run (random)
  --canary       with power cuts, nothing is synced: the run must fail`)
const seed = numberOption('--seed', seedOfRun())
const rounds = numberOption('--rounds', 15)
/** Long enough for the others to elect new leaders. */
const downMs = 1500

async function crashRepeatedly(
  fault: Fault,
  brokers: LocalBroker[],
  workload: Workload,
  random: Random,
): Promise<void> {
  for (let round = 0; ; round++) {
    const goal = workload.figures.appends + random.between(100, 600)
    await until(`appends after ${round} crashes`, () => workload.figures.appends >= goal, 90_000)
    expectRunning(...brokers)
    if (round === rounds) return workload.finish()
    const victims = fault === 'cluster-power' ? brokers : [random.pick(brokers)]
    for (const { id } of victims) workload.crashes[id]!++
    await (fault.endsWith('power') ? cutPower(victims, random) : kill(...victims))
    if (brokers.length > 1) await delay(downMs)
    await Promise.all(victims.map((broker) => broker.start()))
  }
}

async function run(fault: Fault): Promise<void> {
  const random = new Random(seed)
  const folder = mkdtempSync(join(tmpdir(), 'streambus-chaos-streams-'))
  const cluster = await createBrokers(
    { folder, size: fault.startsWith('cluster') ? 3 : 1, config: { ...brokerConfig, ...eagerCleaning } },
    fault.endsWith('power') ? { powerCuts: hasFlag('--canary') ? 'canary' : 'synced' } : {},
  )
  const { brokers, servers } = cluster
  const workload = new Workload(servers, random)
  try {
    await cluster.startAll()
    await createChurnTopic(servers[0]!)
    await Promise.all([workload.run(), churn(workload), crashRepeatedly(fault, brokers, workload, random)])
    expectRunning(...brokers)
  } catch (error) {
    const again = `npm run chaos -- streams --only ${fault} --rounds ${rounds} --seed ${seed}`
    throw new Error(`${fault}, data in ${folder}: ${error}\n  again: ${again}`)
  } finally {
    await kill(...brokers)
  }
  rmSync(folder, { recursive: true })
  console.log(`chaos streams ${fault}: ${rounds} rounds from seed ${seed} passed: ${JSON.stringify(workload.figures)}`)
}

await endWith(async () => {
  for (const fault of chosenOption('--only', faults)) await run(fault)
})
// After a failure, writers and readers would keep trying.
process.exit()
