/**
 * Connects this broker's figures to those of the other brokers, so that every console shows the whole cluster.
 * Runs on: main. Touches: the peers.
 */
import type { Peers } from '../../native-free-core/cluster/peers.js'
import type { Guard } from '../../native-free-core/frontend/guard.js'
import { releaseVersion } from '../../native-free-core/version.js'
import { brokerQuestions } from './broker-questions.js'
import type { ClusterControl } from './cluster-control.js'

export function shareFigures(guard: Guard, peers: Peers, control: ClusterControl): void {
  const company = {
    guard,
    peers,
    isUp: (brokerId: number) => control.isUp(brokerId),
    runsOtherRelease: (brokerId: number) => control.state().reportOf(brokerId)?.release !== releaseVersion,
  }
  guard.context.figures.others.join(company, brokerQuestions)
}
