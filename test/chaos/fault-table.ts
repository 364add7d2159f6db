/**
 * Every fault that a cluster suffers in a long run, and which runs play it.
 * Runs on: the process of that run. Touches: broker processes, their disks and network, the soak's workers.
 */
import { X509Certificate } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { type FaultKind, faultKinds, faultTable } from '#core/base/chaos/fault-table.js'
import type { Random } from '../../bench/support/random.js'
import type { Hosts } from '../hosts/hosts.js'
import { between, brokerIds, type Cut, spareHost } from '../hosts/network.js'
import * as reports from '../hosts/reports.js'
import { waitFor } from '../hosts/wait-for.js'
import { expectRunning, kill, type LocalBroker, stopCleanly } from '../support/broker-processes.js'
import { type Arena, until } from './cluster/arena.js'
import { type Load, workerLanes } from './soak/load.js'
import type { Site } from './soak/site.js'

interface Scene {
  readonly victim: LocalBroker
  /** Waits for as long as the fault lasts. */
  hold(): Promise<unknown>
}
export type ArenaScene = Scene & { readonly arena: Arena; readonly random: Random }
export type HostsScene = Scene & { readonly hosts: Hosts; readonly others: readonly [number, number] }
export type SoakScene = HostsScene & { readonly site: Site; readonly load: Load }

/** A fault has a column for each run that plays it. */
export interface Fault {
  /** Inflicts the fault, and ends it. The run then waits until the cluster is healthy. */
  play(scene: Scene): Promise<unknown>
  /** `npm run chaos -- cluster`, which passes an `ArenaScene`. */
  readonly arena?: true
  /** `npm run test:hosts`, which passes a `HostsScene`. */
  readonly hosts?: {
    /** What comes before the clients start. */
    prepare?(scene: HostsScene): Promise<void>
    /** What is wrong with the readiness or the status while the fault lasts. */
    misreport(scene: HostsScene): Promise<string | undefined>
    /** The longest gap of our clients. Default 3000. */
    readonly maxGapMs?: number
    /** Kafka's clients talk to leaders only, and no leader has a reason to move. */
    readonly stopsKafka?: true
  }
  /** `npm run soak -- --cluster`, which passes a `SoakScene`. `restarts` means that it ends the victim's process. */
  readonly soak?: { readonly perYear: number; readonly isPlanned?: true; readonly restarts?: true }
}

export const healingMs = 180_000
const eightDaysMs = 8 * 86_400_000
const passingKinds = faultKinds.filter((kind) => faultTable[kind].mayEnd !== true)
const nextOf = ({ id }: LocalBroker): number => (id + 1) % 3

/** The run's wait for a healthy cluster reports a start that fails. */
const launch = (broker: LocalBroker): void => void broker.start().catch(() => undefined)

function crash(broker: LocalBroker): Promise<void> {
  expectRunning(broker)
  return kill(broker)
}

async function restart({ victim, hold }: Scene, end: (broker: LocalBroker) => Promise<void>): Promise<void> {
  await end(victim)
  await hold()
  launch(victim)
}

/** Kills at random instants of the start, so that a recovery meets what another one left. */
async function startWithKills({ victim, random }: ArenaScene, kills: number): Promise<void> {
  for (let count = 0; count < kills; count++) {
    launch(victim)
    await delay(random.between(150, 1200))
    await kill(victim)
  }
  await victim.start()
}

async function inject({ arena, victim, random }: ArenaScene, kind: FaultKind, peers: number[] = []): Promise<void> {
  const { amount = [0, 0], mayEnd = false } = faultTable[kind]
  const amountMs = random.between(amount[0], kind === 'clock-jump' ? amount[1] : Math.min(amount[1], 300))
  const durationMs = kind === 'kill' ? 0 : random.between(300, 3000)
  if (mayEnd) arena.expectedEnds.set(victim.id, kind === 'kill' ? 'SIGKILL' : 'exit code 70')
  await arena.testbed.brokerConnection(victim.id).inject({ kind, durationMs, amountMs }, peers)
  await delay(durationMs)
  if (!mayEnd) return
  const isOver = () => victim.logTail(50).includes(`${kind} is over`) && !victim.logTail(50).includes('injected')
  await until(`broker ${victim.id} has not ended`, () => victim.pid === undefined || isOver())
  await victim.start()
}

