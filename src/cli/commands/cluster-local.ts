/**
 * `cluster local`, which is `npm run cluster` in a clone: three brokers on this machine, until Ctrl-C.
 * Runs on: main. Touches: child processes, signals, standard output.
 */
import { existsSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join } from 'node:path'
import { durationText } from '#core/base/text/quantities.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { releaseVersion } from '#core/version.js'
import { readConfig } from '#src/broker/config/load-config.js'
import { programArguments } from '#src/broker/process/own-program.js'
import { explainTakenPort } from '#src/broker/process/port-owner.js'
import { defaultShardCount } from '#src/broker/config/shard-count.js'
import { endAsHungUp, listenToSignals } from '#src/broker/process/signals.js'
import type { BrokerEvent } from '#src/tools/local-cluster/local-broker.js'
import { LocalCluster, portsOf } from '#src/tools/local-cluster/local-cluster.js'
import { localSettingsOf } from '#src/tools/local-cluster/local-settings.js'
import { probePort } from '#src/broker/gateway/listen-error.js'
import type { CliEnvironment } from '../environment.js'
import { printStderr } from '../output.js'
import { coloursFor } from '#src/terminal/colours.js'

interface LocalOptions {
  readonly config?: string
  readonly port?: number
  readonly kafkaPort?: number
  readonly grpcPort?: number
  readonly dataFolder?: string
}

const size = 3
const host = '127.0.0.1'
const restartAfterMs = 1000
const { bold, dim, green, red } = coloursFor(process.stdout)
const printLine = (line: string) => process.stdout.write(`${line}\n`)

export async function runLocalCluster({ typed }: CliEnvironment, options: LocalOptions): Promise<void> {
  const { config: file, ...overrides } = options
  const { config, warnings } = localSettingsOf(readConfig(file, process.env, overrides))
  for (const warning of warnings) printStderr(`warning: ${warning}`)
  const { port = 9400, dataFolder = 'data-cluster', shards } = config
  const command = process.env['npm_lifecycle_event'] === 'cluster' ? 'npm run cluster --' : `${typed} cluster local`
  await requireFreePorts(port, command)
  await requireUnusedFolder(dataFolder, command)
  // Ctrl-C also ends the reader of a pipe, and the brokers must still stop cleanly.
  process.stdout.on('error', () => undefined)
  const stopped = listenToSignals({ onReload: () => undefined })
  const startMs = performance.now()
  let onEvent: ((event: BrokerEvent) => void) | undefined
  const cluster = await LocalCluster.create({
    program: programArguments(),
    folder: dataFolder,
    size,
    firstPort: port,
    config: {
      chaos: true,
      grpcPortOffset: 1000,
      clusterSlots: shards || defaultShardCount(Math.floor(availableParallelism() / size)),
      ...config,
    },
    restartAfterMs,
    onEvent: (event) => onEvent?.(event),
  })
  try {
    if ((await Promise.race([cluster.startAll(), stopped])) !== undefined) return
    printLine(startScreen(cluster, typed, performance.now() - startMs))
    const allFailed = new Promise<never>((_resolve, reject) => {
      onEvent = eventPrinter(cluster, reject)
    })
    await Promise.race([stopped, allFailed])
    printLine('\nStopping the brokers ...')
  } finally {
    await cluster.close()
  }
  if ((await stopped) === 'SIGHUP') endAsHungUp()
  printLine(`Stopped. The records stay in ${cluster.folder}.`)
}

async function requireFreePorts(firstPort: number, command: string): Promise<void> {
  const ports = Array.from({ length: size }, (_, brokerId) => Object.values(portsOf(firstPort, brokerId))).flat()
  for (const port of ports) {
    await probePort(host, port).catch(async (error: unknown) => {
      const explained = await explainTakenPort(error, { host, port }, command)
      if (explained === error) throw error
      const remedy = `Stop it, or choose other ports: ${command} --port ${firstPort + 100}`
      throw new StreamBusError('ADDRESS_IN_USE', StreamBusError.from(explained).message, { remedy })
    })
  }
}

/** The brokers' locks would refuse too, but only after their configuration files were overwritten. */
async function requireUnusedFolder(folder: string, command: string): Promise<void> {
  const [lock, file] = [join(folder, 'broker-0/data/broker.lock'), join(folder, 'broker-0/broker.yaml')]
  if (!existsSync(lock) || !existsSync(file)) return
  const port = Number(/"port": (\d+)/.exec(readFileSync(file, 'utf8'))?.[1] ?? 0)
  await probePort(host, port).catch(() => {
    const remedy = `Stop it, or give this cluster a folder of its own: ${command} --data-folder ${folder}-2`
    throw new StreamBusError('DATA_FOLDER_IN_USE', `the cluster on port ${port} is using ${folder}`, { remedy })
  })
}

function startScreen(
  { brokers, folder, servers, kafkaServers, grpcServers }: LocalCluster,
  typed: string,
  durationMs: number,
): string {
  const first = brokers[0]!
  return [
    '',
    `${bold(`StreamBus ${releaseVersion} is ready`)} after ${durationText(durationMs)}, with three brokers.`,
    '',
    ...brokers.map(({ id, server, pid }) => `  broker ${id}    ws://${server}   pid ${pid}`),
    ...(grpcServers.length > 0 ? [`  gRPC        ${grpcServers.join(',')}`] : []),
    ...(kafkaServers.length > 0 ? [`  Kafka       ${kafkaServers.join(',')}`] : []),
    `  open        ${bold(`http://${first.server}/cluster`)}`,
    `  data, logs  ${folder}`,
    '',
    '  Try it in another terminal:',
    '',
    `    export STREAMBUS_SERVER=${servers.join(',')}`,
    `    ${typed} bench produce --partitions 3 --rate 10000 --seconds 30 &`,
    `    kill -9 ${brokers[1]!.pid}`,
    `    ${typed} cluster status`,
    '',
    '  A broker that dies is restarted. Ctrl-C stops them all.',
    '',
  ].join('\n')
}

function eventPrinter(cluster: LocalCluster, onAllFailed: (error: Error) => void): (event: BrokerEvent) => void {
  const downSinceMs = new Map<number, number>()
  const print = (text: string) => printLine(`${dim(new Date().toTimeString().slice(0, 8))}  ${text}`)
  return (event) => {
    const { id, pid, state } = event.broker
    if (event.kind === 'died') {
      if (!downSinceMs.has(id)) downSinceMs.set(id, performance.now())
      if (state !== 'failed') print(`${red(`broker ${id} ended`)} with ${event.how}; restarting it`)
    } else if (event.kind === 'ready') {
      const awayMs = performance.now() - (downSinceMs.get(id) ?? 0)
      print(`${green(`broker ${id} is back`)} after ${durationText(awayMs)}, pid ${pid}`)
      downSinceMs.delete(id)
    } else if (cluster.brokers.every((broker) => broker.state === 'failed')) onAllFailed(event.error)
    else print(`${event.error.message}\n${red('It keeps failing, so it stays down.')} ${event.error.remedy}`)
  }
}
