/**
 * `npm run chaos -- cluster`: three broker processes suffer every kind of fault, in an order that the seed decides.
 * Runs on: a process of its own.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { checkOptions, chosenOption, hasFlag, numberOption } from '../../support/options.js'
import { Random, seedOfRun } from '../../../bench/support/random.js'
import { type ArenaScene, faults, faultsOf, schedule } from '../fault-table.js'
import { Arena } from './arena.js'
import { Bank } from './bank.js'

checkOptions(`npm run chaos -- cluster [options]: faults on three broker processes, judged by Porcupine
  --minutes N   after so long no more faults begin (0.4)
  --only NAME   one of ${faultsOf('arena').join(', ')}
  --bank        meanwhile money moves in transactions, and tellers are killed too (npm run chaos -- transactions)
  --seed N      of the run (by chance)`)

const names = chosenOption('--only', faultsOf('arena'))
const durationMs = numberOption('--minutes', 0.4) * 60_000

async function play(arena: Arena): Promise<string> {
  const { random, workload, cluster, testbed } = arena
  const bank = hasFlag('--bank') ? new Bank(arena) : undefined
  await bank?.open()
  const endMs = workload.nowMs + durationMs
  let count = 0
  for (const deck = schedule(random, names); workload.nowMs < endMs; count++) {
    const name = deck.next().value
    const [topic] = await testbed.client.admin().listTopics({ names: [testbed.topicName] })
    const leader = Math.max(0, random.pick(topic!.partitions).leader)
    const victim = cluster.brokers[random.pick([leader, random.below(3)])]!
    const own = new Random(random.word())
    const hold = () => delay(own.between(300, 2000)).then(() => arena.untilWritten())
    const scene: ArenaScene = { arena, victim, random: own, hold }
    await arena.round(`${name}, broker ${victim.id}`, () => faults[name]!.play(scene))
    await delay(random.below(500))
  }
  return bank === undefined ? `${count} faults` : `${count} faults, ${await bank.close()}`
}

await new Arena({ name: 'chaos cluster', seed: numberOption('--seed', seedOfRun()), play }).run()
