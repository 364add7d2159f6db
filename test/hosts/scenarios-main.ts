/**
 * Founds one cluster, and inflicts faults on it, one after the other. It ends with code 1 at the first that fails.
 * Runs on: the clients' host, started by run-hosts.ts. Its argument is a `Plan` as JSON.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { endWith } from '../support/options.js'
import { Clients } from './clients.js'
import { type Fault, type FaultName, faults, type Scene } from './faults.js'
import { HostedCluster } from './hosted-cluster.js'
import type { Place } from './in-network.js'
import { judgeRecords } from './judge-records.js'
import { brokerIds, Network } from './network.js'
import { waitFor } from './wait-for.js'

export interface Plan {
  readonly names: readonly FaultName[]
  /** How long each fault lasts at least. */
  readonly holdMs: number
  readonly judgesGaps: boolean
}

// run-hosts.ts wrote it.
const plan = JSON.parse(process.argv[2]!) as Plan & Place
const isKafka = (client: string): boolean => client.startsWith('Kafka')

async function sceneOf(cluster: HostedCluster): Promise<Scene> {
  const { brokers } = await cluster.statusAt(0)
  const victim = [...brokers].sort((a, b) => b.leads - a.leads)[0]!.brokerId
  const [one, other] = brokerIds.filter((brokerId) => brokerId !== victim)
  return { cluster, victim, others: [one!, other!] }
}

/** Waits until every client has finished work that it begins after this call. */
function untilProgress(when: string, clients: Clients, { stopsKafka }: Pick<Fault, 'stopsKafka'> = {}): Promise<void> {
  const nowMs = performance.now()
  const judged = Object.entries(clients.progress).filter(([name]) => !(stopsKafka === true && isKafka(name)))
  return waitFor(`every client makes progress ${when}`, () => {
    const stalled = judged.filter(([, progress]) => !progress.isPast(nowMs)).map(([name]) => name)
    return clients.failures[0] ?? (stalled.length === 0 ? undefined : `none by ${stalled.join(', ')}`)
  })
}

function takeGaps({ progress }: Clients): [client: string, gapMs: number][] {
  return Object.entries(progress).map(([name, one]) => [name, one.takeGapMs()])
}

async function play(cluster: HostedCluster, name: FaultName): Promise<void> {
  const fault: Fault = faults[name]
  const startMs = performance.now()
  const scene = await sceneOf(cluster)
  await fault.prepare?.(scene)
  const clients = new Clients(cluster, name, scene.victim)
  await clients.start()
  await untilProgress('before the fault', clients)
  // Otherwise the fault would meet only the brokers' shared connections. An offer may pause for a minute after a fault.
  const lacksLinks = async () => ((await cluster.shardLinksOf(scene.victim)) > 0 ? undefined : 'it has none')
  await waitFor('the victim has a shard link', lacksLinks, 90_000)
  takeGaps(clients)

  await fault.inflict(scene)
  await Promise.all([
    untilProgress('during the fault', clients, fault),
    waitFor('the brokers report the fault as it is', () => fault.misreport(scene)),
    delay(plan.holdMs),
  ])
  // A client that returns to the failed broker would stall again.
  await untilProgress('late in the fault', clients, fault)
  cluster.network.cut([])
  await fault.heal?.(scene)
  await cluster.untilHealthy()
  await untilProgress('after the fault', clients)

  const gaps = takeGaps(clients)
  console.log(`${name}: longest gaps in s: ${gaps.map(([who, ms]) => `${who} ${(ms / 1000).toFixed(1)}`).join(', ')}`)
  await clients.stopWriting()
  if (clients.failures.length > 0) throw new Error(clients.failures.join('\n'))
  await judgeRecords(cluster, clients)
  await clients.close()
  const { maxGapMs = 3000 } = fault
  const slow = gaps.filter(([who, gapMs]) => !isKafka(who) && gapMs > maxGapMs).map(([who]) => who)
  if (plan.judgesGaps && slow.length > 0) throw new Error(`${slow.join(', ')} waited longer than ${maxGapMs} ms`)
  const counts = `${2 * clients.sentAtMs.length} records and ${clients.commits.length} transactions`
  console.log(`${name}: passed in ${Math.round((performance.now() - startMs) / 1000)} s, with ${counts}`)
}

await endWith(async () => {
  const cluster = await HostedCluster.found(new Network(plan.ownerPid), plan.folder)
  for (const name of plan.names) {
    await play(cluster, name).catch((error: unknown) => {
      throw new Error(`${name}: FAILED: ${error instanceof Error ? error.message : String(error)}`)
    })
  }
})
// The brokers end with their network.
process.exit()
