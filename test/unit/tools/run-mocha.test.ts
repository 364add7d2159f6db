/**
 * What a run of the tests prints last says which tests failed, and which suites it left out.
 * Runs on: the test process.
 */
import { expect } from 'chai'
import { mistakeIn } from '../../../tools/tests/arguments.js'
import { root } from '../../tidy/source-tree.js'

interface Failure {
  readonly file?: string
  readonly title: string
  readonly error: string
}
interface RunMocha {
  failureSummary(results: { failures: readonly Failure[] }): string
  leftOutNote(folders: readonly string[], scripts: Record<string, string>): string
}

describe('the summary of failed tests', () => {
  let tool: RunMocha
  before(async () => {
    tool = (await import(`${root}/tools/run-mocha.mjs`)) as RunMocha
  })
  const failure = (index: number): Failure => ({
    file: `test/unit/ring/${index}.test.ts`,
    title: `ring wraps ${index}`,
    error: Array.from({ length: 20 }, (_, line) => `line ${line}`).join('\n'),
  })

  it('names test, error and the command that runs it again', () => {
    const lines = tool.failureSummary({ failures: [failure(1)] }).split('\n')
    expect(lines.slice(0, 3)).to.deep.equal([
      'Failed tests: 1',
      '  test/unit/ring/1.test.ts: ring wraps 1',
      '    line 0',
    ])
    expect(lines.at(-1)).to.equal('Run them again: npm test -- test/unit/ring/1.test.ts')
  })

  it('names a process that broke outside of a test', () => {
    const broken = { title: "mocha's process ended with SIGSEGV", error: '' }
    expect(tool.failureSummary({ failures: [broken] })).to.equal(
      "Failed tests: 1\n  mocha's process ended with SIGSEGV",
    )
  })

  it('fits the end of a log, however many failed', () => {
    for (const count of [1, 2, 5, 16, 31, 500]) {
      const text = tool.failureSummary({ failures: Array.from({ length: count }, (_, index) => failure(index)) })
      expect(text.split('\n').length, `${count} failures`).to.be.at.most(35)
      expect(text).to.include('ring wraps 0').and.include(`Failed tests: ${count}`)
    }
  })
})

describe('the note on what was left out', () => {
  it('names every other suite with its command, also one that has no script', async () => {
    // The tool is JavaScript and has no declarations.
    const tool = (await import(`${root}/tools/run-mocha.mjs`)) as RunMocha
    const scripts = { chaos: '', docs: '', 'test:kafka': '', 'test:slow': 'node tools/test.mjs test/docs test/slow' }
    const note = tool.leftOutNote(['chaos', 'docs', 'kafka', 'new', 'support', 'tidy'], scripts)
    expect(note.split('\n').slice(1)).to.deep.equal([
      '  test/chaos  npm run chaos',
      '  test/docs   npm run test:slow',
      '  test/kafka  npm run test:kafka',
      '  test/new    npm test -- test/new',
    ])
  })
})

describe('the command line of npm test', () => {
  const hasTests = (path: string) => path.endsWith('journal')

  it('refuses a path without tests, also beside one that has some', () => {
    expect(mistakeIn(['test/unit/journal', 'test/unit/jornal'], [], hasTests)).to.equal(
      'no test found in test/unit/jornal',
    )
  })

  it("refuses an option that mocha doesn't have, which mocha would ignore", () => {
    expect(mistakeIn([], ['--grpe', 'block'], hasTests)).to.contain('there is no option --grpe')
    const known = ['--fgrep', '--saved', '--invert', '-b', '--timeout=5', '--no-diff', '-g', '-1']
    expect(mistakeIn(['test/unit/journal'], known, hasTests)).to.equal(undefined)
  })

  it('refuses another reporter, with which no test would be counted', () => {
    for (const args of [['--reporter', 'spec'], ['--reporter=spec'], ['-R', 'spec']])
      expect(mistakeIn([], args, hasTests)).to.contain(`${args[0]} would replace the reporter`)
  })
})
