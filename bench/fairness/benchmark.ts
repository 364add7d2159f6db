/**
 * `npm run bench -- fairness`: a quiet client's latency beside each flood of another principal, and the shares of two
 * busy principals. The same flood on a separate broker shows what sharing the cores alone costs.
 * Runs on: main. Touches: broker processes, flooder processes, loopback.
 */
import { defineBenchmark, definePart, type Figures, type Part, type Row } from '../runner/benchmark.js'
import { pause } from '../support/processes.js'
import type { FloodCounts } from './flooder.js'
import { floods } from './floods.js'
import { type ByProbe, measureProbes, probeNames, usualOf } from './quiet-client.js'
import { during, rampUpMs, rateOf } from './run-flood.js'
import { electionsOf, type Layout, type Stage, startStage } from './stage.js'
import { apart, sharedFloods, summaryOf } from './summary.js'
import { guideQuota } from './teams.js'

/** Without `separate` if the subject `apart` isn't measured. */
type Stages = Stage & { readonly separate: Stage | undefined }

/** Three brokers that still compile their code are slow, which would raise the bound of every row. */
const clusterWarmUpSeconds = 45

export const benchmark = defineBenchmark({
  rounds: 3,
  options: {
    seconds: { default: 4, about: 'of each run' },
    cluster: { default: false, about: 'three brokers, without the rows that need TLS' },
    teams: { default: false, about: 'sign in by OIDC, with the ACLs and quotas of the guide' },
    apart: { default: false, about: 'only the floods on a separate broker' },
    checkout: { default: '', about: 'measure the brokers of another built checkout' },
  },
  plan({ seconds, cluster, teams, apart: isOnlyApart, checkout }) {
    const compared = isOnlyApart ? [apart] : ['streambus', apart]
    const partOf = (layout: Layout, more: Row<Stages>[]): Part<Stages> => {
      const ids = Object.keys(floods).filter((id) => (floods[id]!.needsTls === true) === (layout === 'tls'))
      let usual: ByProbe<number>
      return definePart({
        rows: [...ids.map((id) => floodRow(id, compared, seconds, () => usual)), ...more],
        async start(places, subjects) {
          const start = (): Promise<Stage> =>
            startStage(
              { ...places, root: checkout || places.root },
              layout,
              teams ? { quota: guideQuota, moreAcls: 0 } : undefined,
            )
          const stage = await start()
          const separate = subjects.includes(apart) ? await start() : undefined
          if (cluster) await measureProbes(stage.probes, clusterWarmUpSeconds)
          usual = await usualOf(stage.probes, seconds)
          return { ...stage, separate }
        },
        stop: (stage) => Promise.all([stage, stage.separate].map(async (one) => one?.cluster?.close())),
      })
    }
    const shares = teams || isOnlyApart ? [] : sharedFloods.map((id) => shareRow(id, seconds))
    return {
      subjects: { streambus: 'StreamBus', [apart]: 'the flood on a separate broker' },
      parts: cluster ? [partOf('cluster', shares)] : [partOf('plain', shares), partOf('tls', [])],
      summary: summaryOf,
    }
  },
})

function floodRow(id: string, subjects: string[], seconds: number, usual: () => ByProbe<number>): Row<Stages> {
  const { title, connections, depth } = floods[id]!
  const measure = async (stage: Stage, count: () => Promise<FloodCounts>): Promise<Figures> => {
    const elections = await electionsOf(stage)
    await pause(rampUpMs)
    const beside = await measureProbes(stage.probes, seconds)
    const { done, refused, lastError } = await count()
    if (done === 0 && !lastError.includes('above its quota'))
      throw new Error(`no request of the flood succeeded: ${lastError}`)
    const ofBound = Math.max(
      ...probeNames.map((name) => beside[name] / Math.max(3 * usual()[name], usual()[name] + 25)),
    )
    const usualMs = Math.max(...Object.values(usual()))
    const slowestMs = Math.max(...Object.values(beside))
    return { slowestMs, ofBound, ...beside, usualMs, done, refused, elections: (await electionsOf(stage)) - elections }
  }
  return {
    id,
    title,
    subjects,
    figures: {
      slowestMs: { title: 'the slowest P99, ms' },
      ofBound: { title: 'the worst P99 over 3 times the usual one, or over 25 ms more', isDetail: true },
      ...Object.fromEntries(probeNames.map((name) => [name, { title: `P99 of ${name}, ms`, isDetail: true }])),
      usualMs: { title: 'the worst usual P99, ms', isDetail: true },
      done: { title: 'requests of the flood that succeeded', isDetail: true },
      refused: { title: 'requests of the flood that failed', isDetail: true },
      elections: { title: 'elections', isDetail: true },
    },
    aims: [
      ...probeNames.map((figure) => ({ figure, atMost: 3, over: { subject: apart } })),
      { figure: 'elections', atMost: 0, pool: 'largest' },
    ],
    measure(stage, { subject }) {
      const { admin, noisy } = subject === apart ? stage.separate! : stage
      return during(admin, { id, team: noisy, connections, depth }, (count) => measure(stage, count))
    },
  }
}

function shareRow(id: string, seconds: number): Row<Stage> {
  return {
    id: `share-${id}`,
    title: `1 connection against 100: ${floods[id]!.title}`,
    subjects: ['streambus'],
    figures: {
      ratio: { title: 'the larger share over the smaller' },
      one: { title: 'requests/s with 1 connection', isDetail: true },
      many: { title: 'requests/s with 100', isDetail: true },
    },
    aims: [{ figure: 'ratio', atMost: 1.25 }],
    measure: ({ admin, quiet, noisy }) =>
      during(admin, { id, team: noisy, connections: 100, depth: 2 }, (countMany) =>
        during(admin, { id, team: quiet, connections: 1, depth: 50 }, async (countOne) => {
          const [one, many] = await Promise.all([rateOf(countOne, seconds), rateOf(countMany, seconds)])
          return { ratio: Math.max(one, many) / Math.max(0.1, Math.min(one, many)), one, many }
        }),
      ),
  }
}
