/**
 * The message that drains, adds and removes brokers, and moves or recovers partitions.
 * Runs on: front-end threads. Touches: the cluster through ClusterAccess.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { audited } from '../auth/audit.js'
import type { Operation } from './operation.js'

export const manageCluster: Operation<codecs.ManageClusterRequest, codecs.ManageClusterResponse> = {
  name: 'ManageCluster',
  read: codecs.readManageClusterRequest,
  write: codecs.writeManageClusterResponse,
  run(services, caller, request) {
    const names = request.names.slice(0, 20).map((name) => name.slice(0, 249))
    const details = { ...request, action: request.action.slice(0, 20), names }
    const what = { operation: 'ManageCluster', resource: 'cluster', resourceName: '', details } as const
    return audited(services.context.audit, caller, what, async () => {
      services.admission.admit(caller, 'ManageCluster')
      const { management } = services.context.cluster
      if (management === undefined) {
        throw new StreamBusError('INVALID_REQUEST', 'this broker runs on its own; set clusterPeers to start a cluster')
      }
      return { json: JSON.stringify(await management.run(request)) }
    })
  },
}
