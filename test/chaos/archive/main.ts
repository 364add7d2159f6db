/**
 * `npm run chaos -- archive`: an operator restores, tiers and moves a cluster of three while money moves in it.
 * Runs on: a process of its own. Touches: a temporary folder that stays after a failure.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Verification } from '#core/archive/archive-api.js'
import { preciseSpanText } from '#core/base/text/quantities.js'
import { Random, seedOfRun } from '../../../bench/support/random.js'
import { checkOptions, chosenOption, hasFlag, numberOption } from '../../support/options.js'
import { promoteAndRejoin, switchAndBack } from './region-stages.js'
import { earlierPoints, killsInRestore, killsInRounds, loseAllDisks, undelete } from './restore-stages.js'
import { openStores } from './stores.js'
import { tiered } from './tiered-stage.js'
import { World } from './world.js'

/** The tiered topic comes early, so that the later stages restore and mirror it too. */
const stages = {
  undelete,
  tiered,
  kills: killsInRounds,
  'killed-restore': killsInRestore,
  disks: loseAllDisks,
  earlier: earlierPoints,
  switch: switchAndBack,
  promote: promoteAndRejoin,
}
const shortStages = ['undelete', 'tiered', 'disks', 'switch'] as const
/** No stage takes nearly as long, so it has hung. */
const stageLimitMs = 300_000

checkOptions(`npm run chaos -- archive [options]: backups, tiering and regions on three brokers, while money moves
  --store KIND  folder, or s3 for SeaweedFS with encryption (folder)
  --only NAMES  with commas: some of ${Object.keys(stages).join(', ')}
  --short       only ${shortStages.join(', ')}, with less data and a standby of one broker
  --seed N      of the run (by chance)`)

const isShort = hasFlag('--short')
const [store] = chosenOption('--store', ['folder', 's3'])
const names = isShort && !hasFlag('--only') ? shortStages : chosenOption('--only', Object.keys(stages))
const seed = numberOption('--seed', seedOfRun())
const folder = mkdtempSync(join(tmpdir(), 'streambus-chaos-archive-'))
let fail: (reason: string) => void
const failed = new Promise<never>((_, reject) => {
  fail = (reason) => reject(new Error(reason))
})

async function play(name: string, stage: () => Promise<string>): Promise<void> {
  const startMs = performance.now()
  const timer = setTimeout(() => fail(`${name} hangs`), stageLimitMs)
  process.stdout.write(`${new Date().toISOString().slice(11, 23)} ${name}`)
  const outcome = await Promise.race([stage(), failed])
  clearTimeout(timer)
  console.log(`, ${preciseSpanText(performance.now() - startMs)}: ${outcome}`)
}

async function verify(world: World): Promise<string> {
  const { east, west } = world
  const { booked } = await world.check(east, await world.shift.close())
  await east.run('backup', 'now')
  const regions = world.isWestUsed ? [east, west] : [east]
  const checks = await Promise.all(regions.map((region) => region.run<Verification>('backup', 'verify')))
  await Promise.all(regions.map((region) => region.run('backup', 'status')))
  const counts = checks.map(({ records }) => records).join(' and ')
  return `${booked.size} transfers are booked exactly once; ${counts} archived records are intact`
}

console.log(`chaos archive: seed ${seed}, store ${store}`)
const stores = await openStores[store](folder)
const world = await World.create({ folder, stores, isShort, random: new Random(seed), fail: fail! })
try {
  await play('start', () => world.open().then(() => 'the bank is open'))
  for (const name of names) await play(name, () => stages[name](world))
  await play('verify', () => verify(world))
} catch (error) {
  console.error(`\nchaos archive: seed ${seed}: ${error instanceof Error ? error.message : error}`)
  console.error(`  logs and data: ${folder}\n  again: add --seed ${seed} (instants differ)`)
  process.exitCode = 1
}
await world.killAll()
await stores.close()
if (process.exitCode !== 1) {
  rmSync(folder, { recursive: true })
  console.log(`chaos archive: seed ${seed} passed in ${preciseSpanText(performance.now())}`)
}
// After a failure, the clients of the interrupted stage would reconnect for ever.
process.exit()
