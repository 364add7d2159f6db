/**
 * A cluster of one broker, for development. That broker runs on its own, so it has no peers and can't grow.
 * Runs on: the operator. Touches: nothing.
 */
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { environmentNameOf } from '#src/broker/config/config-variables.js'
import type { Stored } from '../kubernetes.js'
import type { ClusterSpec } from '../resources.js'
import type { ClaimFacts } from './observation.js'

export const isSingle = ({ brokers }: ClusterSpec): boolean => brokers === 1

export const founderCountOf = (spec: ClusterSpec): number => (isSingle(spec) ? 1 : 3)

/** A broker on its own reports no cluster. The rules see it as the only member of a stable one. */
export function documentOfSingle(release: string, uptimeMs: number): ClusterDocument {
  const place = { brokerId: 0, host: '', port: 0, rack: '' }
  const figures = { forMs: uptimeMs, roundTripMs: null, catchUpBytesPerSecond: 0, leads: 0, holds: 0 }
  const brokers = [{ ...place, ...figures, release, state: 'up' } as const]
  return { metadataLeader: 0, brokers, sets: [], moves: [], problems: [], events: [] }
}

/** The schema refuses such a change too, but not for a resource that is applied again on kept volumes. */
export function sizeFault(
  spec: ClusterSpec,
  set: Stored<'StatefulSet'> | undefined,
  claims: readonly Pick<ClaimFacts, 'id'>[],
): string | undefined {
  if (spec.brokers === 2) return 'spec.brokers is 2, which survives no failure; use 1, or 3 or more'
  const variables = set?.spec?.template.spec?.containers.flatMap(({ env = [] }) => env)
  const hadPeers = variables?.some(({ name }) => name === environmentNameOf('clusterPeers'))
  const isChanged = isSingle(spec) ? hadPeers === true || claims.some(({ id }) => id > 0) : hadPeers === false
  if (!isChanged) return undefined
  const was = isSingle(spec) ? 'several brokers' : 'one broker'
  return (
    `spec.brokers is ${spec.brokers}, but this cluster was founded with ${was}. Set it back, and restore a backup ` +
    'into a new cluster instead.'
  )
}
