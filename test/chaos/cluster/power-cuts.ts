/**
 * `npm run chaos -- cluster-power`: all three brokers are killed at once, and what no sync covered is undone in part.
 * Runs on: a process of its own.
 */
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { BrokerOverrides } from '#src/tools/local-cluster/local-broker.js'
import { checkOptions, hasFlag, numberOption } from '../../support/options.js'
import { Random, seedOfRun } from '../../../bench/support/random.js'
import { rollBack } from '../../support/roll-back.js'
import { Arena } from './arena.js'

checkOptions(`npm run chaos -- cluster-power [options]: power cuts of three broker processes at once
  --rounds N   power cuts under load; some are followed by another during recovery (2)
  --seed N     of the run (by chance)
  --canary     durable writes are not synced: the run must fail`)

const rounds = numberOption('--rounds', 2)
const brokerFile = fileURLToPath(new URL('./power-broker.js', import.meta.url))
const sideFileOf = (folder: string, brokerId: number) => join(folder, `side-${brokerId}`)
let undoneBlocks = 0
let interruptedStarts = 0
/** How long a start takes here: cuts during recovery are spread over it. */
let startMs = 1500

function overrides(folder: string, brokerId: number): BrokerOverrides {
  const env = {
    STREAMBUS_TEST_SIDE_FILE: sideFileOf(folder, brokerId),
    STREAMBUS_TEST_NO_DSYNC: hasFlag('--canary') ? '1' : '0',
  }
  return { env, args: (configFile) => [brokerFile, configFile] }
}

async function killAll(arena: Arena): Promise<void> {
  await Promise.all(arena.cluster.brokers.map((broker) => arena.kill(broker)))
}

async function cutPower(arena: Arena): Promise<void> {
  await killAll(arena)
  for (const { id, dataFolder } of arena.cluster.brokers) {
    undoneBlocks += rollBack(sideFileOf(arena.folder, id), dataFolder, new Random(arena.random.word())).undoneBlocks
  }
}

async function cutAndRestart(arena: Arena, round: number): Promise<void> {
  const { cluster, random } = arena
  await delay(random.between(100, 1000))
  await cutPower(arena)
  if (round % 2 === 0) {
    cluster.startAll().catch(() => undefined)
    await delay((startMs * random.between(25, 100)) / 100)
    await (random.chance(0.7) ? cutPower(arena) : killAll(arena))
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

await new Arena({ name: 'chaos cluster-power', seed: numberOption('--seed', seedOfRun()), overrides, play }).run()
