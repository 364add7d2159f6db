/**
 * Founds one cluster, and inflicts faults on it, one after the other. It ends with code 1 at the first that fails.
 * Runs on: the clients' host, started by run-hosts.ts. Its argument is a `Plan` as JSON.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { faults, type HostsScene } from '../chaos/fault-table.js'
import { endWith } from '../support/options.js'
import { Clients } from './clients.js'
import { Hosts } from './hosts.js'
import type { Place } from './in-network.js'
import { brokerIds, Network } from './network.js'
import { waitFor } from './wait-for.js'

export interface Plan {
  readonly names: readonly string[]
  /** How long each fault lasts at least. */
  readonly holdMs: number
  readonly judgesGaps: boolean
}

// run-hosts.ts wrote it.
const plan = JSON.parse(process.argv[2]!) as Plan & Place
const isKafka = (client: string): boolean => client.startsWith('Kafka')

/** The victim leads partitions, and all clients begin at it. */
async function sceneOf(hosts: Hosts, hold: () => Promise<void>): Promise<HostsScene> {
  const { brokers } = await hosts.statusAt(0)
  const victim = [...brokers].sort((a, b) => b.leads - a.leads)[0]!.brokerId
  const [one, other] = brokerIds.filter((brokerId) => brokerId !== victim)
  return { hosts, victim: hosts.brokers[victim]!, others: [one!, other!], hold }
}

/** Waits until every client has finished work that it begins after this call. */
function untilProgress(when: string, clients: Clients, { stopsKafka = false } = {}): Promise<void> {
  const nowMs = performance.now()
  const judged = Object.entries(clients.progress).filter(([name]) => !(stopsKafka && isKafka(name)))
  return waitFor(`every client makes progress ${when}`, () => {
    const stalled = judged.filter(([, progress]) => !progress.isPast(nowMs)).map(([name]) => name)
    return clients.failures[0] ?? (stalled.length === 0 ? undefined : `none by ${stalled.join(', ')}`)
  })
}

function takeGaps({ progress }: Clients): [client: string, gapMs: number][] {
  return Object.entries(progress).map(([name, one]) => [name, one.takeGapMs()])
}

async function play(hosts: Hosts, name: string): Promise<void> {
  const fault = faults[name]!.hosts!
  const startMs = performance.now()
  const scene = await sceneOf(hosts, async () => {
    await Promise.all([
      untilProgress('during the fault', clients, fault),
      waitFor('the brokers report the fault as it is', () => fault.misreport(scene)),
      delay(plan.holdMs),
    ])
    // A client that returns to the failed broker would stall again.
    await untilProgress('late in the fault', clients, fault)
  })
  await fault.prepare?.(scene)
  const clients = new Clients(hosts, name, scene.victim.id)
  await clients.start()
  await untilProgress('before the fault', clients)
  // Otherwise the fault would meet only the brokers' shared connections. An offer may pause for a minute after a fault.
  const lacksLinks = async () => ((await hosts.shardLinksOf(scene.victim.id)) > 0 ? undefined : 'it has none')
  await waitFor('the victim has a shard link', lacksLinks, 90_000)
  takeGaps(clients)

  await faults[name]!.play(scene)
  await hosts.untilHealthy()
  await untilProgress('after the fault', clients)

  const gaps = takeGaps(clients)
  console.log(`${name}: longest gaps in s: ${gaps.map(([who, ms]) => `${who} ${(ms / 1000).toFixed(1)}`).join(', ')}`)
  await clients.stopWriting()
  if (clients.failures.length > 0) throw new Error(clients.failures.join('\n'))
  await clients.judge()
  await clients.close()
  const { maxGapMs = 3000 } = fault
  const slow = gaps.filter(([who, gapMs]) => !isKafka(who) && gapMs > maxGapMs).map(([who]) => who)
  if (plan.judgesGaps && slow.length > 0) throw new Error(`${slow.join(', ')} waited longer than ${maxGapMs} ms`)
  const { records, transactions } = clients
  const counts = `${2 * records.sentAtMs.length} records and ${transactions.sentAtMs.length} transactions`
  console.log(`${name}: passed in ${Math.round((performance.now() - startMs) / 1000)} s, with ${counts}`)
}

await endWith(async () => {
  const hosts = await Hosts.create(new Network(plan.ownerPid), plan.folder)
  await hosts.startAll()
  for (const name of plan.names) {
    await play(hosts, name).catch((error: unknown) => {
      throw new Error(`${name}: FAILED: ${error instanceof Error ? error.message : String(error)}`)
    })
  }
})
// The brokers end with their network.
process.exit()
