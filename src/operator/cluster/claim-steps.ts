/**
 * The rules of `nextStep` about the brokers' volume claims.
 * Runs on: the operator. Touches: nothing.
 */
import { amountOf } from '../resources.js'
import type { KeptStatus, Observation, Step } from './observation.js'

/** Without this, deleting a cluster and applying it again would upgrade it to the operator's image. */
export function keptStatusStep({ cluster, claims }: Observation): Step | undefined {
  const status = claims.find(({ keptStatus, isEnding }) => keptStatus.image !== undefined && !isEnding)?.keptStatus
  if (status === undefined || cluster.status?.image !== undefined) return undefined
  const message = `Found the volumes of an earlier cluster, which ran ${status.image}.`
  return { reason: 'Resuming', message, action: { type: 'record', status } }
}

/** This comes before all else, because a stopped or stuck cluster can be deleted too. */
export function markStep({ cluster, claims: all }: Observation): Step | undefined {
  const isOwned = cluster.spec.storage.deletionPolicy === 'Delete'
  const textOf = ({ image, settings = [] }: KeptStatus = {}): string => JSON.stringify([image, settings])
  const claims = all.filter(
    (one) => !one.isEnding && (one.isOwned !== isOwned || textOf(one.keptStatus) !== textOf(cluster.status)),
  )
  if (claims.length === 0) return undefined
  const message = `Updating ${claims.map(({ name }) => name).join(', ')}.`
  return { reason: 'Applying', message, action: { type: 'markClaims', claims } }
}

/** Kubernetes keeps a deleted claim until its pod ends. Only a person may decide to give up the volume. */
export function deletedClaimStep({ claims, pods }: Observation): Step | undefined {
  for (const claim of claims.filter(({ isEnding }) => isEnding)) {
    const pod = pods.find(({ id, state }) => id === claim.id && state !== 'ending')
    if (pod === undefined) continue
    const message =
      `The claim ${claim.name} was deleted, and its volume goes when ${pod.name} stops. Check that the other ` +
      `brokers are in sync and that every topic has three copies, then delete that pod.`
    return { reason: 'ClaimDeleted', message, isWarning: true }
  }
  return undefined
}

/** This doesn't wait for a stable cluster, because a full disk may be what makes it unstable. */
export function volumeStep({ cluster, claims }: Observation): Step | undefined {
  const { brokers, storage } = cluster.spec
  const isSmall = (size: string | undefined): boolean => size !== undefined && amountOf(size) < amountOf(storage.size)
  const small = claims.filter(({ id, capacity, isEnding }) => id < brokers && !isEnding && isSmall(capacity))
  const claim = small.find(({ requested }) => isSmall(requested))
  const reason = 'GrowingVolumes'
  if (claim)
    return { reason, message: `Growing ${claim.name} to ${storage.size}.`, action: { type: 'growClaim', claim } }
  const name = small[0]?.name
  if (name === undefined) return undefined
  return { reason, message: `Waiting for the volume of ${name} to grow. For details: kubectl describe pvc ${name}` }
}

/** The size and class of an unbound claim can't be changed, and neither can the StatefulSet's template for it. */
export function unboundClaimStep({ cluster, claims, pods }: Observation): Step | undefined {
  const { name } = cluster.metadata
  const faultOf = (id: number): string | undefined => pods.find((pod) => pod.id === id)?.fault
  const unbound = claims.filter(({ capacity }) => capacity === undefined)
  const claim = unbound.find(({ id }) => faultOf(id) !== undefined)
  if (claim === undefined) return undefined
  const kind = claim.className ? `of the class ${claim.className}` : 'without a storage class'
  const objects = unbound.map((one) => `pvc/${one.name} pod/${name}-${one.id}`).join(' ')
  // kubectl 1.34 can wait for ever when an object returns under the same name.
  const message =
    `${name}-${claim.id} can't start: ${faultOf(claim.id)} Its claim asks for ${claim.requested} ${kind}. If that is ` +
    `wrong, correct spec.storage, and run: kubectl -n ${cluster.metadata.namespace} delete --cascade=orphan ` +
    `--wait=false statefulset/${name} ${objects}`
  return { reason: 'PodFailing', message, isWarning: true }
}
