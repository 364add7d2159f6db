/**
 * What must hold before the operator stops a broker or deletes a volume. It uses none of the code of the rules. The
 * rules refuse such actions in every observation, however odd, so a failure here is always our own mistake.
 * Runs on: the operator. Touches: nothing.
 */
import { assert } from '#core/base/errors/assert.js'
import type { BrokerStatus } from '#core/cluster/status/cluster-document.js'
import type { Action, Observation } from './observation.js'

export function assertSafe(observation: Observation, action: Action): void {
  const { cluster, pods, view, replicas = 0 } = observation
  const copies = view?.cluster.sets.flatMap((set) => set.copies) ?? []
  const memberOf = (id: number): BrokerStatus | undefined =>
    view?.cluster.brokers.find(({ brokerId }) => brokerId === id)
  const isEmpty = (id: number): boolean => view !== undefined && copies.every(({ brokerId }) => brokerId !== id)
  const hasMajority = view !== undefined && view.cluster.isCutOff !== true && view.cluster.metadataLeader >= 0

  if (action.type === 'evict' || action.type === 'deletePod') {
    const { id, state } = action.pod
    // Only an eviction respects the disruption budget.
    assert(action.type === 'evict' || state !== 'ready', 'a ready pod is evicted, and never deleted')
    // At most one broker restarts at a time, so that every partition keeps its majority.
    const areOthersReady = pods.every((pod) => pod.id === id || pod.state === 'ready')
    assert(state !== 'ready' || areOthersReady, 'a ready pod stops only while all others are ready')
    // A broker may vote before its pod is ready.
    const isVoting = state === 'started' && hasMajority && (memberOf(id)?.state ?? 'down') !== 'down'
    const areOthersInSync = hasMajority && copies.every((copy) => copy.brokerId === id || copy.state === 'in sync')
    assert(
      (state !== 'ready' && !isVoting) || areOthersInSync,
      'a broker stops only while all other copies are in sync',
    )
  } else if (action.type === 'scale' && action.replicas < replicas && !cluster.spec.stopped) {
    // Shrinking stops one broker at a time, and only after its copies have moved.
    const id = replicas - 1
    assert(action.replicas === id, 'a cluster shrinks by one broker at a time')
    assert(hasMajority && (memberOf(id) === undefined || isEmpty(id)), 'a broker that leaves holds no copies')
  } else if (action.type === 'remove' || action.type === 'deleteClaim') {
    // Any other volume may hold the last copy of something.
    const { id, membership } = action.claim
    const isStopped = id >= replicas && pods.every((pod) => pod.id !== id)
    assert(membership === 'retired' && isStopped && isEmpty(id), 'only a retired, stopped and empty broker is removed')
    assert(action.type === 'remove' || memberOf(id) === undefined, "a member's claim is never deleted")
  }
}
