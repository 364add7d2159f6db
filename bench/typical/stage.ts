/**
 * The brokers and clients of `typical`, with one copy or three, and one run on them.
 * Runs on: main. Touches: the brokers, their clients' processes, openssl.
 */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { busiestMs, threadCpuMs } from '#src/tools/bench/process-cpu.js'
import { ClientProcess } from '../client/client-process.js'
import type { TrafficShape, TypicalAnswer, TypicalLoad } from '../client/typical.js'
import { startKafkaNodes } from '../cluster/kafka-nodes.js'
import { freePorts } from '../cluster/subject.js'
import { startWithKafkaPort } from '../kafka/both-brokers.js'
import type { Figures, Places } from '../runner/benchmark.js'
import { checkoutOf, isOurs, originalOf } from '../runner/checkouts.js'
import { createSecurity, type Security, startSecureKafka } from '../secure/stage.js'
import { Kafka } from '../single/kafka.js'
import { forgetLargest } from '../support/processes.js'
import type { ServerProcess } from '../support/server-process.js'
import { clusterWarmLimit, compilerMeter, warmJvms } from '../support/warm-jvms.js'
import { createOrders, writeOrders } from './orders.js'

export interface Brokers {
  /** The addresses for Kafka's clients. */
  readonly broker: string
  readonly servers: readonly ServerProcess[]
}

export interface Subject extends Pick<Brokers, 'servers'> {
  drive(load: TypicalLoad): Promise<TypicalAnswer & { readonly compilingPercent?: number }>
}

export interface Stage {
  readonly subjects: ReadonlyMap<string, Subject>
  /** The file of the records. */
  readonly orders: string
}

/** The linger is Java's default. Eight buffers of the default 32 MiB would hold a whole run, so they share it. */
export const typicalShape: TrafficShape = {
  partitions: 24,
  producers: 8,
  groups: 1,
  members: 2,
  codec: 'lz4',
  lingerMs: 5,
  bufferBytes: 4 << 20,
  isWaiting: false,
  isBehind: false,
  recordsPerTransaction: 0,
  validation: 'none',
  traceParents: '',
}

export type Run = TrafficShape & Pick<TypicalLoad, 'orders' | 'rate' | 'seconds'> & { readonly topic?: string }

export async function measureRun(subject: Subject, run: Run): Promise<Figures> {
  const { servers } = subject
  const brokerPids = servers.map(({ pid }) => pid)
  for (const pid of brokerPids) forgetLargest(pid)
  const place = { topic: `orders-${Date.now()}`, copies: servers.length, brokerPids }
  const [threadsBefore, cpuBefore] = [threadCpuMs(brokerPids[0]!), servers[0]!.cpuSeconds()]
  const answer = await subject.drive({ ...place, ...run, warmUpSeconds: Math.min(0.5, run.seconds) })
  const threadMs = busiestMs(threadsBefore, threadCpuMs(brokerPids[0]!)) ?? Number.NaN
  const { counted, latency, compilingPercent = Number.NaN } = answer
  return {
    recordsPerSecond: counted / answer.seconds,
    brokerSecondsPerMillion: (answer.brokerSeconds / counted) * 1e6,
    busiestThreadPercent: threadMs / 10 / (servers[0]!.cpuSeconds() - cpuBefore),
    largestResidentMiB: Math.max(...servers.map((server) => server.largestResidentMiB())),
    compilingPercent,
    ...(run.rate > 0 && { wantedRate: run.rate, p50Ms: latency!.p50Ms, p99Ms: latency!.p99Ms }),
  }
}

/** `config` is the file with the settings that Java's client needs for these brokers. */
export function drivenByJava(java: Kafka, { broker, servers }: Brokers, config?: string): Subject {
  const drive: Subject['drive'] = async (load) => {
    if (!java.isUp) await java.startCold()
    const percentSince = compilerMeter([...new Set([...java.pids, ...load.brokerPids])])
    const given = { ...load, brokerPids: load.brokerPids.join(), broker, ...(config && { config }) }
    return { ...((await java.command('typical', given)) as TypicalAnswer), compilingPercent: percentSince() }
  }
  return { servers, drive }
}

