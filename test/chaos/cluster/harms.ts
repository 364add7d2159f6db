/**
 * What `chaos -- cluster` does to a broker: every injected fault, and what only the owner of the processes can do.
 * Runs on: the process of a chaos run. Touches: the brokers and their data folders.
 */
import { rmSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { type FaultKind, faultKinds, faultTable } from '#core/base/chaos/fault-table.js'
import type { LocalBroker } from '#src/tools/local-cluster/local-broker.js'
import type { Random } from '../../../bench/support/random.js'
import { type Arena, until } from './arena.js'

type Harm = (arena: Arena, broker: LocalBroker, random: Random) => Promise<unknown>

const passing = faultKinds.filter((kind) => faultTable[kind].mayEnd !== true)

function injected(kind: FaultKind, peersOf: (broker: LocalBroker) => number[] = () => []): Harm {
  return async (arena, broker, random) => {
    const { amount = [0, 0], mayEnd = false } = faultTable[kind]
    const amountMs = random.between(amount[0], kind === 'clock-jump' ? amount[1] : Math.min(amount[1], 300))
    const durationMs = kind === 'kill' ? 0 : random.between(300, 3000)
    if (mayEnd) arena.expectedEnds.set(broker.id, kind === 'kill' ? 'SIGKILL' : 'exit code 70')
    await arena.testbed.brokerConnection(broker.id).inject({ kind, durationMs, amountMs }, peersOf(broker))
    await delay(durationMs)
    if (!mayEnd) return
    const isOver = () => broker.logTail(50).includes(`${kind} is over`) && !broker.logTail(50).includes('injected')
    await until(`broker ${broker.id} has not ended`, () => broker.pid === undefined || isOver())
    await broker.start()
  }
}

const nextOf = ({ id }: LocalBroker): number => (id + 1) % 3

/** Kills at random instants of the start, so that a recovery meets what another one left. */
async function startWithKills(arena: Arena, broker: LocalBroker, random: Random, kills: number): Promise<void> {
  for (let count = 0; count < kills; count++) {
    broker.start().catch(() => undefined)
    await delay(random.between(150, 1200))
    await arena.kill(broker)
  }
  await broker.start()
}

export const harms: Readonly<Record<string, Harm>> = {
  ...Object.fromEntries(faultKinds.map((kind) => [kind, injected(kind)])),
  'broken-link': injected('cut-off', (broker) => [nextOf(broker)]),
  async sigstop(arena, broker, random) {
    broker.freeze()
    await delay(random.between(300, 2000))
    await arena.untilWritten()
    broker.thaw()
  },
  async 'long-absence'(arena, broker, random) {
    await arena.kill(broker)
    await arena.ballast.burst()
    await startWithKills(arena, broker, random, random.below(2))
    await arena.ballast.compareCopies()
  },
  async 'kill-in-recovery'(arena, broker, random) {
    await arena.kill(broker)
    await startWithKills(arena, broker, random, 2)
  },
  async 'wiped-disk'(arena, broker, random) {
    await arena.kill(broker)
    rmSync(broker.dataFolder, { recursive: true })
    await startWithKills(arena, broker, random, random.below(2))
  },
  async 'rolling-restart'(arena) {
    for (const broker of arena.cluster.brokers) {
      await arena.stopCleanly(broker)
      await broker.start()
    }
  },
  'fault-in-burst': (arena, broker, random) =>
    Promise.all([arena.ballast.burst(), injected(random.pick(faultKinds))(arena, broker, random)]),
  async 'two-at-once'(arena, broker, random) {
    const first = injected(random.pick(passing))(arena, broker, random)
    const other = arena.cluster.brokers[nextOf(broker)]!
    const second = delay(random.below(1000)).then(() => injected(random.pick(faultKinds))(arena, other, random))
    await Promise.all([first, second])
  },
}
