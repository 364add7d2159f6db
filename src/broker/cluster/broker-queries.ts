/**
 * The queries for statistics that a broker answers for other brokers.
 * Runs on: main. Touches: constants only.
 */
import { appliedQuery } from '#core/frontend/access/confirmation.js'
import { connectionsQuery } from '#core/frontend/figures/connection-finder.js'
import { lagSamplesQuery, pastLagQuery } from '#core/frontend/figures/lag-sampler.js'
import type { BrokerQuery } from '#core/frontend/figures/other-brokers.js'
import { usageQuery } from '#core/frontend/quotas/cluster-usage.js'
import { pipelineQuery } from '#core/frontend/pipeline/pipeline.js'

export const brokerQueries: readonly BrokerQuery[] = [
  appliedQuery,
  connectionsQuery,
  lagSamplesQuery,
  pastLagQuery,
  pipelineQuery,
  usageQuery,
]
