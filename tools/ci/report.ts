/**
 * The text at the end of a run of CI.
 */
import { type Budgets, overrunLines } from '../tests/budgets.js'
import { type Times, timeTable } from '../tests/time-table.js'
import type { Outcome } from './steps.js'

export interface Ending {
  readonly outcomes: readonly Outcome[]
  readonly budgets: Budgets
  readonly seconds: number
  readonly seed: string
  /** With `--all`, a skip fails the run. */
  readonly allowsSkips: boolean
}

/** All failed steps together repeat so many lines, so that the last hundred lines of a log say what to do. */
const repeatedLines = 75
const skipPattern = /^[ .,]*left out: (.*)$/gm
const overrunPattern = /^(over budget: .*)$/gm
const countPattern = /^(\d+) passed, (\d+) failed, (\d+) skipped$/gm

function findAll(outcomes: readonly Outcome[], pattern: RegExp): string[] {
  return [...new Set(outcomes.flatMap(({ output }) => [...output.matchAll(pattern)].map(([, what = '']) => what)))]
}

export function timesOf(outcomes: readonly Outcome[]): Record<string, Times> {
  return Object.fromEntries(outcomes.flatMap(({ times }) => Object.entries(times)))
}

export function hasPassed({ outcomes, allowsSkips }: Ending): boolean {
  return outcomes.every(({ passed }) => passed) && (allowsSkips || findAll(outcomes, skipPattern).length === 0)
}

/** Lists times, overruns and skips, and repeats the end of each failed step. The last line counts all tests. */
export function describeEnding(ending: Ending): string[] {
  const { outcomes, budgets, seconds, seed } = ending
  const times = timesOf(outcomes)
  const overruns = [...findAll(outcomes, overrunPattern), ...overrunLines(budgets, times)]
  const failed = outcomes.filter(({ passed }) => !passed)
  const repeated = failed.flatMap(({ command, output, logFile }) => [
    `\n==> ${command} FAILED. All of its output is in ${logFile}, and it ended with:`,
    ...output
      .trimEnd()
      .split('\n')
      .slice(-Math.ceil(repeatedLines / failed.length)),
  ])
  const skips = findAll(outcomes, skipPattern).map((what) => `Skipped: ${what}`)
  const causes = failed.map(({ command }) => command).join('; ') || '--all allows no skips; install what is missing'
  const result = hasPassed(ending)
    ? `${skips.length === 0 ? 'Everything' : 'Everything else'} passed in ${seconds} s, with STREAMBUS_SEED=${seed}.`
    : `Failed after ${seconds} s, with STREAMBUS_SEED=${seed}: ${causes}`
  const table = timeTable(Object.entries(times), 20)
  return ['', ...table, ...overruns, ...repeated, '', ...skips, result, ...countTests(outcomes)]
}

function countTests(outcomes: readonly Outcome[]): string[] {
  const counts = outcomes.flatMap(({ output }) => [...output.matchAll(countPattern)].slice(-1))
  const sum = (group: number): number => counts.reduce((total, match) => total + Number(match[group]), 0)
  return counts.length === 0 ? [] : [`${sum(1)} passed, ${sum(2)} failed, ${sum(3)} skipped`]
}
