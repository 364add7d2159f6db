/**
 * How CI finds the changed files, runs its steps, and ends its log.
 * Runs on: the test process, with git and shells in a temporary folder.
 */
import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { changedPaths } from '../../../tools/ci/changed-paths.js'
import { describeOutcomes } from '../../../tools/ci/report.js'
import { runSteps } from '../../../tools/ci/run-steps.js'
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

  it('goes on after a failure, and runs the timed steps last', async function () {
    if (process.platform === 'win32') this.skip()
    const steps = {
      timed: ['echo timed >>log'],
      computing: ['echo computing >>log'],
      busy: ['exit 3', 'echo busy >>log'],
      first: ['echo first >>log'],
    }
    const { log } = console
    console.log = () => undefined
    const running = runSteps(folder, [{ name: 'one', job: 'one', when: 'always', paths: [], steps }])
    const outcomes = await running.finally(() => (console.log = log))
    expect(outcomes.filter(({ passed }) => !passed).map(({ command }) => command)).to.deep.equal(['exit 3'])
    expect(readFileSync(join(folder, 'log'), 'utf8').replace('computing\n', '')).to.equal('first\nbusy\ntimed\n')
  })

  it('ends with what failed, what was left out, and the count of all tests', () => {
    const outcomes = [
      { command: 'npm test', passed: true, output: 'dots\n10 passed, 0 failed, 1 skipped\n' },
      { command: 'npm run test:cluster', passed: false, output: 'the cause\n5 passed, 2 failed, 0 skipped\n' },
    ]
    const leftOut = selectParts('unknown').filter(({ isSelected }) => !isSelected)
    const lines = describeOutcomes(outcomes, leftOut, 60)
    expect(lines).to.include('the cause').and.not.include('dots')
    expect(lines.at(-3)).to.match(/^Left out, because .*--all: .*packages/)
    expect(lines.slice(-2)).to.deep.equal(['Failed after 60 s: npm run test:cluster', '15 passed, 2 failed, 1 skipped'])
  })
})
