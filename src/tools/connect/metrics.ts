/**
 * The metrics of a group's connectors, in Prometheus's text format. Every worker serves the same figures.
 * Runs on: main. Touches: the store.
 */
import type { Status, Store } from './store.js'

export const connectorMetricRows = {
  streambus_connector_state: {
    type: 'gauge',
    labels: ['connector', 'state'],
    help: "1 for a connector's state, and 0 for the others.",
  },
  streambus_connector_gaps: {
    type: 'gauge',
    labels: ['connector'],
    help: 'The reasons why its topics may differ from their tables.',
  },
  streambus_connector_waiting: {
    type: 'gauge',
    labels: ['connector'],
    help: '1 while it runs, but its database or endpoint holds it up.',
  },
  streambus_connector_retained_bytes: {
    type: 'gauge',
    labels: ['connector'],
    help: 'The log that PostgreSQL keeps for it.',
  },
} as const

const states: readonly Status['state'][] = ['RUNNING', 'GAP', 'RESTARTING', 'FAILED', 'PAUSED', 'STOPPED', 'UNASSIGNED']

export async function metricsText(store: Store): Promise<string> {
  const names = [...(await store.list()).keys()].sort()
  const statuses = await Promise.all(names.map((name) => store.status(name)))
  const samples: Record<
    keyof typeof connectorMetricRows,
    (status: Status | undefined) => [string, number | undefined][]
  > = {
    streambus_connector_state: (status) =>
      states.map((state) => [`,state="${state}"`, Number(state === (status?.state ?? 'UNASSIGNED'))]),
    streambus_connector_gaps: (status) => [['', status && (status.gapCount ?? 0)]],
    streambus_connector_waiting: (status) => [['', Number(status?.isWaiting === true)]],
    streambus_connector_retained_bytes: (status) => [['', status?.retainedBytes]],
  }
  const lines = Object.entries(connectorMetricRows).flatMap(([metric, { type, help }]) => [
    `# HELP ${metric} ${help}`,
    `# TYPE ${metric} ${type}`,
    ...names.flatMap((name, index) =>
      samples[metric as keyof typeof samples](statuses[index]).flatMap(([labels, value]) =>
        value === undefined ? [] : `${metric}{connector="${name.replace(/[^\w.-]/g, '_')}"${labels}} ${value}`,
      ),
    ),
  ])
  return `${lines.join('\n')}\n`
}
