/**
 * The questions about figures that a broker answers for the other brokers.
 * Runs on: main. Touches: constants only.
 */
import type { BrokerQuestion } from '../../native-free-core/frontend/figures/other-brokers.js'

export const brokerQuestions: readonly BrokerQuestion[] = []
