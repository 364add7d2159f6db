/**
 * The manual's short form of `fairness`: the typical flood, the worst one, and the shares.
 * Runs on: main, and tests. Touches: nothing.
 */
import { median } from '#src/tools/bench/statistics.js'
import { runsOf, spreadText, table, valuesOf } from '../report/tables.js'
import type { Sample } from '../runner/benchmark.js'
import { floods } from './floods.js'
import { probeNames } from './quiet-client.js'

export const sharedFloods = ['bulk', 'json', 'kafka', 'grpc']

/** The subject whose flood goes to a separate broker on the same machine. */
export const apart = 'apart'

export function summaryOf(samples: readonly Sample[]): string {
  const measured = Object.entries(floods)
    .map(([id, { title }]) => ({ id, title, p99sMs: runsOf(samples, id, 'streambus').flatMap(slowestP99Ms) }))
    .filter(({ p99sMs }) => p99sMs.length > 0)
    .sort((one, other) => median(one.p99sMs)! - median(other.p99sMs)!)
  const [typical, worst] = [measured[measured.length >> 1], measured.at(-1)]
  const slowest = 'the slowest P99, ms'
  const elections = valuesOf(samples, 'elections').reduce((sum, count) => sum + count, 0)
  const failures = samples.filter(({ failed }) => failed !== undefined).length
  const linesOf = (name: string, { id, p99sMs }: (typeof measured)[number]): string[][] => {
    const apartMs = runsOf(samples, id, apart).flatMap(slowestP99Ms)
    const separate = apartMs.length > 0 ? [['', 'with that flood on a separate broker', spreadText(apartMs)]] : []
    return [[name, slowest, spreadText(p99sMs)], ...separate]
  }
  const lines = [
    ['no flood', slowest, spreadText([...new Set(valuesOf(samples, 'usualMs'))])],
    ...(typical ? linesOf(`the middle one of ${measured.length} floods`, typical) : []),
    ...(worst ? linesOf(`the worst: ${worst.title}`, worst) : []),
    ...(elections > 0 ? [['all floods', 'elections', String(elections)]] : []),
    ...sharedFloods.map((id) => [
      `two users: ${floods[id]!.title}`,
      'the larger share over the smaller',
      spreadText(valuesOf(runsOf(samples, `share-${id}`, 'streambus'), 'ratio')),
    ]),
    ...(failures > 0 ? [['all rows', 'runs that failed', String(failures)]] : []),
  ]
  return table(['', '', 'StreamBus'], lines)
}

function slowestP99Ms({ figures }: Sample): number[] {
  return figures === undefined ? [] : [Math.max(...probeNames.map((name) => figures[name] ?? 0))]
}