function cut(cutsOf: (victim: number[], others: readonly number[], scene: SoakScene) => Cut[]): Fault['play'] {
  return async (scene: SoakScene) => {
    scene.hosts.network.cut(cutsOf([scene.victim.id], scene.others, scene))
    await scene.hold()
    scene.hosts.network.cut([])
  }
}

const cutFromAll = cut((victim, others) => between(victim, [...others, 'clients']))

async function dieSilently(scene: HostsScene): Promise<void> {
  await cutFromAll({ ...scene, hold: () => crash(scene.victim).then(scene.hold) })
  launch(scene.victim)
}

/** The two others restart with each other's address, while the names give the old ones. Then their link must reopen. */
async function swapAddresses({ hosts, victim, others }: HostsScene): Promise<void> {
  const swapped = others.map((id) => hosts.brokers[id]!)
  await Promise.all(swapped.map(crash))
  hosts.network.swapAddresses(...others)
  for (const broker of swapped) launch(broker)
  for (const id of others) {
    await waitFor('both listen', async () => ((await hosts.readinessOf(id)) === 'no answer' ? 'not both' : undefined))
  }
  // Each dials the other's name meanwhile, and reaches itself.
  await delay(2000)
  hosts.network.publishNames()
  await hosts.untilHealthy()
  hosts.network.cut(between([others[0]], [others[1]]))
  await waitFor('their link is broken', () => reports.linkNotNamed(hosts, others, victim.id))
  hosts.network.cut([])
  await hosts.untilHealthy()
}

async function fill({ site, victim, hold }: SoakScene, leftBytes: number): Promise<void> {
  await site.disks[victim.id]!.fill(leftBytes)
  await hold()
  await site.disks[victim.id]!.free()
}

