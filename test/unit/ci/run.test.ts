/**
 * How CI runs its steps, and ends its log.
 * Runs on: the test process, with shells in a temporary folder.
 */
import { expect } from 'chai'
import { existsSync, readFileSync } from 'node:fs'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { describeEnding, hasPassed } from '../../../tools/ci/report.js'
import { Steps } from '../../../tools/ci/steps.js'
import { schedule } from '../../../tools/tests/scheduler.js'
import { temporaryFolder } from '../../support/temporary-folder.js'

describe('a run of CI', () => {
  it('starts the longest step first, never overlaps serial ones, and runs those that must be alone last', async () => {
    const events: string[] = []
    const step = (name: string, seconds: number, load) => ({
      seconds,
      load,
      async run() {
        events.push(`+${name}`)
        await nextTurn()
        events.push(`-${name}`)
      },
    })
    await schedule([step('x', 9, 'alone'), step('b', 2, 'serial'), step('c', 1, 'shared'), step('a', 3, 'serial')])
    expect(events.filter((event) => !event.endsWith('c'))).to.deep.equal(['+a', '-a', '+b', '-b', '+x', '-x'])
    expect(events.slice(0, -2)).to.include('-c')
  })

  it('goes on after a failure, and keeps its output', async function () {
    if (process.platform === 'win32') this.skip()
    const folder = temporaryFolder()
    const { log } = console
    console.log = () => {}
    try {
      const steps = new Steps(folder, folder, {}).of([{ serial: ['echo the cause >&2; exit 3', 'true'] }])
      const outcomes = await schedule(steps)
      expect(outcomes.map(({ passed }) => passed)).to.deep.equal([false, true])
      expect(outcomes.map(({ logFile }) => existsSync(logFile))).to.deep.equal([true, false])
      expect(readFileSync(outcomes[0].logFile, 'utf8')).to.match(/\nthe cause\n$/)
    } finally {
      console.log = log
    }
  })

  const outcomeOf = (command: string, passed: boolean, output: string, seconds = 1) => {
    return { command, passed, output, times: { [command]: { seconds, cpuSeconds: 2 } }, logFile: 'build/ci-logs/1.log' }
  }
  const run = { budgets: {}, seconds: 60, seed: '7', allowsSkips: true }

  it('ends with the times, the overruns, what failed, and the count of all tests', () => {
    const outcomes = [
      outcomeOf('npm test', true, 'dots\nover budget: a file\n10 passed, 0 failed, 1 skipped\n'),
      outcomeOf('other', false, 'the cause\n5 passed, 2 failed, 0 skipped\n', 50),
    ]
    const lines = describeEnding({ ...run, outcomes, budgets: { 'npm test': [1, 2], other: [1, 1] } })
    expect(lines.slice(2, 8)).to.deep.equal([
      '   50.0 s     2.0 s  other',
      '    1.0 s     2.0 s  npm test',
      '   51.0 s     4.0 s  the sum of all 2',
      'over budget: a file',
      'over budget: other used 2.0 processor seconds of 1',
      '\n==> other FAILED. All of its output is in build/ci-logs/1.log, and it ended with:',
    ])
    expect(lines).to.include('the cause').and.not.include('dots')
    expect(lines.slice(-2)).to.deep.equal([
      'Failed after 60 s, with STREAMBUS_SEED=7: other',
      '15 passed, 2 failed, 1 skipped',
    ])
  })

  it('names what was skipped for want of a program, and fails for it with --all', () => {
    const ending = { ...run, outcomes: [outcomeOf('kafka', true, '  ..    left out: kcat is not installed\n')] }
    expect(describeEnding(ending).slice(-2)).to.deep.equal([
      'Skipped: kcat is not installed',
      'Everything else passed in 60 s, with STREAMBUS_SEED=7.',
    ])
    expect([hasPassed(ending), hasPassed({ ...ending, allowsSkips: false })]).to.deep.equal([true, false])
    expect(describeEnding({ ...ending, allowsSkips: false }).at(-1)).to.contain('--all allows no skips')
  })
})
