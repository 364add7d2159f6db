/**
 * The faults of a bad year, how often each comes in that year, and the order in which a seed plays them.
 * Runs on: the clients' host. Touches: the network, disks, brokers and workers.
 */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:tls'
import type { Random } from '../../../bench/support/random.js'
import { port } from '../../hosts/hosted-cluster.js'
import { between, brokerIds, type Cut, nameOf, spareHost } from '../../hosts/network.js'
import { waitFor } from '../../hosts/wait-for.js'
import { type Load, workerLanes } from './load.js'
import type { Site } from './site.js'

export interface Scene {
  readonly site: Site
  readonly load: Load
  readonly victim: number
  readonly others: readonly number[]
  /** Waits for as long as the fault lasts. */
  hold(): Promise<void>
}

interface Fault {
  readonly perYear: number
  readonly isPlanned?: boolean
  /** It ends the victim's process. */
  readonly restarts?: boolean
  /** Inflicts the fault, and ends it. */
  play(scene: Scene): Promise<void>
}

/** After the upgrade, no fault ends this broker's process, because a restart would hide a leak. */
export const survivor = 0
export const healingMs = 180_000

async function cut({ site, hold }: Scene, cuts: readonly Cut[]): Promise<void> {
  site.cluster.network.cut(cuts)
  await hold()
  site.cluster.network.cut([])
}

async function fill({ site, victim, hold }: Scene, leftBytes: number): Promise<void> {
  await site.disks[victim]!.fill(leftBytes)
  await hold()
  await site.disks[victim]!.free()
}

async function stop({ cluster }: Site, host: number): Promise<void> {
  const code = await cluster.kill(host, 'SIGTERM')
  if (code !== 0) throw new Error(`broker ${host} stopped with code ${code}`)
}

async function certificateAt({ cluster }: Site, host: number): Promise<string> {
  const socket = connect({ host: nameOf(host), port, ...cluster.access.tls })
  await once(socket, 'secureConnect')
  const { serialNumber } = socket.getPeerCertificate()
  socket.destroy()
  return serialNumber
}

export const faults = {
  upgrade: {
    perYear: 4,
    isPlanned: true,
    async play({ site, hold }) {
      for (const host of brokerIds) {
        await stop(site, host)
        site.notUpgraded.delete(host)
        site.cluster.start(host)
        await site.cluster.untilHealthy(healingMs)
        await hold()
      }
    },
  },
  restart: {
    perYear: 24,
    isPlanned: true,
    restarts: true,
    async play({ site, victim, hold }) {
      await stop(site, victim)
      await hold()
      site.cluster.start(victim)
    },
  },
  'add-and-drain': {
    perYear: 4,
    isPlanned: true,
    async play({ site, hold }) {
      const { cluster, spareId } = site
      cluster.start(spareHost)
      const isReady = async () => ((await cluster.readinessOf(spareHost)) === 200 ? undefined : "it isn't")
      await waitFor('the new broker is ready', isReady, healingMs)
      await site.command(`cluster add ${spareId}`)
      await hold()
      await site.command(`cluster drain ${spareId}`)
      await stop(site, spareHost)
      await site.command(`cluster remove ${spareId}`)
      await site.disks[spareHost]!.erase()
      site.spareId++
    },
  },
  certificates: {
    perYear: 12,
    isPlanned: true,
    async play({ site }) {
      const { serialNumber } = new X509Certificate(await site.cluster.renewCertificate())
      for (const host of brokerIds) {
        const isOld = async () => ((await certificateAt(site, host)) === serialNumber ? undefined : 'it has the old')
        await waitFor(`broker ${host} has the new certificate`, isOld)
      }
    },
  },
  kill: {
    perYear: 12,
    restarts: true,
    async play({ site, victim, hold }) {
      await site.cluster.kill(victim)
      await hold()
      site.cluster.start(victim)
    },
  },
  freeze: {
    perYear: 6,
    async play({ site, victim, hold }) {
      site.cluster.signal(victim, 'SIGSTOP')
      await hold()
      site.cluster.signal(victim, 'SIGCONT')
    },
  },
  'cut-from-all': { perYear: 4, play: (scene) => cut(scene, between([scene.victim], [...scene.others, 'clients'])) },
  'cut-from-peers': { perYear: 4, play: (scene) => cut(scene, between([scene.victim], scene.others)) },
  'broken-link': { perYear: 4, play: (scene) => cut(scene, between([scene.victim], scene.others.slice(0, 1))) },
  'disk-at-reserve': { perYear: 2, play: (scene) => fill(scene, 350 * 2 ** 20) },
  'full-disk': {
    perYear: 2,
    restarts: true,
    async play(scene) {
      const { site, victim } = scene
      await fill(scene, 0)
      // After a failed write, the broker asks for a restart. Its shard is offline, so it may stop with an error.
      await site.cluster.kill(victim, 'SIGTERM')
      site.cluster.start(victim)
    },
  },
  'replaced-disk': {
    perYear: 2,
    restarts: true,
    async play({ site, victim, hold }) {
      await site.cluster.kill(victim)
      await Promise.all([site.disks[victim]!.erase(), hold()])
      site.cluster.start(victim)
    },
  },
  'store-down': {
    perYear: 4,
    play: (scene) => cut(scene, [{ from: brokerIds, to: ['clients'], match: `tcp dport ${scene.site.store.port}` }]),
  },
  'killed-workers': {
    perYear: 12,
    async play({ load, hold }) {
      await Promise.all(workerLanes.map((lane) => load.killWorker(lane)))
      await hold()
      for (const lane of workerLanes) load.startWorker(lane)
    },
  },
} satisfies Record<string, Fault>

export type FaultName = keyof typeof faults
// Object.entries forgets the type of the keys.
export const faultList = Object.entries(faults) as [FaultName, Fault][]

/** Yields each of these kinds once in a random order, again and again, with a victim. */
export function* schedule(random: Random, kinds: readonly FaultName[]): Generator<[FaultName, number], never> {
  for (;;) {
    const left = faultList.filter(([name]) => kinds.includes(name))
    while (left.length > 0) {
      const [name, { restarts }] = left.splice(random.below(left.length), 1)[0]!
      yield [name, random.pick(brokerIds.filter((host) => restarts !== true || host !== survivor))]
    }
  }
}
