/**
 * `npm run chaos -- cluster-power`: all three brokers are killed at once, and what no sync covered is undone in part.
 * Runs on: a process of its own.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { checkOptions, hasFlag, numberOption } from '../../support/options.js'
import { Random, seedOfRun } from '../../../bench/support/random.js'
import { cutPower, kill } from '../../support/broker-processes.js'
import { Arena } from './arena.js'

checkOptions(`npm run chaos -- cluster-power [options]: power cuts of three broker processes at once
  --rounds N   power cuts under load; some are followed by another during recovery (2)
  --seed N     of the run (by chance)
  --canary     durable writes are not synced: the run must fail`)

const rounds = numberOption('--rounds', 2)
let undoneBlocks = 0
let interruptedStarts = 0
/** How long a start takes here: cuts during recovery are spread over it. */
let startMs = 1500

async function cutAll({ cluster, random }: Arena): Promise<void> {
  undoneBlocks += (await cutPower(cluster.brokers, new Random(random.word()))).undoneBlocks
}

async function cutAndRestart(arena: Arena, round: number): Promise<void> {
  const { cluster, random } = arena
  await delay(random.between(100, 1000))
  await cutAll(arena)
  if (round % 2 === 0) {
    cluster.startAll().catch(() => undefined)
    await delay((startMs * random.between(25, 100)) / 100)
    await (random.chance(0.7) ? cutAll(arena) : kill(...cluster.brokers))
    interruptedStarts++
  }
  // Any two must have all that was acknowledged, so the third may come late.
  const late = random.chance(0.3) ? random.pick(cluster.brokers) : undefined
  const beganMs = performance.now()
  await Promise.all(cluster.brokers.filter((broker) => broker !== late).map((broker) => broker.start()))
  startMs = performance.now() - beganMs
  await late?.start()
}

async function play(arena: Arena): Promise<string> {
  for (let round = 1; round <= rounds; round++) {
    // A burst keeps the settler busy when the power fails.
    const burst = async () => (round % 5 === 0 ? arena.ballast.burst() : undefined)
    await arena.round(`power cut ${round}`, () => Promise.all([burst(), cutAndRestart(arena, round)]))
  }
  return `${rounds} power cuts, ${interruptedStarts} interrupted starts, ${undoneBlocks} blocks undone`
}

const launch = { powerCuts: hasFlag('--canary') ? 'canary' : 'synced' } as const
await new Arena({ name: 'chaos cluster-power', seed: numberOption('--seed', seedOfRun()), launch, play }).run()
