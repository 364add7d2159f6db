/**
 * `npm run chaos -- cluster`: three broker processes suffer every kind of harm, in an order that the seed decides.
 * Runs on: a process of its own.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { checkOptions, chosenOption, hasFlag, numberOption } from '../../support/options.js'
import { Random, seedOfRun } from '../../../bench/support/random.js'
import { Arena } from './arena.js'
import { Bank } from './bank.js'
import { harms } from './harms.js'

checkOptions(`npm run chaos -- cluster [options]: faults on three broker processes, judged by Porcupine
  --minutes N   after so long no more faults begin (0.4)
  --only NAME   one of ${Object.keys(harms).join(', ')}
  --bank        meanwhile money moves in transactions, and tellers are killed too (npm run chaos -- transactions)
  --seed N      of the run (by chance)`)

const names = chosenOption('--only', Object.keys(harms))
const durationMs = numberOption('--minutes', 0.4) * 60_000

async function play(arena: Arena): Promise<string> {
  const { random, workload, cluster, testbed } = arena
  const bank = hasFlag('--bank') ? new Bank(arena) : undefined
  await bank?.open()
  const endMs = workload.nowMs + durationMs
  // Each comes once before any comes again.
  const deck: string[] = []
  let count = 0
  for (; workload.nowMs < endMs; count++) {
    if (deck.length === 0) deck.push(...names)
    const name = deck.splice(random.below(deck.length), 1)[0]!
    const [topic] = await testbed.client.admin().listTopics({ names: [testbed.topicName] })
    const leader = Math.max(0, random.pick(topic!.partitions).leader)
    const broker = cluster.brokers[random.pick([leader, random.below(3)])]!
    await arena.round(`${name}, broker ${broker.id}`, () => harms[name]!(arena, broker, new Random(random.word())))
    await delay(random.below(500))
  }
  return bank === undefined ? `${count} faults` : `${count} faults, ${await bank.close()}`
}

await new Arena({ name: 'chaos cluster', seed: numberOption('--seed', seedOfRun()), play }).run()
