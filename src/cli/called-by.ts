/**
 * The name by which the user invoked the command line, so that help and messages show commands that work as printed.
 * Runs on: main. Touches: nothing.
 */
import { basename } from 'node:path'

export interface CalledBy {
  readonly name: string
  readonly typed: string
}

/** `scriptPath` is process.argv[1]. For a link in a bin folder, that is the link's own name, without an extension. */
export function calledBy(
  scriptPath: string | undefined,
  variables: Readonly<Record<string, string | undefined>>,
): CalledBy {
  const file = basename(scriptPath ?? '')
  const base = file.replace(/\.[cm]?js$/, '')
  const name = base === 'streambus' ? base : 'streambus-cli'
  // In a clone the command is not on the PATH. A service runs the script of an installed package.
  const isInstalled = base === file || /[/\\]node_modules[/\\]/.test(scriptPath ?? '')
  if (isInstalled && variables['npm_command'] === undefined) return { name, typed: name }
  // Without --no, npx would install another program of this name from a registry. Without --, it would take the options
  // that follow the name as its own.
  return { name, typed: `npx --no -- ${name}` }
}
