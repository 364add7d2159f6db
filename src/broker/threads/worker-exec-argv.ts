/**
 * The Node.js flags that a broker's workers inherit from the process.
 * Runs on: main. Touches: nothing.
 */

/**
 * Workers inherit all flags as usual, except under --input-type, with which a worker that is a file refuses to start.
 */
export function workerExecArgv(argv: readonly string[] = process.execArgv): { execArgv?: string[] } {
  return argv.some((arg) => arg.startsWith('--input-type')) ? { execArgv: [] } : {}
}
