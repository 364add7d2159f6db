/**
 * The questions about figures that a broker answers for the other brokers.
 * Runs on: main. Touches: constants only.
 */
import { connectionsQuestion } from '#core/frontend/figures/connection-finder.js'
import { lagSamplesQuestion, pastLagQuestion } from '#core/frontend/figures/lag-sampler.js'
import type { BrokerQuestion } from '#core/frontend/figures/other-brokers.js'

export const brokerQuestions: readonly BrokerQuestion[] = [connectionsQuestion, lagSamplesQuestion, pastLagQuestion]
