/**
 * `streambus broker`, as supervisors and `npm start` call it. It skips the other commands' code, which takes as long to
 * load as the broker itself.
 * Runs on: main. Touches: stderr.
 */
import type { MetadataHandle } from '#src/broker/threads/metadata-handle.js'
import { runBroker } from '#src/broker/run-broker.js'
import { type BrokerOptions, overridesOf } from './plain-arguments.js'
import { reportError } from './report-error.js'

/** Resolves with the exit code. `typed` is how the user invokes the command line. */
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
    // The thread has no broker to end it, unless the broker failed later and already did.
    await metadataThread.terminate()
    return exitCode
  }
}
