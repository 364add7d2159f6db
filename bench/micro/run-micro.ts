/**
 * `npm run bench -- micro`: times single functions with benny.
 * Runs on: main. Touches: nothing.
 */
import { fileURLToPath } from 'node:url'
import { numberText, spreadText, table } from '../report/tables.js'
import { count, parseOptions, UsageError, usageOf } from '../runner/options.js'
import { describeMachine, root } from '../runner/results.js'
import { loadCases } from './case-loader.js'

export const casesFolder = fileURLToPath(new URL('.', import.meta.url))
export const onlyOption = { default: '', about: 'the cases whose names contain this' }

const options = {
  only: onlyOption,
  samples: count(5, 'at least, of each case'),
  seconds: { default: 0.5, about: 'at least, for each case' },
}
/** Some cases are still being compiled in their second run. */
const warmUpSamples = 2

export function chosenNames(names: readonly string[], only: string): string[] {
  const chosen = names.filter((name) => name.includes(only))
  if (chosen.length === 0) throw new UsageError(`no case contains "${only}"; there are:\n${names.join('\n')}`)
  return chosen
}

export async function runMicro(args: readonly string[]): Promise<number> {
  if (args.includes('--help')) {
    console.log(usageOf('micro', options))
    return 0
  }
  const { only, samples, seconds } = parseOptions(options, args).options
  // The other benchmarks don't need benny.
  const { timeCase } = await import('./time-case.js')
  const cases = await loadCases(casesFolder)
  const names = chosenNames(
    cases.map(({ name }) => name),
    only,
  )
  const lines: string[][] = []
  for (const one of cases.filter(({ name }) => names.includes(name))) {
    console.error(one.name)
    await timeCase(one, warmUpSamples)
    const timing = await timeCase(one, samples, seconds)
    const rates = spreadText(timing.samples.map((sample) => 1 / sample))
    lines.push([one.name, rates, `${timing.marginPercent} %`, numberText(timing.processorSeconds * 1e9)])
  }
  console.log(`\n${describeMachine(root)}\n\n${table(['Case', 'Operations/s', 'Margin', 'CPU for each, ns'], lines)}`)
  return 0
}
