/**
 * Finds mistakes in the arguments of `npm test`. Mocha would ignore them, and the run would pass.
 */
import { createRequire } from 'node:module'

interface MochaOptions {
  readonly types: { readonly boolean: readonly string[] }
  readonly aliases: Readonly<Record<string, readonly string[]>>
  isMochaFlag(flag: string): boolean
}

// Mocha has no types for its table of options.
const mocha = createRequire(import.meta.url)('mocha/lib/cli/run-option-metadata.cjs') as MochaOptions
const switches = mocha.types.boolean.flatMap((name) => [name, `no-${name}`, ...(mocha.aliases[name] ?? [])])

export function mistakeIn(
  paths: readonly string[],
  mochaArgs: readonly string[],
  hasTests: (path: string) => boolean,
): string | undefined {
  const empty = paths.filter((path) => !hasTests(path))
  if (empty.length > 0) return `no test found in ${empty.join(', ')}`
  for (const left = [...mochaArgs]; left.length > 0;) {
    const word = left.shift()!
    const [, name, value] = /^--?([^=]+)(=.*)?$/s.exec(word) ?? []
    if (name === undefined || switches.includes(name)) continue
    if (!mocha.isMochaFlag(name)) return `there is no option ${word}; use --times, or one of \`npx mocha --help\``
    if (name === 'reporter' || name === 'R')
      return `${word} would replace the reporter that counts the tests; leave it out`
    if (value === undefined) left.shift()
  }
  return undefined
}
