/**
 * Brokers in processes of their own, for tests and long runs that kill them, cut their power or set their clocks.
 * Runs on: the test process. Touches: child processes, their folders.
 */
import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { TemporaryFolder } from '#src/broker/process/temporary-folder.js'
import type { BrokerEvent, BrokerOverrides, LocalBroker } from '#src/tools/local-cluster/local-broker.js'
import { LocalCluster, type LocalClusterOptions } from '#src/tools/local-cluster/local-cluster.js'
import type { Random } from '../../bench/support/random.js'
import { rollBack, type RollBackReport } from './roll-back.js'

export type { LocalBroker }

const fileAt = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
export const shippedProgram = fileAt('../../../bin/streambus.js')
export const cachedProgram = fileAt('./cli-main.js')
const sideFileOf = ({ dataFolder }: LocalBroker): string => `${dataFolder}.side`
const networkThreads = process.env['STREAMBUS_TEST_NETWORK_THREADS']
let logs: TemporaryFolder | undefined

export interface Launch extends Omit<BrokerOverrides, 'args'> {
  /** The Node.js arguments that precede `broker`. Default: the command line as it ships. */
  readonly program?: readonly string[]
  /** Holds the milliseconds by which the broker's clock is ahead. */
  readonly clockFile?: string
  /** Prepares the broker for `cutPower`. A canary doesn't sync its durable writes. */
  readonly powerCuts?: 'synced' | 'canary' | undefined
  readonly diskModule?: string
}

/** Sets how the broker starts from now on. */
export function setLaunch(broker: LocalBroker, launch: Launch): void {
  const { program = [shippedProgram], clockFile, powerCuts } = launch
  const { diskModule = powerCuts && fileAt('./power-cut-disk.js') } = launch
  // The name of the side file depends on the data folder, which the launch may move.
  broker.overrides = launch
  const env = {
    ...(networkThreads && { STREAMBUS_NETWORK_THREADS: networkThreads }),
    ...(clockFile && { STREAMBUS_TEST_CLOCK: clockFile }),
    ...(powerCuts && { STREAMBUS_TEST_SIDE_FILE: sideFileOf(broker) }),
    ...(powerCuts === 'canary' && { STREAMBUS_TEST_NO_DSYNC: '1' }),
    ...launch.env,
  }
  const args = (file: string): string[] => [
    ...(clockFile ? ['--import', fileAt('./shifted-clock.js')] : []),
    ...(diskModule ? [fileAt('./broker-main.js'), file, diskModule] : [...program, 'broker', '--config', file]),
  ]
  broker.overrides = { ...launch, env, args }
}

/** Starts nothing. With a size of 1, the broker is in no cluster. */
export async function createBrokers(
  options: Omit<LocalClusterOptions, 'program' | 'overrides'>,
  launch: Launch = {},
): Promise<LocalCluster> {
  const config = { ...(options.size === 1 && { clusterPeers: [], clusterSecret: '' }), ...options.config }
  const cluster = await LocalCluster.create({ ...options, config, program: [] })
  for (const broker of cluster.brokers) setLaunch(broker, launch)
  return cluster
}

/** Starts one broker from cached code. Without a port it gets a free one, which it keeps when it starts again. */
export async function startBrokerProcess(
  { dataFolder, port, ...config }: Partial<BrokerConfig>,
  launch: Launch = {},
): Promise<LocalBroker> {
  const folder = mkdtempSync(join((logs ??= TemporaryFolder.make()).path, 'broker-'))
  const { brokers } = await createBrokers(
    { folder, size: 1, config, ...(port ? { firstPort: port } : {}) },
    { program: [cachedProgram], config: dataFolder ? { dataFolder } : {}, ...launch },
  )
  await brokers[0]!.start()
  return brokers[0]!
}

/** Returns an `onEvent` that calls `fail` when a broker ends by anything but SIGKILL or `stop`. */
export function onCrash(fail: (reason: string) => void): (event: BrokerEvent) => void {
  return (event) => {
    if (event.kind === 'died' && event.how !== 'SIGKILL') fail(endOf(event.broker))
  }
}

/** Everything that the broker's latest process has logged. */
export const logOf = (broker: LocalBroker): string => broker.logTail(Infinity)
export const warningsOf = (broker: LocalBroker): string[] => logOf(broker).match(/^\S+ (warn|error) .*/gm) ?? []
export const endOf = (broker: LocalBroker): string =>
  `broker ${broker.id} ended with ${broker.lastEnd}:\n${broker.logTail(20)}`

export function expectRunning(...brokers: readonly LocalBroker[]): void {
  const ended = brokers.find(({ pid }) => pid === undefined)
  if (ended !== undefined) throw new Error(endOf(ended))
}

export function pidOf(broker: LocalBroker): number {
  expectRunning(broker)
  return broker.pid!
}

/** Sends SIGKILL, and no event reports it. */
export async function kill(...brokers: readonly LocalBroker[]): Promise<void> {
  await Promise.all(brokers.flatMap((broker) => [broker.kill(), broker.stop()]))
}

/** Kills the brokers at once, and then undoes a random part of what no sync has covered. */
export async function cutPower(brokers: readonly LocalBroker[], random: Random): Promise<RollBackReport> {
  await kill(...brokers)
  const reports = brokers.map((broker) => rollBack(sideFileOf(broker), broker.dataFolder, random))
  const sum = (name: keyof RollBackReport): number => reports.reduce((total, report) => total + report[name], 0)
  return { undoneBlocks: sum('undoneBlocks'), undoneNames: sum('undoneNames') }
}

export async function stopCleanly(broker: LocalBroker): Promise<void> {
  expectRunning(broker)
  await broker.stop()
  if (broker.lastEnd !== 'exit code 0' || !broker.logTail().includes('stopped cleanly')) throw new Error(endOf(broker))
}
