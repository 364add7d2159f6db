/**
 * Broker processes for the runs in this folder: one alone, or a cluster of three.
 * Runs on: the test process. Touches: child processes, the folder that it is given.
 */
import { mkdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { freePort } from '#src/tools/bench/free-port.js'
import type { BrokerOverrides } from '#src/tools/local-cluster/local-broker.js'
import { LocalCluster } from '#src/tools/local-cluster/local-cluster.js'
import { BrokerProcess } from '../chaos/broker-process.js'
import type { Random } from '../../bench/support/random.js'
import { rollBack } from '../support/roll-back.js'

export interface Brokers {
  readonly servers: readonly string[]
  /** Kills one with SIGKILL, and resolves when it is ready again. */
  crash(index: number): Promise<void>
  close(): Promise<void>
}

/** Turns each crash into a power cut. */
export interface PowerCuts {
  readonly random: Random
  /** The canary: nothing is synced. */
  readonly withoutSync: boolean
}

const common = { shards: 2, pinShards: false, journalMemoryBytes: 32 << 20, diskReserveBytes: 0 }
const diskModule = fileURLToPath(new URL('../support/power-cut-disk.js', import.meta.url))
const powerBroker = fileURLToPath(new URL('../chaos/cluster/power-broker.js', import.meta.url))
/** Long enough for the others to elect new leaders. */
const downMs = 1500

function environmentOf(sideFile: string, { withoutSync }: PowerCuts): Record<string, string> {
  return { STREAMBUS_TEST_SIDE_FILE: sideFile, STREAMBUS_TEST_NO_DSYNC: `${+withoutSync}` }
}

export async function oneBroker(folder: string, config: Partial<BrokerConfig>, cuts?: PowerCuts): Promise<Brokers> {
  mkdirSync(folder, { recursive: true })
  const dataFolder = join(folder, 'data')
  const sideFile = join(folder, 'side')
  const options = { ...common, ...config, dataFolder, port: await freePort(), ...(cuts && { diskModule }) }
  const environment = cuts && environmentOf(sideFile, cuts)
  let broker = new BrokerProcess(options, environment)
  await broker.ready
  const kill = async (): Promise<void> => {
    if (broker.hasEnded) console.error(`the broker ended by itself: ${broker.complaint.slice(-2000)}`)
    if (broker.hasEnded) process.exitCode = 1
    await broker.kill()
  }
  return {
    servers: [broker.server],
    async crash() {
      await kill()
      if (cuts !== undefined) rollBack(sideFile, dataFolder, cuts.random)
      broker = new BrokerProcess(options, environment)
      await broker.ready
    },
    close: kill,
  }
}

export async function threeBrokers(folder: string, config: Partial<BrokerConfig>, cuts?: PowerCuts): Promise<Brokers> {
  const program = [resolve('bin/streambus.js')]
  const sideFileOf = (brokerId: number): string => join(folder, `side-${brokerId}`)
  const overrides = (brokerId: number): BrokerOverrides =>
    cuts ? { env: environmentOf(sideFileOf(brokerId), cuts), args: (configFile) => [powerBroker, configFile] } : {}
  const { brokers, servers } = await LocalCluster.start({
    program,
    folder,
    overrides,
    config: { ...common, ...config },
  })
  return {
    servers,
    async crash(index) {
      await brokers[index]!.kill()
      await delay(downMs)
      if (cuts !== undefined) rollBack(sideFileOf(index), brokers[index]!.dataFolder, cuts.random)
      await brokers[index]!.start()
    },
    async close() {
      for (const broker of brokers) if (broker.state !== 'ready') console.error(broker.logTail())
      await Promise.all(brokers.map((broker) => broker.kill()))
    },
  }
}
