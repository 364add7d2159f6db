/**
 * Connects this broker's figures to those of the other brokers, so that every console shows the whole cluster.
 * Runs on: main. Touches: the peers.
 */
import type { Peers } from '#core/cluster/reports/peers.js'
import { totalQuestions } from '#core/frontend/figures/total-questions.js'
import type { Guard } from '#core/frontend/requests/guard.js'
import { brokerQuestions } from './broker-questions.js'
import type { ClusterControl } from './cluster-control.js'

export function shareFigures(guard: Guard, peers: Peers, control: ClusterControl): void {
  const company = {
    guard,
    peers,
    isUp: (brokerId: number) => control.isUp(brokerId),
    reportOf: (brokerId: number) => control.reportOf(brokerId),
  }
  const { figures } = guard.context
  figures.others.join(company, [...totalQuestions, ...brokerQuestions])
  figures.joinCluster(control.events)
}
