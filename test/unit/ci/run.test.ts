/**
 * How CI finds the changed files, runs its steps, and ends its log.
 * Runs on: the test process, with git and shells in a temporary folder.
 */
import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { changedPaths } from '../../../tools/ci/changed-paths.js'
import { describeEnding, hasPassed } from '../../../tools/ci/report.js'
import { commandsOf, runSteps } from '../../../tools/ci/run-steps.js'
import { selectParts } from '../../../tools/ci/select-parts.js'

describe('a run of CI', () => {
  let folder: string
  beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'streambus-ci-'))))
  afterEach(() => rmSync(folder, { recursive: true }))

  function git(...args: string[]): void {
    const settings = ['-c', 'user.name=test', '-c', 'user.email=test@localhost', '-c', 'commit.gpgsign=false']
    execFileSync('git', [...settings, ...args], { cwd: folder, stdio: 'pipe' })
  }

  it('compares with the upstream branch or --since, and knows no base in a fresh clone', () => {
    git('init', '--initial-branch', 'base')
    writeFileSync(join(folder, 'old'), 'text')
    git('add', 'old')
    git('commit', '--message', 'First')
    expect(changedPaths(folder, undefined)).to.equal('unknown')
    git('checkout', '--track', '-b', 'work')
    expect(changedPaths(folder, undefined)).to.equal('unknown')
    expect(changedPaths(folder, 'base')).to.deep.equal([])

    git('mv', 'old', 'new')
    git('commit', '--message', 'Move')
    writeFileSync(join(folder, 'not added'), '')
    expect(changedPaths(folder, undefined)).to.have.members(['old', 'new', 'not added'])
    expect(changedPaths(folder, 'HEAD')).to.deep.equal(['not added'])
    expect(() => changedPaths(folder, 'missing')).to.throw('--since is missing')
  })

  it('goes on after a failure, keeps its output, and runs the timed steps last', async function () {
    if (process.platform === 'win32') this.skip()
    const steps = {
      timed: ['echo timed >>log'],
      computing: ['echo computing >>log'],
      busy: ['echo the cause >&2; exit 3', 'echo busy >>log'],
      first: ['echo first >>log'],
    }
    const { write } = process.stdout
    process.stdout.write = () => true
    const running = runSteps(folder, [{ name: 'one', job: 'one', when: 'always', paths: [], steps }])
    const outcomes = await running.finally(() => (process.stdout.write = write))
    const failed = outcomes.filter(({ passed }) => !passed)
    expect(failed.map(({ command }) => command)).to.deep.equal([steps.busy[0]])
    expect(outcomes.filter(({ logFile }) => existsSync(logFile))).to.deep.equal(failed)
    expect(readFileSync(failed[0].logFile, 'utf8')).to.match(/\nthe cause\n$/)
    expect(readFileSync(join(folder, 'log'), 'utf8').replace('computing\n', '')).to.equal('first\nbusy\ntimed\n')
  })

  it('runs the suites of all parts in one step', () => {
    const partOf = (suite: string) => ({
      name: suite,
      job: 'one',
      when: 'always' as const,
      paths: [],
      steps: {},
      suites: [suite],
    })
    expect(commandsOf([partOf('test/a'), partOf('test/b')])).to.deep.equal([
      'npm test -- test/a test/b --fgrep "(long)" --invert',
    ])
  })

  const outcomeOf = (command: string, passed: boolean, output: string, seconds = 1) => {
    return { command, passed, output, seconds, cpuSeconds: 2, logFile: 'build/ci-logs/1.log' }
  }

  it('ends with the times, what failed, what was left out, and the count of all tests', () => {
    const outcomes = [
      outcomeOf('npm test', true, 'dots\n10 passed, 0 failed, 1 skipped\n'),
      outcomeOf('npm run test:cluster', false, 'the cause\n5 passed, 2 failed, 0 skipped\n', 50),
    ]
    const leftOut = selectParts('unknown').filter(({ isSelected }) => !isSelected)
    const lines = describeEnding({ outcomes, leftOut, seconds: 60, allowsSkips: true })
    expect(lines.slice(2, 5)).to.deep.equal([
      '   50.0 s     2.0 s  npm run test:cluster',
      '    1.0 s     2.0 s  npm test',
      '   51.0 s     4.0 s  the sum of all 2',
    ])
    expect(lines).to.include('the cause').and.not.include('dots')
    expect(lines.at(-3)).to.match(/^Left out, because .*--all: .*packages/)
    expect(lines.slice(-2)).to.deep.equal(['Failed after 60 s: npm run test:cluster', '15 passed, 2 failed, 1 skipped'])
  })

  it('names what was skipped for want of a program, and fails for it with --all', () => {
    const outcomes = [outcomeOf('npm run test:kafka', true, '  ..    left out: kcat is not installed\n')]
    const ending = { outcomes, leftOut: [], seconds: 60, allowsSkips: true }
    expect(describeEnding(ending).slice(-2)).to.deep.equal([
      'Skipped: kcat is not installed',
      'Everything else passed in 60 s.',
    ])
    expect([hasPassed(ending), hasPassed({ ...ending, allowsSkips: false })]).to.deep.equal([true, false])
    expect(describeEnding({ ...ending, allowsSkips: false }).at(-1)).to.contain('--all allows no skips')
  })
})
