/**
 * The texts at the beginning and the end of a run of CI.
 */
import type { Outcome } from './run-steps.js'
import type { Verdict } from './select-parts.js'

/** All failed steps together repeat so many lines, so that the last hundred lines of a log say what to do. */
const repeatedLines = 75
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

/** Repeats the end of each failed step and what was left out. The very last line counts the tests of all steps. */
export function describeOutcomes(outcomes: readonly Outcome[], leftOut: readonly Verdict[], seconds: number): string[] {
  const failed = outcomes.filter(({ passed }) => !passed)
  const repeated = failed.flatMap(({ command, output }) => [
    `\n==> ${command} FAILED; it ended with:`,
    ...output
      .trimEnd()
      .split('\n')
      .slice(-Math.ceil(repeatedLines / failed.length)),
  ])
  const result =
    failed.length === 0
      ? `Everything passed in ${seconds} s.`
      : `Failed after ${seconds} s: ${failed.map(({ command }) => command).join('; ')}`
  return [...repeated, '', ...describeSelection(leftOut), result, ...countTests(outcomes)]
}

function countTests(outcomes: readonly Outcome[]): string[] {
  const counts = outcomes.flatMap(({ output }) => [...output.matchAll(countPattern)].slice(-1))
  const sum = (group: number): number => counts.reduce((total, match) => total + Number(match[group]), 0)
  return counts.length === 0 ? [] : [`${sum(1)} passed, ${sum(2)} failed, ${sum(3)} skipped`]
}
