/**
 * Turns the samples of queues into a bounded number of time series.
 * Runs on: main. Touches: nothing.
 */
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { aliasOf } from '#core/base/text/name-alias.js'
import type { ScrapedSample } from '#core/threads/metrics/prometheus.js'
import type { QueueSummary } from '#core/wire/protocol/queue-documents.js'
import { troubleOf } from './queue-trouble.js'

const states = ['waiting', 'delayed', 'running', 'retrying', 'dying'] as const
const outcomes = ['done', 'dead', 'dropped', 'expired'] as const

/** What the alerts look for comes first. The name decides the rest, so that series don't come and go. */
function rankOf(queue: QueueSummary): number {
  if (queue.problem !== '') return 3
  return troubleOf(queue) !== '' || queue.holdsRetention ? 2 : Number(queue.dropped + queue.expired > 0)
}

export function queueMetricsOf(queues: readonly QueueSummary[]): ScrapedSample[] {
  if (queues.length === 0) return []
  const chosen = [...queues]
    .sort((one, other) => rankOf(other) - rankOf(one) || (one.group < other.group ? -1 : 1))
    .slice(0, fixedLimits.queuesInMetrics)
  return [{ name: 'streambus_queues_left_out', value: queues.length - chosen.length }, ...chosen.flatMap(seriesOf)]
}

function seriesOf(one: QueueSummary): ScrapedSample[] {
  const queue = aliasOf(one.group)
  const samples: ScrapedSample[] = [
    { name: 'streambus_queue_oldest_wait_seconds', labels: { queue }, value: (one.oldest?.waitedMs ?? 0) / 1000 },
    { name: 'streambus_queue_workers', labels: { queue }, value: one.workers },
    { name: 'streambus_queue_problem', labels: { queue }, value: Number(one.problem !== '') },
    { name: 'streambus_queue_holds_retention', labels: { queue }, value: Number(one.holdsRetention) },
    { name: 'streambus_queue_waiting_upper_bound', labels: { queue }, value: Number(!one.isExact) },
  ]
  for (const state of states)
    samples.push({ name: 'streambus_queue_jobs', labels: { queue, state }, value: one[state] })
  for (const outcome of outcomes)
    samples.push({ name: 'streambus_queue_finished_jobs_total', labels: { queue, outcome }, value: one[outcome] })
  return samples
}
