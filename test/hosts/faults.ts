/**
 * What the test of hosts does to a cluster, and what the brokers must say meanwhile.
 * Runs on: the clients' host. Touches: the network, broker processes.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { LinkFault } from '#core/cluster/reports/peers.js'
import { firstProblemIn } from '#src/tools/chaos/cluster-health.js'
import type { HostedCluster } from './hosted-cluster.js'
import { between } from './network.js'
import { waitFor } from './wait-for.js'

export interface Scene {
  readonly cluster: HostedCluster
  /** It leads partitions, and all clients begin at it. */
  readonly victim: number
  readonly others: readonly [number, number]
}

export interface Fault {
  /** What comes before the clients start. */
  prepare?(scene: Scene): Promise<void>
  inflict(scene: Scene): unknown
  /** What is wrong with the readiness or the status while the fault lasts. */
  misreport(scene: Scene): Promise<string | undefined>
  /** After all cuts have ended. */
  heal?(scene: Scene): unknown
  /** The longest gap of our clients. Default 3000. */
  readonly maxGapMs?: number
  /** Kafka's clients talk to leaders only, and no leader has a reason to move. */
  readonly stopsKafka?: boolean
}

const eightDaysMs = 8 * 86_400_000

async function notReady({ cluster }: Scene, brokerIds: readonly number[]): Promise<string | undefined> {
  for (const brokerId of brokerIds) {
    const readiness = await cluster.readinessOf(brokerId)
    if (readiness !== 200) return `/health/ready of broker ${brokerId}: ${readiness}`
  }
  return undefined
}

async function notDown(scene: Scene, fault: LinkFault): Promise<string | undefined> {
  for (const brokerId of scene.others) {
    const { brokers, isCutOff } = await scene.cluster.statusAt(brokerId)
    if (isCutOff === true) return `broker ${brokerId} says that it is cut off`
    const status = brokers.find((one) => one.brokerId === scene.victim)!
    if (status.state === 'down' && status.fault === fault) continue
    return `broker ${brokerId} calls it ${status.state} (${status.fault}); expected down (${fault})`
  }
  return notReady(scene, scene.others)
}

async function notCutOff(scene: Scene): Promise<string | undefined> {
  const { cluster, victim } = scene
  const readiness = await cluster.readinessOf(victim)
  if (readiness !== 503) return `/health/ready of the lone broker: ${readiness}`
  if ((await cluster.statusAt(victim)).isCutOff !== true) return "the lone broker doesn't say that it is cut off"
  return notDown(scene, 'unreachable')
}

async function linkNotNamed({ cluster }: Scene, ends: readonly number[], asked: number): Promise<string | undefined> {
  const { brokenLinks = [] } = await cluster.statusAt(asked)
  const isNamed =
    brokenLinks.length > 0 && brokenLinks.every(({ from, to }) => ends.includes(from) && ends.includes(to))
  return isNamed ? undefined : `broker ${asked} names these broken links: ${JSON.stringify(brokenLinks)}`
}

const silentHost: Fault = {
  async inflict({ cluster, victim, others }) {
    cluster.network.cut(between([victim], [...others, 'clients']))
    await cluster.kill(victim)
  },
  misreport: (scene) => notDown(scene, 'unreachable'),
  heal: ({ cluster, victim }) => cluster.start(victim),
}

/** The two others restart with each other's address, while the names give the old ones. Then their link must reopen. */
async function swapAddresses(scene: Scene): Promise<void> {
  const { cluster, victim, others } = scene
  await Promise.all(others.map((brokerId) => cluster.kill(brokerId)))
  cluster.network.swapAddresses(...others)
  for (const brokerId of others) cluster.start(brokerId)
  for (const brokerId of others) {
    const isSilent = async () => (await cluster.readinessOf(brokerId)) === 'no answer'
    await waitFor('both listen', async () => ((await isSilent()) ? 'one is silent' : undefined))
  }
  // Each dials the other's name meanwhile, and reaches itself.
  await delay(2000)
  cluster.network.publishNames()
  await cluster.untilHealthy()
  cluster.network.cut(between([others[0]], [others[1]]))
  await waitFor('their link is broken', () => linkNotNamed(scene, others, victim))
  cluster.network.cut([])
  await cluster.untilHealthy()
}

export const faults = {
  kill: {
    inflict: ({ cluster, victim }) => cluster.kill(victim),
    misreport: (scene) => notDown(scene, 'not running'),
    heal: ({ cluster, victim }) => cluster.start(victim),
    maxGapMs: 1000,
  },
  freeze: {
    inflict: ({ cluster, victim }) => cluster.signal(victim, 'SIGSTOP'),
    misreport: (scene) => notDown(scene, 'unreachable'),
    heal: ({ cluster, victim }) => cluster.signal(victim, 'SIGCONT'),
  },
  'silent-host': silentHost,
  'cut-from-peers': {
    inflict: ({ cluster, victim, others }) => cluster.network.cut(between([victim], others)),
    misreport: notCutOff,
  },
  'cut-from-clients': {
    inflict: ({ cluster, victim }) => cluster.network.cut(between([victim], ['clients'])),
    misreport: async (scene) =>
      firstProblemIn(await scene.cluster.statusAt(scene.others[0])) ?? notReady(scene, scene.others),
    stopsKafka: true,
  },
  deaf: {
    inflict: ({ cluster, victim, others }) => cluster.network.cut([{ from: others, to: [victim] }]),
    misreport: notCutOff,
  },
  mute: {
    inflict: ({ cluster, victim, others }) => cluster.network.cut([{ from: [victim], to: others }]),
    misreport: notCutOff,
  },
  'broken-link': {
    inflict: ({ cluster, victim, others }) => cluster.network.cut(between([victim], [others[0]])),
    async misreport(scene) {
      const { victim, others } = scene
      return (await linkNotNamed(scene, [victim, others[0]], others[1])) ?? notReady(scene, [victim, ...others])
    },
  },
  'large-packets-lost': {
    inflict: ({ cluster, victim, others }) => cluster.network.cut(between([victim], others, 'meta length > 1000')),
    // The victim's links come and go, so only the others have something steady to say.
    misreport: (scene) => notReady(scene, scene.others),
  },
  // Without the victim, the two that swapped need each other.
  'swapped-addresses': { ...silentHost, prepare: swapAddresses },
  'wrong-clock': {
    async inflict({ cluster, victim }) {
      await cluster.kill(victim)
      cluster.start(victim, eightDaysMs)
    },
    async misreport(scene) {
      const { cluster, victim, others } = scene
      const { clockAheadMs = 0 } = (await cluster.statusAt(others[0])).brokers.find((one) => one.brokerId === victim)!
      if (Math.abs(clockAheadMs - eightDaysMs) > 60_000) return `its clock is said to be ${clockAheadMs} ms ahead`
      return notReady(scene, [victim, ...others])
    },
  },
} satisfies Record<string, Fault>

export type FaultName = keyof typeof faults
