/**
 * The soak of a cluster, from its founding to its restore. It ends with code 1 if a check fails.
 * Runs on: the clients' host, started by ../soak.ts. Its argument is a `Plan` as JSON.
 */
import { writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { setTimeout as delay } from 'node:timers/promises'
import { Random } from '../../../bench/support/random.js'
import { port } from '../../hosts/hosts.js'
import type { Place } from '../../hosts/in-network.js'
import { brokerIds, Network, nameOf } from '../../hosts/network.js'
import { endWith } from '../../support/options.js'
import { median } from '../soak-judge.js'
import { compareRestored, countFlow, countLane } from '../checker.js'
import { faults, healingMs, schedule, type SoakScene } from '../fault-table.js'
import { Growth } from './growth.js'
import { laneList, lanes } from './lanes.js'
import type { Episode } from '../ledger.js'
import { Load } from './load.js'
import { soakPage } from './page.js'
import { oldVersion, type Programs } from './programs.js'
import { readLanes, readState } from './read-back.js'
import { countTable, episodeText, faultTables, type Table, tableText } from './report.js'
import { Site, survivor } from './site.js'

export interface Plan {
  readonly command: string
  readonly minutes: number
  readonly seed: number
  readonly kinds: readonly string[]
  readonly plant: 'lost-record' | 'leak' | undefined
  readonly page: string
  readonly programs: Programs
}

// soak.ts wrote it.
const plan = JSON.parse(process.argv[2]!) as Plan & Place
const runMs = plan.minutes * 60_000
/** A long run has long faults, so that timeouts expire, and tight bounds on growth. */
const isLong = plan.minutes >= 15
const random = new Random(plan.seed)
const episodes: Episode[] = []
const site = new Site({
  network: new Network(plan.ownerPid),
  folder: plan.folder,
  oldRelease: plan.programs.oldRelease,
  // Between the quarters that are compared, this is about twice the bound.
  leakBytesPerSecond: plan.plant === 'leak' ? Math.round(((isLong ? 100 : 400) * 2 ** 20) / (runMs / 1000)) : 0,
})

const say = (text: string): void => console.log(`  ${new Date().toISOString().slice(11, 19)} ${text}`)

/** Runs `act`, and waits until it has no effect any more. */
async function episode(load: Load, kind: string, text: string, act: () => unknown): Promise<void> {
  const startMs = performance.now()
  try {
    await act()
    await site.hosts.untilHealthy(healingMs)
    await load.untilCaughtUp()
  } catch (error) {
    throw new Error(`${text}: ${(error as Error).message}`, { cause: error })
  }
  episodes.push({ kind, text, startMs, endMs: performance.now() })
  say(episodeText(load.ledgers, episodes.at(-1)!))
}

function play(load: Load, kind: string, victim: number): Promise<void> {
  const seconds = isLong ? random.between(5, 40) : random.between(2, 4)
  const { hosts } = site
  const others = brokerIds.filter((host) => host !== victim) as [number, number]
  const scene: SoakScene = {
    site,
    hosts,
    load,
    victim: hosts.brokers[victim]!,
    others,
    hold: () => delay(1000 * seconds),
  }
  return episode(load, kind, `${kind} (broker ${victim}, ${seconds} s)`, () => faults[kind]!.play(scene))
}

/** Returns when the upgrade ended. */
async function playYear(load: Load): Promise<number> {
  const endMs = performance.now() + runMs
  const calm = () => delay(1000 * (isLong ? random.between(10, 30) : 2))
  await episode(load, 'start', `the clients start on ${oldVersion}`, () => load.start())
  await calm()
  await play(load, 'upgrade', 0)
  await calm()
  const upgradedMs = performance.now()
  // A slow start must not leave a short run without faults.
  const lastMs = Math.max(endMs, upgradedMs + runMs / 2)
  for (const kind of schedule(random, plan.kinds)) {
    await calm()
    if (performance.now() > lastMs) break
    const { restarts } = faults[kind]!.soak!
    await play(load, kind, random.pick(brokerIds.filter((host) => restarts !== true || host !== survivor)))
  }
  return upgradedMs
}

async function checkAndRestore({ ledgers }: Load, problems: string[]): Promise<Table> {
  const { kafkaServers, hosts, token } = site
  const login = {
    kafkaServers,
    httpServer: `https://${nameOf(0)}:${port}`,
    caFile: hosts.caFile,
    user: 'shop',
    token,
  }
  if (plan.plant === 'lost-record')
    await site.command(`topic delete-records ${lanes.go.topic} --partition 0 --before 1 --yes`)
  say('reading everything')
  const held = await readLanes(login)
  const state = await readState(login)
  const counts = laneList.map(([name, lane]) => [name, countLane(lane, ledgers[name], held[name], episodes)] as const)
  const add = (name: string, found: readonly string[]) => problems.push(...found.map((text) => `${name}: ${text}`))
  for (const [name, count] of counts) add(name, count.problems)
  add('flow', countFlow(held.flow))
  say('restoring to a new cluster')
  await site.restore()
  const restored = await readLanes(login)
  for (const [name, lane] of laneList) add(name, compareRestored(lane, held[name], restored[name]))
  for (const [name, text] of Object.entries(await readState(login))) {
    if (text !== state[name]) add(name, [`the restore has ${text} in place of ${state[name]}`])
  }
  return countTable(counts)
}

async function soak(): Promise<void> {
  await site.open()
  const load = new Load(site, plan.programs)
  const growth = new Growth(site, load)
  const problems: string[] = []
  const tables: Table[] = []
  const sample = () =>
    void growth.sample().catch((error: Error) => problems.includes(error.message) || problems.push(error.message))
  const sampler = setInterval(sample, Math.max(3000, runMs / 600))
  try {
    const upgradedMs = await playYear(load).finally(() => clearInterval(sampler))
    problems.push(...growth.judge(upgradedMs, isLong))
    await load.stop()
    tables.push(await checkAndRestore(load, problems))
  } catch (error) {
    problems.push((error as Error).message)
  }
  tables.unshift(...faultTables(load.ledgers, episodes))
  console.log(`\n${tables.map(tableText).join('\n\n')}\n`)
  if (growth.moments.length > 0) {
    const busy = median(growth.moments.map(({ busyPercent }) => busyPercent))
    console.log(`The machine's ${cpus().length} processors were ${busy.toFixed(0)} % busy at the median.`)
    const { ledgers } = load
    writeFileSync(
      plan.page,
      soakPage({ command: plan.command, problems, tables, episodes, moments: growth.moments, ledgers }),
    )
    console.log(`The page with the plots is ${plan.page}`)
  }
  if (problems.length > 0) throw new Error(problems.join('\n'))
}

await endWith(soak)
await site.close()
// The brokers and clients end with their network.
process.exit()
