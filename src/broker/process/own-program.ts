/**
 * How this program starts a broker as a child process.
 * Runs on: main. Touches: the process's arguments.
 */
import { resolve } from 'node:path'

/** The script that this process runs; a single executable has none. */
export function programArguments(): string[] {
  const script = process.argv[1]
  return script === undefined || resolve(script) === process.execPath ? [] : [script]
}

/** Removes the variables meant for this machine's broker, so that they don't affect the child. */
export function withoutOwnVariables(variables: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(Object.entries(variables).filter(([name]) => !/^STREAMBUS_|^NOTIFY_SOCKET$/.test(name)))
}
