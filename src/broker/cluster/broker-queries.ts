/**
 * The queries for statistics that a broker answers for other brokers.
 * Runs on: main. Touches: constants only.
 */
import { connectionsQuery } from '#core/frontend/figures/connection-finder.js'
import { lagSamplesQuery, pastLagQuery } from '#core/frontend/figures/lag-sampler.js'
import type { BrokerQuery } from '#core/frontend/figures/other-brokers.js'

export const brokerQueries: readonly BrokerQuery[] = [connectionsQuery, lagSamplesQuery, pastLagQuery]
