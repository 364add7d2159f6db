/**
 * Options of the long runs: `--name value` and `--flag`, the same in all of them.
 * Runs on: a process of its own. Touches: process.argv (reads).
 */
import { parseArgs } from 'node:util'

/** Not strict, because other modules read the other options. `checkOptions` refuses the unknown ones. */
function valueOf(name: string, type: 'string' | 'boolean'): string | boolean | undefined {
  return parseArgs({ options: { [name.slice(2)]: { type } }, strict: false }).values[name.slice(2)]
}

export function hasFlag(name: string): boolean {
  return valueOf(name, 'boolean') !== undefined
}

export function textOption(name: string): string | undefined {
  return valueOf(name, 'string')?.toString()
}

export function numberOption(name: string, otherwise: number): number {
  const text = textOption(name)
  if (text === undefined) return otherwise
  if (!/^\d*\.?\d+(e\d+)?$/.test(text)) throw new Error(`${name} is ${text}; expected a number`)
  return Number(text)
}

/** Returns the names that the option lists with commas, or all of `among` if it is absent. */
export function chosenOption<Name extends string>(name: string, among: readonly Name[]): readonly Name[] {
  const chosen = (textOption(name)?.split(',') ?? among) as readonly Name[]
  const unknown = chosen.find((one) => !among.includes(one))
  if (unknown !== undefined) throw new Error(`${name} has ${unknown}; expected one of ${among.join(', ')}`)
  return chosen
}

/**
 * Ends the process if the command line asks for `usage`, or has an option that it lacks. Each option begins an indented
 * line of `usage`: `--flag`, or `--name VALUE`.
 */
export function checkOptions(usage: string): void {
  const options: Record<string, { type: 'string' | 'boolean' }> = { help: { type: 'boolean' } }
  for (const [, name, value] of usage.matchAll(/^ +--([a-z-]+)( [A-Z])?/gm)) {
    options[name!] = { type: value === undefined ? 'boolean' : 'string' }
  }
  try {
    if (parseArgs({ options }).values['help'] === undefined) return
  } catch (error) {
    console.error(`${(error as Error).message}\n\n${usage}`)
    process.exit(1)
  }
  console.log(usage)
  process.exit(0)
}

/** Ends `run`'s process with 1 when it fails: with the message alone, which says how to play it again. */
export async function endWith(run: () => Promise<void>): Promise<void> {
  try {
    await run()
  } catch (error) {
    console.error(error instanceof Error ? error.message : error)
    process.exitCode = 1
  }
}
