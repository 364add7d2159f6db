/**
 * `npm run soak`: a mixed load for long, in which nothing may be lost or grow. It runs one broker without faults, or
 * with `--cluster` three brokers with every feature on, through a bad year.
 * Runs on: a process of its own. Needs Linux.
 */
import { mkdirSync } from 'node:fs'
import { resolve } from 'node:path'
import { seedOfRun } from '../../bench/support/random.js'
import { checkOptions, chosenOption, endWith, hasFlag, numberOption } from '../support/options.js'
import { faultsOf } from './fault-table.js'
import type { Plan } from './soak/main.js'
import { installPrograms, obstacleToSoak } from './soak/programs.js'
import { runSoak } from './soak-run.js'

const kinds = faultsOf('soak').filter((name) => name !== 'upgrade')
/** For the founding, the last fault, reading everything twice, and the restore. */
const extraMs = 30 * 60_000

checkOptions(`npm run soak -- [options]: a mixed load for long, in which nothing may be lost or grow
  --minutes N    how long (10)
  --seed N       of the run (by chance)
  --cluster      three brokers in network namespaces with every feature on, under a bad year's faults; it needs root
  --short        with --cluster: three minutes. A machine that can't run it is no failure then
  --only FAULT   with --cluster: after the upgrade, only one of ${kinds.join(', ')}
  --plant FAULT  with --cluster: lost-record or leak, which the run must catch`)

async function soakCluster(minutes: number, seed: number, command: string): Promise<void> {
  const plant = hasFlag('--plant') ? chosenOption('--plant', ['lost-record', 'leak'] as const)[0] : undefined
  const chosen = chosenOption('--only', kinds)
  console.log('  installing the clients and the old release')
  const programs = await installPrograms()
  mkdirSync('build/soak', { recursive: true })
  const page = resolve(`build/soak/seed-${seed}.html`)
  const plan: Plan = { command, minutes, seed, kinds: chosen, plant, page, programs }
  // Loading it takes over the signals of this process.
  const { runInNetwork } = await import('../hosts/in-network.js')
  const script = new URL('./soak/main.js', import.meta.url)
  if (!(await runInNetwork(script, plan, minutes * 60_000 + extraMs))) throw new Error('failed')
}

await endWith(async () => {
  const minutes = numberOption('--minutes', hasFlag('--short') ? 3 : 10)
  const seed = numberOption('--seed', seedOfRun())
  const misplaced = ['--short', '--only', '--plant'].find(hasFlag)
  if (misplaced !== undefined && !hasFlag('--cluster')) throw new Error(`${misplaced} needs --cluster; add that`)
  const reason = hasFlag('--cluster') ? obstacleToSoak() : undefined
  if (reason !== undefined && !hasFlag('--short')) throw new Error(`soak: it can't run here, because ${reason}`)
  if (reason !== undefined) return console.log(`left out: the soak of a cluster, because ${reason}`)
  const command = ['npm run soak --', ...process.argv.slice(2), ...(hasFlag('--seed') ? [] : ['--seed', seed])].join(
    ' ',
  )
  console.log(`soak: seed ${seed}, ${minutes} minutes`)
  try {
    if (hasFlag('--cluster')) await soakCluster(minutes, seed, command)
    else console.log(await runSoak({ minutes, seed, say: (line) => console.log(`  ${line}`) }))
    console.log('soak: passed')
  } catch (error) {
    throw new Error(`soak: ${(error as Error).message}\n  again: ${command} (instants differ)`, { cause: error })
  }
})
