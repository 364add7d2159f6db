/**
 * Runs the loads of a profile round-robin, each as often as it specifies. The caller supplies the function that
 * measures a load, so tests can substitute their own.
 * Runs on: main. Touches: nothing itself.
 */
import { releaseVersion } from '#core/version.js'
import type { RunResult } from '../run-result.js'
import { checkObjectives, slownessOf } from './load-objectives.js'
import type { Profile, ProfileLoad } from './profile.js'
import { type SloReport, sloReportVersion } from './slo-report.js'

/** Measures one load once, or throws the error that prevented it. Rejects early if the signal is aborted. */
export type RunOnce = (load: ProfileLoad, signal: AbortSignal) => Promise<RunResult>

/** Progress callbacks. `index` starts at 1, and a retried run keeps its number. */
export interface ProfileListener {
  onStart?(load: ProfileLoad, index: number, total: number): void
  onResult?(load: ProfileLoad, index: number, total: number, run: RunResult): void
  onFailure?(load: ProfileLoad, index: number, total: number, message: string): void
}

export interface ProfileRunOptions extends ProfileListener {
  readonly runOnce: RunOnce
  /** Aborting abandons the current run. The completed runs are still checked. */
  readonly signal: AbortSignal
  readonly now?: () => Date
}

/** A void run is retried once. If the retry is also void, it stays void. */
const attempts = 2

export async function runProfile(profile: Profile, options: ProfileRunOptions): Promise<SloReport> {
  const { signal, now = () => new Date() } = options
  const startedAt = now()
  const runs: RunResult[] = []
  const failures = new Map<string, string>()
  const plan = inTurns(profile.loads)
  let done = 0
  for (const [at, load] of plan.entries()) {
    if (signal.aborted) break
    if (failures.has(load.name)) {
      done++
      continue
    }
    options.onStart?.(load, at + 1, plan.length)
    try {
      for (let attempt = 1; attempt <= attempts; attempt++) {
        const run = { ...(await options.runOnce(load, signal)), name: load.name }
        runs.push(run)
        options.onResult?.(load, at + 1, plan.length, run)
        if (run.void === undefined || signal.aborted) break
      }
      done++
    } catch (error) {
      if (signal.aborted) break
      const message = error instanceof Error ? error.message : String(error)
      failures.set(load.name, message)
      options.onFailure?.(load, at + 1, plan.length, message)
      done++
    }
  }
  const isStopped = done < plan.length
  const slowness = slownessOf(profile, runs)
  const { name, description, file, calibrationMs } = profile
  return {
    version: sloReportVersion,
    profile: {
      name,
      description,
      file,
      ...(calibrationMs === undefined ? {} : { calibrationMs }),
      loads: profile.loads.map((load) => ({
        name: load.name,
        repeat: load.repeat,
        seconds: load.seconds,
        warmUpSeconds: load.warmUpSeconds,
      })),
    },
    startedAt: startedAt.toISOString(),
    seconds: (now().getTime() - startedAt.getTime()) / 1000,
    release: releaseVersion,
    runs,
    objectives: profile.loads.flatMap((load) => {
      const own = runs.filter((run) => run.name === load.name)
      return checkObjectives(load, own, slowness, { failure: failures.get(load.name), isStopped })
    }),
    failures: [...failures].map(([load, message]) => ({ load, message })),
    ...(isStopped ? { stopped: { runs: done, planned: plan.length } } : {}),
  }
}

/** Interleaves the runs of the loads, so that changes in the machine's speed affect all of them. */
function inTurns(loads: readonly ProfileLoad[]): ProfileLoad[] {
  const most = Math.max(0, ...loads.map(({ repeat }) => repeat))
  const turns = Array.from({ length: most }, (_, turn) => loads.filter(({ repeat }) => turn < repeat))
  return turns.flat()
}

/** The minimum time to run the profile, not counting void runs or connecting. */
export function secondsOf({ loads }: Pick<Profile, 'loads'>): number {
  return loads.reduce((sum, { repeat, seconds, warmUpSeconds }) => sum + repeat * (seconds + warmUpSeconds), 0)
}
