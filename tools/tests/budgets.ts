/**
 * test/budgets.json: how long each test file and each command of CI usually takes, and the processor time it may use.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import type { Times } from './time-table.js'

type Budget = readonly [usualSeconds: number, maxCpuSeconds: number]
/** By source file, such as `test/unit/ring/ring.test.ts`, or by command. */
export type Budgets = Readonly<Record<string, Budget>>
type Measured = Readonly<Record<string, Times>>

const file = new URL('../../../test/budgets.json', import.meta.url)
/** The budget of a step that has no row. */
const quick: Budget = [0.4, 3]

export function readBudgets(): Budgets {
  // `saveBudgets` has written it.
  return JSON.parse(readFileSync(file, 'utf8')) as Budgets
}

export function usualSeconds(budgets: Budgets, name: string): number {
  return (budgets[name] ?? quick)[0]
}

/** Returns a line for each step that used too much. It fails nothing, because machines differ. */
export function overrunLines(budgets: Budgets, measured: Measured): string[] {
  return Object.entries(measured).flatMap(([name, { cpuSeconds }]) => {
    const [, maxCpuSeconds] = budgets[name] ?? quick
    if (cpuSeconds <= maxCpuSeconds) return []
    return `over budget: ${name} used ${cpuSeconds.toFixed(1)} processor seconds of ${maxCpuSeconds}`
  })
}

/** Allows half as much again as was measured. Steps that didn't run keep their rows, if `exists` still finds them. */
export function saveBudgets(measured: Measured, exists: (name: string) => boolean): void {
  const budgets = { ...readBudgets() }
  for (const [name, { seconds, cpuSeconds }] of Object.entries(measured)) {
    budgets[name] = [Math.round(seconds), Math.max(quick[1], Math.ceil(1.5 * cpuSeconds))]
  }
  const rows = Object.entries(budgets)
    .filter(([name, [seconds, maxCpuSeconds]]) => (seconds > 1 || maxCpuSeconds > quick[1]) && exists(name))
    .map(([name, budget]) => `  ${JSON.stringify(name)}: [${budget.join(', ')}]`)
  writeFileSync(file, `{\n${rows.toSorted().join(',\n')}\n}\n`)
}
