/**
 * The questions about figures that a broker answers for the other brokers.
 * Runs on: main. Touches: constants only.
 */
import { connectionsQuestion } from '../../native-free-core/frontend/figures/connection-finder.js'
import { lagSamplesQuestion, pastLagQuestion } from '../../native-free-core/frontend/figures/lag-sampler.js'
import type { BrokerQuestion } from '../../native-free-core/frontend/figures/other-brokers.js'

export const brokerQuestions: readonly BrokerQuestion[] = [connectionsQuestion, lagSamplesQuestion, pastLagQuestion]
