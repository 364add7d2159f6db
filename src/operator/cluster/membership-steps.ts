/**
 * The rules of `nextStep` that add and remove brokers. A broker leaves in this order: drain, retire, stop its pod,
 * remove it from the metadata, delete its claim. Until it is retired, it can be added again.
 * Runs on: the operator. Touches: nothing.
 */
import type { BrokerStatus, ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { idsBelow } from './addresses.js'
import { trustedView, reasonToWait } from './stability.js'
import type { Action, ClaimFacts, Observation, Step } from './observation.js'
import { founderCountOf } from './single-broker.js'

const shrinking = (message: string, action: Action): Step => ({ reason: 'Shrinking', message, action })

function brokerIn({ brokers }: ClusterDocument, id: number): BrokerStatus | undefined {
  return brokers.find(({ brokerId }) => brokerId === id)
}

function holdsCopies(document: ClusterDocument, id: number): boolean {
  return (
    (brokerIn(document, id)?.holds ?? 0) > 0 ||
    document.moves.some(({ to }) => to.includes(id)) ||
    document.sets.some(({ copies }) => copies.some(({ brokerId }) => brokerId === id))
  )
}

/** A cluster that starts on kept volumes may have more brokers than its spec, and may need them for its majority. */
export function startingReplicas({ claims, cluster }: Observation): number {
  const used = claims.filter(({ membership, isEnding, capacity }) => membership !== 'retired' && !isEnding && capacity)
  return Math.max(founderCountOf(cluster.spec), ...used.map(({ id }) => id + 1))
}

export function growStep(observation: Observation): Step | undefined {
  const { replicas = 0, claims, cluster } = observation
  const document = trustedView(observation)?.cluster
  const isLeaving = ({ id, membership, isEnding }: ClaimFacts): boolean =>
    isEnding || (membership === 'retired' && !(document && holdsCopies(document, id)))
  // A pod must not start on the volume of a broker that was removed.
  const limit = claims.find((claim) => claim.id >= replicas && isLeaving(claim))?.id ?? Infinity
  const isMember = ({ id, membership }: ClaimFacts): boolean =>
    (document ? brokerIn(document, id) : membership) !== undefined
  // Volumes are placed one after the other, so that the brokers that stay after shrinking are spread over zones too.
  const unplaced = idsBelow(replicas).find((id) => !claims.some((claim) => claim.id === id && claim.capacity))
  const next =
    replicas === 0 ? startingReplicas(observation) : Math.min(cluster.spec.brokers, (unplaced ?? replicas) + 1)
  const founderCount = founderCountOf(cluster.spec)
  const wanted = Math.min(limit, Math.max(founderCount, next, ...claims.filter(isMember).map(({ id }) => id + 1)))
  if (wanted > replicas) {
    return { reason: 'Growing', message: `Scaling to ${wanted} pods.`, action: { type: 'scale', replicas: wanted } }
  }
  if (replicas >= cluster.spec.brokers) return undefined
  const what = limit === replicas ? `the old claim of broker ${limit} is gone` : `broker ${unplaced} has a volume`
  return { reason: 'Growing', message: `Waiting until ${what}.` }
}

/** Gives a new broker its share of the copies, or takes a drain back. */
export function addStep(observation: Observation): Step | undefined {
  const document = trustedView(observation)?.cluster
  if (document === undefined) return undefined
  const founderCount = founderCountOf(observation.cluster.spec)
  const claim = observation.claims.find(({ id, membership }) => {
    const isWanted = id >= founderCount && id < observation.cluster.spec.brokers && brokerIn(document, id) !== undefined
    if (!isWanted || membership === 'added') return false
    return membership === 'draining' || reasonToWait(observation) === undefined
  })
  if (claim === undefined) return undefined
  return { reason: 'Growing', message: `Giving broker ${claim.id} its share.`, action: { type: 'add', claim } }
}

export function shrinkRefusal(observation: Observation): Step | undefined {
  const { sets = [], moves = [] } = trustedView(observation)?.cluster ?? {}
  const { brokers } = observation.cluster.spec
  const counts = sets.map(({ setId, partitions, copies }) =>
    partitions === 0 ? 0 : (moves.find(({ what }) => what === `set ${setId}`)?.from ?? copies).length,
  )
  const most = Math.max(0, ...counts)
  if (most <= brokers) return undefined
  const message = `spec.brokers is ${brokers}, but a topic has ${most} copies. Lower its replicationFactor first.`
  return { reason: 'TooFewBrokers', message, isWarning: true }
}

/** All surplus brokers drain together, so that no copy moves twice. */
export function drainStep(observation: Observation): Step | undefined {
  const { replicas = 0, claims, cluster } = observation
  const document = trustedView(observation)?.cluster
  const surplus = idsBelow(replicas).slice(cluster.spec.brokers)
  const id = surplus.at(-1)
  if (document === undefined || id === undefined || shrinkRefusal(observation) !== undefined) return undefined
  if (brokerIn(document, id) === undefined) {
    return shrinking(`Stopping broker ${id}, which never joined.`, { type: 'scale', replicas: id })
  }
  const undrained = claims.find((claim) => {
    const state = surplus.includes(claim.id) ? brokerIn(document, claim.id)?.state : undefined
    const isNoted = claim.membership === 'draining' || claim.membership === 'retired'
    return state !== undefined && (!isNoted || state === 'up' || state === 'catching up')
  })
  if (undrained) return shrinking(`Draining broker ${undrained.id}.`, { type: 'drain', claim: undrained })
  const claim = claims.find((one) => one.id === id)
  if (claim?.membership !== 'draining' || holdsCopies(document, id)) {
    const message = `Waiting until broker ${id} is drained. It holds ${brokerIn(document, id)!.holds} partitions.`
    return { reason: 'Shrinking', message }
  }
  return (
    reasonToWait(observation, surplus) ?? shrinking(`Broker ${id} holds nothing any more.`, { type: 'retire', claim })
  )
}

/** Only a claim that the operator has retired is ever deleted. Any other may hold the last copy of something. */
export function leaveStep(observation: Observation): Step | undefined {
  const { replicas = 0, claims, pods } = observation
  const document = trustedView(observation)?.cluster
  const claim = claims.filter(({ membership, isEnding }) => membership === 'retired' && !isEnding).at(-1)
  if (document === undefined || claim === undefined || holdsCopies(document, claim.id)) return undefined
  const { id, name } = claim
  if (id < replicas - 1) return undefined
  if (id < replicas) return shrinking(`Stopping broker ${id}.`, { type: 'scale', replicas: id })
  const state = brokerIn(document, id)?.state
  if (pods.some((pod) => pod.id === id) || (state ?? 'down') !== 'down') {
    return { reason: 'Shrinking', message: `Waiting for broker ${id} to stop.` }
  }
  if (state !== undefined) return shrinking(`Removing broker ${id} from the cluster.`, { type: 'remove', claim })
  return shrinking(`Deleting the claim ${name}.`, { type: 'deleteClaim', claim })
}