export const faults: Readonly<Record<string, Fault>> = {
  upgrade: {
    soak: { perYear: 4, isPlanned: true },
    async play({ hosts, site, hold }: SoakScene) {
      for (const broker of hosts.founders) {
        await stopCleanly(broker)
        site.configure(broker.id)
        launch(broker)
        await hosts.untilHealthy(healingMs)
        await hold()
      }
    },
  },
  restart: {
    soak: { perYear: 24, isPlanned: true, restarts: true },
    play: (scene) => restart(scene, stopCleanly),
  },
  'rolling-restart': {
    arena: true,
    async play({ arena }: ArenaScene) {
      for (const broker of arena.cluster.brokers) await stopCleanly(broker).then(() => broker.start())
    },
  },
  'add-and-drain': {
    soak: { perYear: 4, isPlanned: true },
    async play({ hosts, site, hold }: SoakScene) {
      const [spare, brokerId] = [hosts.brokers[spareHost]!, site.nextSpareId++]
      site.configure(spareHost, { brokerId })
      await spare.start(healingMs)
      await site.command(`cluster add ${brokerId}`)
      await hold()
      await site.command(`cluster drain ${brokerId}`)
      await stopCleanly(spare)
      await site.command(`cluster remove ${brokerId}`)
      await site.disks[spareHost]!.erase()
    },
  },
  certificates: {
    soak: { perYear: 12, isPlanned: true },
    async play({ hosts }: SoakScene) {
      const { serialNumber } = new X509Certificate(await hosts.renewCertificate())
      for (const id of brokerIds) {
        const isOld = async () => ((await hosts.serialNumberAt(id)) === serialNumber ? undefined : 'it has the old')
        await waitFor(`broker ${id} has the new certificate`, isOld)
      }
    },
  },
  kill: {
    hosts: { misreport: (scene) => reports.notDown(scene, 'not running'), maxGapMs: 1000 },
    soak: { perYear: 12, restarts: true },
    play: (scene) => restart(scene, crash),
  },
  'kill-in-recovery': {
    arena: true,
    play: (scene: ArenaScene) => kill(scene.victim).then(() => startWithKills(scene, 2)),
  },
  'long-absence': {
    arena: true,
    async play(scene: ArenaScene) {
      await kill(scene.victim)
      await scene.arena.ballast.burst()
      await startWithKills(scene, scene.random.below(2))
      await scene.arena.ballast.compareCopies()
    },
  },
  freeze: {
    arena: true,
    hosts: { misreport: reports.notDown },
    soak: { perYear: 6 },
    async play({ victim, hold }) {
      victim.freeze()
      await hold()
      victim.thaw()
    },
  },
  'silent-host': { hosts: { misreport: reports.notDown }, play: dieSilently },
  // Without the victim, the two that swapped need each other.
  'swapped-addresses': { hosts: { misreport: reports.notDown, prepare: swapAddresses }, play: dieSilently },
  'cut-from-all': { soak: { perYear: 4 }, play: cutFromAll },
  'cut-from-peers': {
    hosts: { misreport: reports.notCutOff },
    soak: { perYear: 4 },
    play: cut((victim, others) => between(victim, others)),
  },
  'cut-from-clients': {
    hosts: { misreport: reports.notHealthy, stopsKafka: true },
    play: cut((victim) => between(victim, ['clients'])),
  },
  deaf: { hosts: { misreport: reports.notCutOff }, play: cut((victim, others) => [{ from: others, to: victim }]) },
  mute: { hosts: { misreport: reports.notCutOff }, play: cut((victim, others) => [{ from: victim, to: others }]) },
  'broken-link': {
    hosts: { misreport: reports.notBroken },
    soak: { perYear: 4 },
    play: cut((victim, others) => between(victim, others.slice(0, 1))),
  },
  'large-packets-lost': {
    // The victim's links come and go, so only the others have something steady to say.
    hosts: { misreport: ({ hosts, others }) => reports.notReady(hosts, others) },
    play: cut((victim, others) => between(victim, others, 'meta length > 1000')),
  },
  'wrong-clock': {
    hosts: { misreport: (scene) => reports.notAhead(scene, eightDaysMs) },
    async play({ hosts, victim, hold }: HostsScene) {
      await crash(victim)
      const clockFile = `${victim.dataFolder}.clock`
      writeFileSync(clockFile, `${eightDaysMs}`)
      hosts.configure(victim.id, { clockFile })
      launch(victim)
      await hold()
    },
  },
  'disk-at-reserve': { soak: { perYear: 2 }, play: (scene: SoakScene) => fill(scene, 350 * 2 ** 20) },
  'full-disk': {
    soak: { perYear: 2, restarts: true },
    async play(scene: SoakScene) {
      await fill(scene, 0)
      expectRunning(scene.victim)
      // After a failed write, the broker asks for a restart. Its shard is offline, so it may stop with an error.
      await scene.victim.stop()
      launch(scene.victim)
    },
  },
  'replaced-disk': {
    soak: { perYear: 2, restarts: true },
    async play({ site, victim, hold }: SoakScene) {
      await crash(victim)
      await Promise.all([site.disks[victim.id]!.erase(), hold()])
      launch(victim)
    },
  },
  'wiped-disk': {
    arena: true,
    async play(scene: ArenaScene) {
      await kill(scene.victim)
      rmSync(scene.victim.dataFolder, { recursive: true })
      await startWithKills(scene, scene.random.below(2))
    },
  },
  'store-down': {
    soak: { perYear: 4 },
    play: cut((_, __, { site }) => [{ from: brokerIds, to: ['clients'], match: `tcp dport ${site.store.port}` }]),
  },
  'killed-workers': {
    soak: { perYear: 12 },
    async play({ load, hold }: SoakScene) {
      await Promise.all(workerLanes.map((lane) => load.killWorker(lane)))
      await hold()
      for (const lane of workerLanes) load.startWorker(lane)
    },
  },
  // A broker inflicts these on itself, as it does for `streambus chaos run`.
  ...Object.fromEntries(
    faultKinds.map((kind) => [`injected-${kind}`, { arena: true, play: (scene: ArenaScene) => inject(scene, kind) }]),
  ),
  'injected-broken-link': {
    arena: true,
    play: (scene: ArenaScene) => inject(scene, 'cut-off', [nextOf(scene.victim)]),
  },
  'fault-in-burst': {
    arena: true,
    play: (scene: ArenaScene) =>
      Promise.all([scene.arena.ballast.burst(), inject(scene, scene.random.pick(faultKinds))]),
  },
  'two-at-once': {
    arena: true,
    async play(scene: ArenaScene) {
      const { arena, victim, random } = scene
      const first = inject(scene, random.pick(passingKinds))
      const other = { ...scene, victim: arena.cluster.brokers[nextOf(victim)]! }
      await Promise.all([first, delay(random.below(1000)).then(() => inject(other, random.pick(faultKinds)))])
    },
  },
}

export function faultsOf(run: 'arena' | 'hosts' | 'soak'): string[] {
  return Object.keys(faults).filter((name) => run in faults[name]!)
}

/** Yields each name once in a random order, again and again. */
export function* schedule(random: Random, names: readonly string[]): Generator<string, never> {
  for (;;) for (const left = [...names]; left.length > 0;) yield left.splice(random.below(left.length), 1)[0]!
}
