/**
 * The objectives of a profile's load: which runs count, and which bounds they are checked against.
 * Runs on: main. Touches: nothing.
 *
 * Objectives are checked against the median run. Things that must never happen (loss, duplicates, reordering, refusals)
 * are checked against the worst run, including void ones. An objective that was not measured does not hold.
 */
import { checkValues } from '../verdicts.js'
import type { RunResult } from '../run-result.js'
import { median, spreadOf } from '../statistics.js'
import { type Figure, figureOf, implied } from './figures.js'
import type { Bound, Profile, ProfileLoad } from './profile.js'
import type { ObjectiveResult } from './slo-report.js'

/** How much slower the machine was than where the bounds were set; never below 1. */
export function slownessOf({ calibrationMs }: Pick<Profile, 'calibrationMs'>, runs: readonly RunResult[]): number {
  const now = median(runs.map((run) => run.calibrationMs))
  return calibrationMs === undefined || now === undefined ? 1 : Math.max(1, now / calibrationMs)
}

/**
 * `runs` are this load's runs, and `failure` is the error that ended them. If `isStopped`, missing runs are not held
 * against the load.
 */
export function checkObjectives(
  load: ProfileLoad,
  runs: readonly RunResult[],
  slowness: number,
  { failure, isStopped = false }: { failure?: string | undefined; isStopped?: boolean } = {},
): ObjectiveResult[] {
  return boundsOf(load, runs).map((bound) => {
    const figure = figureOf(bound.figure)!
    const usable = figure.judgedBy === 'worst' ? runs : runs.filter((run) => run.void === undefined)
    const values = usable.map((run) => figure.read(run)).filter((value) => value !== undefined)
    // A requested rate must be kept however slow the machine is.
    const isAskedFor = figure.wanted === 'at least' && load.options.rate !== undefined
    const widened = isAskedFor ? bound.bound : widen(figure, bound.bound, slowness)
    const fields = {
      load: load.name,
      figure: figure.id,
      title: figure.title,
      unit: figure.unit,
      wanted: figure.wanted,
      bound: widened,
      ...(widened === bound.bound ? {} : { stated: bound.bound }),
      runs: values.length,
    }
    if (values.length === 0 && failure !== undefined) return { ...fields, verdict: 'not measured', reason: failure }
    if (figure.judgedBy === 'median' && !isStopped && failure === undefined && usable.length < load.repeat) {
      return { ...fields, ...range(values), verdict: 'void', reason: voidReason(runs, usable.length, load.repeat) }
    }
    const boundResult = checkValues(values, fields, figure.judgedBy)
    if (boundResult !== undefined) return { ...fields, ...boundResult, ...range(values) }
    const reason = runs.length === 0 ? 'no run was done' : 'the runs do not have this figure'
    return { ...fields, verdict: 'not measured', reason }
  })
}

/** Returns the stated bounds, plus the implied ones that the runs measured. */
function boundsOf({ bounds }: ProfileLoad, runs: readonly RunResult[]): Bound[] {
  const stated = new Set(bounds.map(({ figure }) => figure))
  const isMeasured = (id: string) => runs.some((run) => figureOf(id)!.read(run) !== undefined)
  const also = implied.filter((id) => !stated.has(id) && isMeasured(id))
  return [...bounds, ...also.map((figure) => ({ figure, bound: 0 }))]
}

function widen({ onSlowMachine }: Figure, bound: number, slowness: number): number {
  if (onSlowMachine === 'same') return bound
  return onSlowMachine === 'more' ? bound * slowness : bound / slowness
}

function range(values: readonly number[]): { lowest?: number; highest?: number } {
  const spread = spreadOf(values)
  return spread === undefined ? {} : { lowest: spread.lowest, highest: spread.highest }
}

function voidReason(runs: readonly RunResult[], usable: number, planned: number): string {
  const last = runs.filter((run) => run.void !== undefined).at(-1)?.void ?? 'runs are missing'
  return `${usable} of ${planned} runs can be used: ${last}`
}
