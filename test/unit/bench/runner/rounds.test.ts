/**
 * The order of runs, what happens when one fails, and the command line of a benchmark.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { type Row, type Sample, VoidRun } from '../../../../bench/runner/benchmark.js'
import { planOf } from '../../../../bench/runner/catalog.js'
import { UsageError } from '../../../../bench/runner/options.js'
import { measureRounds } from '../../../../bench/runner/rounds.js'
import { releaseRuns } from '../../../../bench/runner/run-all.js'
import { chosenRows, runBenchmark } from '../../../../bench/runner/run-benchmark.js'

function rowOf(id: string, more: Partial<Row> = {}): Row {
  return { id, title: id, subjects: ['x', 'y'], figures: {}, measure: () => Promise.resolve({ n: 1 }), ...more }
}

async function run(rows: readonly Row[], subjects = ['x', 'y'], signal = new AbortController().signal, sideRounds = 0) {
  const samples: Sample[] = []
  const order: string[] = []
  const afterRun = ({ row, round, subject }: Sample) => void order.push(`${row}${round}${subject}`)
  await measureRounds(rows, undefined, {
    rounds: 2,
    sideRounds,
    subjects,
    samples,
    signal,
    beforeRun: async () => {},
    afterRun,
  })
  return { samples, order: order.join(' ') }
}

describe('the rounds of a benchmark', () => {
  it('interleave the rows, and let another subject go first each time', async () => {
    expect((await run([rowOf('a'), rowOf('b')])).order).to.equal('a1x a1y b1x b1y a2y a2x b2y b2x')
  })

  it('give three subjects each of their six orders', async () => {
    const subjects = ['x', 'y', 'z']
    const { order } = await run([rowOf('a', { subjects, roundsOf: () => 6 })], subjects)
    expect(order.replace(/ ?a\d/g, '').match(/.../g)).to.have.members(['xyz', 'xzy', 'yxz', 'yzx', 'zxy', 'zyx'])
  })

  it('show a warm-up the earlier warm-ups, and a measured run only the measured ones', async () => {
    const seen: number[][] = []
    const measure: Row['measure'] = async (_, { samples }) => ({ n: seen.push(samples.map(({ round }) => round)) })
    await run([rowOf('a', { measure, warmUpRounds: 2 })], ['x'])
    expect(seen).to.deep.equal([[], [-1], [], [1]])
  })

  it('keep no figure of a warm-up, and measure a disturbing row after the others', async () => {
    const alone = rowOf('f', { isAlone: true, roundsOf: () => 3 })
    const { order, samples } = await run([alone, rowOf('a', { warmUpRounds: 1 }), rowOf('b')], ['x'])
    expect(order).to.equal('a0x a1x b1x a2x b2x f1x f2x f3x')
    expect(samples).to.have.length(7)
  })

  it('record a failed run and go on, and try a void run once more', async () => {
    const errors = [new Error('broken'), new VoidRun('late'), new VoidRun('late again'), new VoidRun('late')]
    const measure = () => (errors.length > 0 ? Promise.reject(errors.shift()) : Promise.resolve({ n: 1, none: NaN }))
    const { samples } = await run([rowOf('a', { measure, roundsOf: () => 3 })], ['x'])
    expect(samples.map(({ failed, isVoid, figures }) => figures ?? [failed, isVoid])).to.deep.equal([
      ['broken', undefined],
      ['late again', true],
      { n: 1 },
    ])
  })

  it('are fewer for side subjects only if that was asked for', async () => {
    const rows = [rowOf('a', { sideSubjects: ['y'] })]
    expect((await run(rows)).order).to.equal('a1x a1y a2y a2x')
    expect((await run(rows, undefined, undefined, 1)).order).to.equal('a1x a1y a2x')
  })

  it('go on after a row failed to clean up', async () => {
    const first = rowOf('a', { finish: () => Promise.reject(new Error('expected by the test')) })
    expect((await run([first, rowOf('b', { isAlone: true })], ['x'])).order).to.equal('a1x a2x b1x b2x')
  })

  it('drop the run that was interrupted', async () => {
    const controller = new AbortController()
    const measure = () => Promise.resolve(controller.abort()).then(() => ({ n: 1 }))
    expect((await run([rowOf('a'), rowOf('b', { measure })], ['x'], controller.signal)).order).to.equal('a1x')
  })
})

describe('the command line of a benchmark', () => {
  const wrong = {
    '--round 3': "Unknown option '--round'\nUse --help",
    '--rounds 1.5': '--rounds is "1.5"; use a whole number above 0',
    '--seconds=0': '--seconds is "0"; use a number above 0',
    '--seconds --save': "Did you forget to specify the option argument for '--seconds'?",
    '--save=no': "'--save' does not take an argument",
    '--saved --only fast': '--saved prints the whole saved run; use it without --only',
    '--against nowhere': 'nowhere has no dist/cli.js',
    '--against . --save': 'use --json FILE instead of --save',
    '--only fast': '--only has "fast"; use produce-100, ',
    '--subjects redis': '--subjects has "redis"; use streambus, ',
    '--only replay-100 --subjects nats': 'no row of replay-100 measures nats',
  }
  for (const [args, message] of Object.entries(wrong)) {
    it(`refuses ${args}`, async () => {
      const error = await runBenchmark('single', args.split(' ')).catch((thrown: Error) => thrown)
      expect(error).to.be.instanceOf(UsageError).with.property('message').that.contains(message)
    })
  }

  it('is valid for each benchmark of a release', async () => {
    for (const [name, [args]] of Object.entries(releaseRuns)) {
      const { plan, options } = await planOf(`${name} ${args}`.trim().split(' '))
      expect(chosenRows(plan, options.only, ['streambus']), name).not.to.have.length(0)
      const rows = chosenRows(plan, options.only, Object.keys(plan.subjects))
      const limits = rows.flatMap(({ shares = [] }) => shares.map(({ row }) => row))
      expect(
        rows.map(({ id }) => id),
        name,
      ).to.include.members(limits)
    }
  })
})
