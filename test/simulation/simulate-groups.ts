/**
 * Histories of consumer groups: the real coordinator, with simulated members, log and crashes. A failing seed prints
 * what happened last and how to run it again.
 * Runs on: a process of its own.
 */
import { checkOptions, hasFlag, numberOption } from '../support/options.js'
import { seedOfRun } from '../../bench/support/random.js'
import { groupCanaries, withGroupCanary } from './groups/group-canaries.js'
import { type GroupHistory, runGroupHistory } from './groups/group-history.js'
import { grpcCanaries } from './groups/grpc-canaries.js'
import { kafkaCanaries } from './groups/kafka-canaries.js'
import { regressionsUsage, Seeds } from './seeds.js'

checkOptions(`npm run simulate -- groups [options]: the coordinator of consumer groups, once for each seed
  --seed N        the first seed (by chance; 1 with --canaries)
  --seeds N       how many (1000)
  ${regressionsUsage}
  --most N        ends after so many failing seeds (5)
  --kafka         with Kafka's members of both protocols beside our own
  --grpc          with members that brokers host for gRPC clients, often on two brokers at once
  --canaries      puts in each known mistake, and finds a seed that shows it`)

const seedCount = numberOption('--seeds', 1000)
const maxFailures = numberOption('--most', 5)
const clients = hasFlag('--kafka') ? 'kafka' : hasFlag('--grpc') ? 'grpc' : 'streambus'
const clientsFlag = clients === 'streambus' ? '' : ` --${clients}`
const startMs = performance.now()

function play(): number {
  const seeds = new Seeds(`groups${clientsFlag}`, numberOption('--seed', seedOfRun()), seedCount)
  const sum = { steps: 0, crashes: 0, checkpoints: 0, replays: 0 }
  let failures = 0
  for (const seed of seeds) {
    try {
      const history: GroupHistory = runGroupHistory(seed, '', clients)
      sum.steps += history.steps
      sum.crashes += history.crashes
      sum.checkpoints += history.checkpoints
      sum.replays += history.replays
    } catch (error) {
      failures++
      console.error(error instanceof Error ? error.message : error)
      console.error(`  replay: npm run simulate -- groups --seeds 1 --seed ${seed}${clientsFlag}\n`)
      if (failures >= maxFailures) break
    }
  }
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
  console.log(
    `simulate groups${clientsFlag}: ${seeds.toString()}, ${failures} failed, ${sum.steps} requests, ` +
      `${sum.crashes} crashes, ${sum.checkpoints} checkpoints, ${sum.replays} replays, in ${seconds} s`,
  )
  return failures
}

function searchCanaries(): number {
  let missing = 0
  for (const canary of { streambus: groupCanaries, kafka: kafkaCanaries, grpc: grpcCanaries }[clients]) {
    const seed = withGroupCanary(canary, numberOption('--seed', 1), seedCount)
    if (seed === undefined) missing++
    console.log(`${canary.name}: ${seed === undefined ? `not found within ${seedCount} seeds` : `seed ${seed}`}`)
  }
  return missing
}

process.exitCode = (hasFlag('--canaries') ? searchCanaries() : play()) === 0 ? 0 : 1