/** Each subject has its own brokers. One JVM is the client of all that need Java's. */
export async function startStage(
  places: Places,
  ids: readonly string[],
  copies: 1 | 3,
  warmLimitSeconds: number,
  settings: NodeJS.ProcessEnv,
): Promise<Stage> {
  const security = await createSecurity(places)
  const { config } = security
  const orders = join(places.folder, 'orders.txt')
  writeOrders(orders, createOrders())
  let java: Kafka | undefined
  const withJava = (brokers: Brokers): Subject =>
    drivenByJava((java ??= new Kafka({ ...places, address: brokers.broker, config })), brokers, config)
  const stage = new Map<string, Subject>()
  if (ids.includes('kafka') && copies === 1) {
    java = await startSecureKafka(places, security)
    stage.set('kafka', withJava({ broker: java.options.producer!.bootstrap, servers: [java.server!] }))
  } else if (ids.includes('kafka')) {
    stage.set('kafka', withJava(await startKafkaNodes(places, security)))
    await warmJava(java!, [...stage.values()], orders, warmLimitSeconds, clusterWarmLimit(warmLimitSeconds))
  }
  const ours = { ...security, environment: { ...security.environment, ...settings } }
  for (const id of ids.filter(isOurs)) {
    const brokers = await startOurs({ ...places, root: checkoutOf(id) }, ours, copies)
    const [client, target] = [new ClientProcess(checkoutOf(id)), security.targetOf(brokers.servers[0]!)]
    const drive: Subject['drive'] = (load) => client.run('typical', { ...load, target })
    stage.set(id, originalOf(id) === 'streambus-java' ? withJava(brokers) : { ...brokers, drive })
  }
  const driven = [...stage].flatMap(([id, subject]) => (/^(kafka|streambus-java)$/.test(originalOf(id)) ? subject : []))
  if (java !== undefined) await warmJava(java, driven, orders, warmLimitSeconds, warmLimitSeconds * driven.length)
  return { subjects: stage, orders }
}

async function startOurs({ root, folder }: Places, { environment, probe }: Security, copies: number): Promise<Brokers> {
  const ports = await freePorts(copies)
  const cluster = {
    STREAMBUS_CLUSTER_PEERS: ports.map((port) => `127.0.0.1:${port}`).join(),
    STREAMBUS_CLUSTER_SECRET: randomUUID(),
    // Brokers on one machine would all pin their shards to the same cores.
    STREAMBUS_PIN_SHARDS: 'false',
  }
  const started = await Promise.all(
    ports.map((port, id) => {
      const place = copies > 1 && { ...cluster, STREAMBUS_BROKER_ID: String(id), STREAMBUS_PEER_PORT: String(port) }
      return startWithKafkaPort(root, folder, { ...environment, ...place }, probe)
    }),
  )
  return { broker: started.map(({ broker }) => broker).join(), servers: started.map(({ server }) => server) }
}

/** The threads of the whole load starve the compilers of a small machine, so one producer and one member go first. */
export async function warmJava(
  java: Kafka,
  subjects: readonly Subject[],
  orders: string,
  warmLimitSeconds: number,
  totalSeconds: number,
): Promise<void> {
  if (!java.isUp) await java.startCold()
  const few = { ...typicalShape, producers: 1, members: 1, orders, rate: 0, seconds: warmLimitSeconds / 12 }
  const pids = new Set([...java.pids, ...subjects.flatMap(({ servers }) => servers.map(({ pid }) => pid))])
  await warmJvms([...pids], totalSeconds, async () => {
    let sum = 0
    for (const one of subjects) sum += (await measureRun(one, few))['recordsPerSecond']!
    return sum / subjects.length
  })
}
