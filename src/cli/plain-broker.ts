/**
 * `streambus broker`, as supervisors and `npm start` call it: without what only the other commands need, which takes as
 * long to load as the broker itself.
 * Runs on: main. Touches: stderr.
 */
import type { MetadataHandle } from '#src/broker/threads/metadata-handle.js'
import { runBroker } from '#src/broker/run-broker.js'
import { type BrokerOptions, overridesOf } from './plain-arguments.js'
import { reportError } from './report-error.js'

/** Resolves with the exit code. `typed`: how people call the command line. */
export async function runPlainBroker(
  options: BrokerOptions,
  typed: string,
  metadataThread: MetadataHandle,
): Promise<number> {
  try {
    return await runBroker({
      configFile: options.config,
      overrides: overridesOf(options),
      cliName: typed,
      metadataThread,
    })
  } catch (error) {
    const exitCode = reportError(error, false, typed)
    // It has no broker, unless that failed later, and ended it.
    await metadataThread.terminate()
    return exitCode
  }
}
