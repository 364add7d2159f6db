/**
 * The command line of a simulation whose histories are asynchronous: plays seeds, or searches for each canary.
 * Runs on: a process of its own.
 */
import { installNativeCrc32c } from '#workers/shared/native-crc32c.js'
import { checkOptions, chosenOption, hasFlag, numberOption } from '../support/options.js'
import { seedOfRun } from '../../bench/support/random.js'
import { seedsToTry } from './canary-seeds.js'
import { regressionsUsage, Seeds } from './seeds.js'

export interface Simulation {
  /** Its name in tools/runs/run-table.ts. */
  readonly name: string
  /** The flag that has chosen another kind of history, with a space before it. */
  readonly flag?: string
  readonly about: string
  /** Further lines of its help. */
  readonly moreOptions?: string
  readonly runHistory: (seed: number) => Promise<Record<string, number>>
  /** Each puts its mistake in, and returns what takes it out. */
  readonly canaries: Readonly<Record<string, () => () => void>>
}

export async function runSeeds(simulation: Simulation): Promise<void> {
  checkOptions(`npm run simulate -- ${simulation.name} [options]: ${simulation.about}, once for each seed
  --seed N        the first seed (by chance; 1 with --canaries)
  --seeds N       how many (200)
  ${regressionsUsage}
  --canaries      puts in each known mistake, and finds a seed that shows it
  --only NAME     one canary${simulation.moreOptions ?? ''}`)
  const seedCount = numberOption('--seeds', 200)
  installNativeCrc32c()
  if (hasFlag('--canaries')) await searchCanaries(simulation, seedCount)
  else await play(simulation, seedCount)
}

async function play({ name: run, flag = '', runHistory }: Simulation, seedCount: number): Promise<void> {
  const seeds = new Seeds(run + flag, numberOption('--seed', seedOfRun()), seedCount)
  const sums = new Map<string, number>()
  for (const seed of seeds) {
    const counts = await runHistory(seed)
    for (const [name, count] of Object.entries(counts)) sums.set(name, (sums.get(name) ?? 0) + count)
  }
  const figures = Array.from(sums, ([name, sum]) => `${sum} ${name}`).join(', ')
  console.log(
    `simulate ${run}${flag}: ${seeds.toString()} passed in ${(performance.now() / 1000).toFixed(1)} s: ${figures}`,
  )
}

async function searchCanaries(simulation: Simulation, seedCount: number): Promise<void> {
  for (const name of chosenOption('--only', Object.keys(simulation.canaries))) {
    const takeOut = simulation.canaries[name]!()
    const finding = await firstFinding(simulation, seedsToTry(name, numberOption('--seed', 1), seedCount))
    takeOut()
    // A seed that fails by itself says nothing about the canary, and ends the search with its own error.
    if (finding !== undefined) await simulation.runHistory(finding.seed)
    else process.exitCode = 1
    console.log(`${name}: ${finding?.what ?? `not found within ${seedCount} seeds`}`)
  }
}

/** Returns what the first failing history says, or undefined if none fails. */
async function firstFinding(
  { runHistory }: Simulation,
  seeds: readonly number[],
): Promise<{ seed: number; what: string } | undefined> {
  for (const seed of seeds) {
    try {
      await runHistory(seed)
    } catch (error) {
      return { seed, what: (error instanceof Error ? error.message : String(error)).split('\n')[0]! }
    }
  }
  return undefined
}
