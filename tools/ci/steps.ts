/**
 * Turns the parts of CI into steps for the scheduler: one for each command, and one for each group of test files.
 */
import { spawn } from 'node:child_process'
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Budgets, usualSeconds } from '../tests/budgets.js'
import { groupsOf, sourceOf } from '../tests/file-groups.js'
import { isQuick } from '../tests/quick-tests.js'
import type { Load, Step } from '../tests/scheduler.js'
import type { Times } from '../tests/time-table.js'
import type { Part } from './part-table.js'

export interface Outcome {
  readonly command: string
  readonly passed: boolean
  /** All that the step printed. */
  readonly output: string
  /** By test file, or by command. */
  readonly times: Readonly<Record<string, Times>>
  /** The file that keeps the output of a step that failed. */
  readonly logFile: string
}

interface MochaResults {
  readonly failed: number
  readonly times: Record<string, Times>
}

interface MochaRunner {
  findTests(paths: readonly string[]): string[]
  runMocha(options: { specs: readonly string[]; onOutput: (text: string) => void }): Promise<MochaResults>
  endingLines(results: MochaResults): string[]
}

// The runner is JavaScript, and has no declarations.
const mocha = (await import(new URL('../../../tools/run-mocha.mjs', import.meta.url).href)) as MochaRunner

export class Steps {
  private readonly root: string
  private readonly logFolder: string
  private readonly budgets: Budgets
  private started = 0

  constructor(root: string, logFolder: string, budgets: Budgets) {
    this.root = root
    this.logFolder = logFolder
    this.budgets = budgets
  }

  /** A file that several parts name runs once, and one that `npm test` runs is left out. */
  of(parts: readonly Part[]): Step<Outcome>[] {
    const named = new Set(mocha.findTests(parts.flatMap(({ tests = [] }) => tests.map((path) => `test/${path}`))))
    const files = [...named].filter((file) => !isQuick(sourceOf(file)))
    const tests = groupsOf(files, this.budgets).map(({ files: specs, seconds }): Step<Outcome> => {
      return { seconds, load: 'shared', run: () => this.runTests(specs) }
    })
    const commands = (load: Load): Step<Outcome>[] =>
      parts
        .flatMap((part) => part[load] ?? [])
        .map((command) => ({ seconds: usualSeconds(this.budgets, command), load, run: () => this.runCommand(command) }))
    return [...tests, ...commands('shared'), ...commands('serial'), ...commands('alone')]
  }

  runCommand(command: string): Promise<Outcome> {
    return this.logged(command, async (logFile) => {
      const startMs = performance.now()
      const timesFile = `${logFile}.times`
      const script = `(${command.replace(/^npm /, 'npm -s ')}) >>"$1" 2>&1; code=$?; times >"$0"; exit $code`
      const child = spawn('sh', ['-c', script, timesFile, logFile], { cwd: this.root, stdio: 'ignore' })
      const passed = await new Promise<boolean>((resolve) => child.on('exit', (code) => resolve(code === 0)))
      const times = { seconds: (performance.now() - startMs) / 1000, cpuSeconds: takeCpuSeconds(timesFile) }
      return { passed, times: { [command]: times } }
    })
  }

  private runTests(specs: readonly string[]): Promise<Outcome> {
    return this.logged(`npm test -- ${specs.map(sourceOf).join(' ')}`, async (logFile) => {
      const results = await mocha.runMocha({ specs, onOutput: (text) => appendFileSync(logFile, text) })
      appendFileSync(logFile, `${mocha.endingLines(results).join('\n')}\n`)
      return { passed: results.failed === 0, times: results.times }
    })
  }

  /** Prints a line when a step ends, and its whole output if it failed. */
  private async logged(
    command: string,
    run: (logFile: string) => Promise<Pick<Outcome, 'passed' | 'times'>>,
  ): Promise<Outcome> {
    const startMs = performance.now()
    const logFile = join(this.logFolder, `${++this.started}.log`)
    writeFileSync(logFile, `==> ${command}\n`)
    const { passed, times } = await run(logFile)
    const output = readFileSync(logFile, 'utf8')
    if (passed) rmSync(logFile)
    else console.log(output)
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1).padStart(6)
    console.log(`${passed ? 'passed' : 'FAILED'} in ${seconds} s: ${command}`)
    return { command, passed, output, times, logFile }
  }
}

/** Adds up what the shell's `times` has written, such as `1m2.5s 0m0.3s`. A killed shell has written nothing. */
function takeCpuSeconds(timesFile: string): number {
  const times = [...readFileSync(timesFile, { encoding: 'utf8', flag: 'a+' }).matchAll(/(\d+)m([\d.,]+)s/g)]
  rmSync(timesFile)
  return times.reduce(
    (sum, [, minutes, seconds = '']) => sum + 60 * Number(minutes) + Number(seconds.replace(',', '.')),
    0,
  )
}
