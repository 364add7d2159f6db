/**
 * The texts at the beginning and the end of a run of CI.
 */
import { timeTable } from '../tests/time-table.js'
import type { Outcome } from './run-steps.js'
import type { Verdict } from './select-parts.js'

/** All failed steps together repeat so many lines, so that the last hundred lines of a log say what to do. */
const repeatedLines = 75
const skipPattern = /^[ .,]*left out: (.*)$/gm
const countPattern = /^(\d+) passed, (\d+) failed, (\d+) skipped$/gm

/** Returns one line for each reason why parts run or are left out. */
export function describeSelection(verdicts: readonly Verdict[]): string[] {
  const lineOf = ({ isSelected, reason }: Verdict): string => `${isSelected ? 'Runs' : 'Left out'}, because ${reason}`
  const sorted = [...verdicts].sort((one, other) => Number(other.isSelected) - Number(one.isSelected))
  return [...new Set(sorted.map(lineOf))].map((line) => {
    const names = verdicts.filter((verdict) => lineOf(verdict) === line).map(({ part }) => part.name)
    return `${line}: ${names.join(', ')}`
  })
}

/** Returns what the steps have skipped because a program or a right is missing. */
export function skipsOf(outcomes: readonly Outcome[]): string[] {
  return [...new Set(outcomes.flatMap(({ output }) => [...output.matchAll(skipPattern)].map(([, what = '']) => what)))]
}

export interface Ending {
  readonly outcomes: readonly Outcome[]
  readonly leftOut: readonly Verdict[]
  readonly seconds: number
  /** With `--all`, a skip fails the run. */
  readonly allowsSkips: boolean
}

export function hasPassed({ outcomes, allowsSkips }: Ending): boolean {
  return outcomes.every(({ passed }) => passed) && (allowsSkips || skipsOf(outcomes).length === 0)
}

/** Lists the times, and repeats the end of each failed step and what was left out. The last line counts all tests. */
export function describeEnding(ending: Ending): string[] {
  const { outcomes, leftOut, seconds } = ending
  const failed = outcomes.filter(({ passed }) => !passed)
  const repeated = failed.flatMap(({ command, output, logFile }) => [
    `\n==> ${command} FAILED. All of its output is in ${logFile}, and it ended with:`,
    ...output
      .trimEnd()
      .split('\n')
      .slice(-Math.ceil(repeatedLines / failed.length)),
  ])
  const skips = skipsOf(outcomes).map((what) => `Skipped: ${what}`)
  const causes = failed.map(({ command }) => command).join('; ') || '--all allows no skips; install what is missing'
  const passed = `${skips.length === 0 ? 'Everything' : 'Everything else'} passed in ${seconds} s.`
  const result = hasPassed(ending) ? passed : `Failed after ${seconds} s: ${causes}`
  const times = timeTable(outcomes.map((outcome) => [outcome.command, outcome]))
  return ['', ...times, ...repeated, '', ...describeSelection(leftOut), ...skips, result, ...countTests(outcomes)]
}

function countTests(outcomes: readonly Outcome[]): string[] {
  const counts = outcomes.flatMap(({ output }) => [...output.matchAll(countPattern)].slice(-1))
  const sum = (group: number): number => counts.reduce((total, match) => total + Number(match[group]), 0)
  return counts.length === 0 ? [] : [`${sum(1)} passed, ${sum(2)} failed, ${sum(3)} skipped`]
}
