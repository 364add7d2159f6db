/**
 * A cluster in one line, for commands that are about one broker: `top` and `doctor`.
 * Runs on: main. Touches: nothing.
 */
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'

export interface ClusterSummary {
  readonly status: 'ok' | 'warn' | 'fail'
  readonly text: string
}

/** Returns undefined for a standalone broker. */
export function clusterSummaryOf(status: Readonly<Record<string, unknown>>): ClusterSummary | undefined {
  const { brokers, problems } = (status['cluster'] ?? {}) as Partial<ClusterDocument>
  if (!Array.isArray(brokers) || !Array.isArray(problems)) return undefined
  const up = `${brokers.filter((broker) => broker?.state !== 'down').length} of ${brokers.length} brokers up`
  const serious = problems.filter((problem) => problem?.severity !== 'note')
  if (serious.length === 0) return { status: 'ok', text: up }
  return {
    status: serious.some((problem) => problem?.severity === 'critical') ? 'fail' : 'warn',
    text: `${up}, ${serious.length} problem${serious.length === 1 ? '' : 's'}`,
  }
}
