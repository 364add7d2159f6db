/**
 * Describes the cluster to a front end in a worker, which has no links to other brokers.
 * Runs on: main. Touches: nothing.
 */
import type { MetadataImage } from '#core/cluster/metadata/metadata-image.js'
import type { ClusterView } from '#core/frontend/workers/front-end-messages.js'
import type { ClusterControl } from './cluster-control.js'

export function clusterViewOf(control: ClusterControl, image: MetadataImage): ClusterView {
  return {
    brokers: image.brokers.map(({ brokerId }) => ({ brokerId, isUp: control.isUp(brokerId) })),
    sets: (image.cluster?.sets ?? []).map(({ setId }) => control.leaders.of(setId)),
    minority: control.leaders.minority,
    isAccessStale: control.leaders.isAccessStale,
  }
}
