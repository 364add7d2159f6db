/**
 * Shares statistics between this broker and the others, so that every console shows the whole cluster.
 * Runs on: main. Touches: the peers.
 */
import type { Peers } from '#core/cluster/reports/peers.js'
import { totalQueries } from '#core/frontend/figures/total-queries.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { brokerQueries } from './broker-queries.js'
import type { ClusterControl } from './cluster-control.js'

export function shareFigures(services: FrontEndServices, peers: Peers, control: ClusterControl): void {
  const clusterPeers = {
    services,
    peers,
    isUp: (brokerId: number) => control.isUp(brokerId),
    reportOf: (brokerId: number) => control.reportOf(brokerId),
  }
  const { figures } = services.context
  figures.others.join(clusterPeers, [...totalQueries, ...brokerQueries])
  figures.joinCluster(control.events)
}
