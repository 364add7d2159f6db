/**
 * `bench slo`: runs a profile against a given broker or one that it starts, and reports which objectives were met.
 * Runs on: main; loads on threads of their own. Touches: the profile, the files of the report, stdout, stderr, signals.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { ConnectOptions } from '#src/client/index.js'
import type { Invocation } from '../environment.js'
import { ExitCode } from '../exit-code.js'
import { printStderr } from '../output.js'
import { connectOptionsOf } from '../target.js'
import { runLoad } from '#src/tools/bench/run-load.js'
import { checkOutputs, type OutputFiles, writeOutputs } from '#src/tools/bench/slo/outputs.js'
import { OwnBroker } from '#src/tools/bench/slo/own-broker.js'
import { printReport } from './print-report.js'
import type { Profile, ProfileChanges, ProfileLoad } from '#src/tools/bench/slo/profile.js'
import { changed, readProfile } from '#src/tools/bench/slo/profile-file.js'
import { type RunOnce, runProfile } from '#src/tools/bench/slo/run-profile.js'
import { SloProgress } from './slo-progress.js'
import { isGood } from '#src/tools/bench/slo/slo-report.js'

export interface BenchSloOptions extends OutputFiles, ProfileChanges {
  readonly profile: string
  readonly ownBroker?: boolean
  readonly frontEnd?: BrokerConfig['frontEnd']
}

/** Resolves with the exit code, which is 1 if an objective is missed. Throws INVALID_CONFIG for a bad profile. */
export async function benchSlo(invocation: Invocation, options: BenchSloOptions): Promise<number> {
  const profile = changed(readProfile(options.profile), options)
  const target = options.ownBroker === true ? undefined : connectOptionsOf(invocation.target())
  if (target !== undefined && options.frontEnd !== undefined) {
    throw new StreamBusError('USAGE', '--front-end is for --own-broker', {
      remedy: 'A broker that runs already has its front end.',
    })
  }
  checkOutputs(options)
  const interrupted = new AbortController()
  const restore = endOnSignals(interrupted)
  let broker: OwnBroker | undefined
  try {
    if (target === undefined) broker = await OwnBroker.start(brokerConfigOf(profile, options))
    const progress = new SloProgress(profile)
    const report = await runProfile(profile, {
      runOnce: measuring(target ?? { servers: [broker!.server] }, progress),
      signal: interrupted.signal,
      ...progress.listener,
    })
    progress.end()
    printReport(invocation, report)
    for (const path of writeOutputs(options, report)) printStderr(`wrote ${path}`)
    return isGood(report) ? ExitCode.done : ExitCode.failed
  } finally {
    await broker?.end()
    restore()
  }
}

function brokerConfigOf({ broker }: Profile, { frontEnd }: BenchSloOptions): Partial<BrokerConfig> {
  return frontEnd === undefined ? broker : { ...broker, frontEnd }
}

/** Each load gets its own topics, which are deleted when it ends, so that no run sees another's data. */
function measuring(target: ConnectOptions, progress: SloProgress): RunOnce {
  return (load: ProfileLoad, signal: AbortSignal) => {
    const { name, options, seconds, warmUpSeconds } = load
    const topic = `bench-slo-${process.pid}-${topicCount++}`
    return runLoad(
      target,
      { ...options, name, seconds, warmUpSeconds, topic, deleteTopics: true },
      { signal, onProgress: (state) => progress.show(state) },
    )
  }
}

let topicCount = 0

/** By convention, 128 plus the signal's number. */
const exitCodes = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const

/** The first signal ends the run and keeps what was measured. The second ends the process and its broker. */
function endOnSignals(interrupted: AbortController): () => void {
  const signals = Object.keys(exitCodes) as (keyof typeof exitCodes)[]
  const onSignal = (signal: NodeJS.Signals): void => {
    if (interrupted.signal.aborted) process.exit(exitCodes[signal as keyof typeof exitCodes])
    if (process.stderr.isTTY) process.stderr.write('\n')
    printStderr('ending the run under way; once more ends at once')
    interrupted.abort()
  }
  for (const signal of signals) process.on(signal, onSignal)
  return () => {
    for (const signal of signals) process.off(signal, onSignal)
  }
}
