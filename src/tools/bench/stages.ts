/**
 * Breaks down produce latency by stage, using the broker's own metrics for a run.
 * Runs on: main. Touches: nothing.
 */
import { countsBetween, percentileMs, totalCount } from '#core/threads/metrics/histogram.js'
import { stageLabels } from '#core/threads/metrics/metric-table.js'
import type { BrokerMetrics } from './prometheus-text.js'
import type { StageResult } from './run-result.js'

/** Returns the stages in request order, or undefined if the broker doesn't report them or timed no request. */
export function stageResults(
  before: BrokerMetrics | undefined,
  after: BrokerMetrics | undefined,
): StageResult[] | undefined {
  if (before === undefined || after === undefined) return undefined
  const results: StageResult[] = []
  for (const stage of stageLabels) {
    const ofStage = (metrics: BrokerMetrics) =>
      metrics.histogram('streambus_produce_stage_seconds', (labels) => labels['stage'] === stage)
    const times = countsBetween(ofStage(before), ofStage(after))
    const count = totalCount(times)
    if (count === 0) continue
    results.push({
      stage,
      count,
      meanMs: (times.sum / count) * 1000,
      p50Ms: percentileMs(times, 50),
      p99Ms: percentileMs(times, 99),
    })
  }
  return results.length === 0 ? undefined : results
}
