/**
 * Turns the arguments of `npm run chaos`, `simulate` or `fuzz` into the program to start, or into a text to print.
 */
import { type Family, families } from './run-table.js'

export type Choice =
  | { readonly kind: 'run'; readonly program: string; readonly options: readonly string[] }
  | { readonly kind: 'list' | 'error'; readonly text: string }

export function chooseRun(script: string, args: readonly string[]): Choice {
  const family = families[script]
  if (family === undefined) throw new Error(`${script} has no table in tools/runs/run-table.ts`)
  const list = listRuns(script, family)
  const [first] = args
  const isNamed = first !== undefined && !first.startsWith('-')
  const name = isNamed ? first : family.defaultRun
  if (first === '--help' || (first === undefined && name === undefined)) return { kind: 'list', text: list }
  if (name === undefined) return { kind: 'error', text: `${script} needs the name of a run before ${first}\n\n${list}` }
  if (!Object.hasOwn(family.runs, name)) return { kind: 'error', text: `${script} has no run "${name}"\n\n${list}` }
  const { program, options = [] } = family.runs[name]
  return { kind: 'run', program, options: [...options, ...args.slice(isNamed ? 1 : 0)] }
}

function listRuns(script: string, { runs, defaultRun }: Family): string {
  const width = Math.max(...Object.keys(runs).map((name) => name.length))
  const lines = Object.entries(runs).map(
    ([name, { about }]) => `  ${name.padEnd(width)}  ${about}${name === defaultRun ? ' (the default)' : ''}`,
  )
  const usage = `npm run ${script} -- ${defaultRun === undefined ? 'NAME' : '[NAME]'} [options]`
  return [usage, ...lines, `npm run ${script} -- NAME --help prints the options of a run.`].join('\n')
}
