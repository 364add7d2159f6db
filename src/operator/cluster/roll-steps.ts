/**
 * The rules of `nextStep` that replace outdated pods.
 * Runs on: the operator. Touches: nothing.
 */
import { trustedView, reasonToWait, reasonToWaitForBrokers } from './stability.js'
import type { Observation, PodFacts, Step } from './observation.js'
import { isSingle } from './single-broker.js'

/** A broker that fails soon after its start then stops the roll, and clients have time to find it again. */
export const minUptimeMs = 10_000
/** A pod that has been unready for this long is not just restarting. */
export const stuckMs = 60_000

const hasStarted = ({ state }: PodFacts): boolean => state === 'started' || state === 'ready'

export function rollStep(observation: Observation): Step | undefined {
  const outdated = observation.pods.filter(({ isOutdated }) => isOutdated)
  if (outdated.length === 0 || observation.claims.some(({ isEnding }) => isEnding)) return undefined
  const wait = (message: string): Step => ({
    reason: 'Rolling',
    message: `${observation.replicas! - outdated.length} of ${observation.replicas} pods are replaced. ${message}`,
  })
  const obstacle = reasonToWait(observation)
  if (obstacle !== undefined) return wait(obstacle.message)
  const { brokers, sets, metadataLeader } = observation.view!.cluster
  const young = brokers.find(({ forMs }) => forMs < minUptimeMs)
  if (young) return wait(`Waiting until broker ${young.brokerId} has run for ${minUptimeMs / 1000} s.`)
  const pod = outdated.filter(({ id }) => id !== metadataLeader).at(-1) ?? outdated[0]!
  const pausesWrites =
    isSingle(observation.cluster.spec) ||
    sets.some(
      ({ partitions, copies }) =>
        partitions > 0 && copies.length < 3 && copies.some((copy) => copy.brokerId === pod.id),
    )
  const warning = pausesWrites ? ' Its partitions with fewer than three copies are unavailable meanwhile.' : ''
  const message = `Replacing ${pod.name}.${warning}`
  return { reason: 'Rolling', message, isWarning: pausesWrites, action: { type: 'evict', pod } }
}

/** Replaces an outdated pod that isn't ready. That is how a wrong image or setting is corrected. */
export function repairStep(observation: Observation): Step | undefined {
  const { pods, claims, cluster, replicas = 0 } = observation
  const remaining = pods.filter(({ id, isOutdated, state }) => id < replicas && isOutdated && state !== 'ending')
  const replaced = pods.filter(({ isOutdated }) => !isOutdated)
  const isReady = ({ state }: PodFacts): boolean => state === 'ready'
  const isStuck = ({ unreadyMs }: PodFacts): boolean =>
    !pods.some(isReady) && (unreadyMs >= stuckMs || cluster.status?.clusterId === undefined)
  // A second pod gets a template only once it has worked. Without a majority, a start is all the proof there can be.
  const mayTry = (pod: PodFacts): boolean =>
    remaining.length === replicas || replaced.some(isReady) || (isStuck(pod) && replaced.some(hasStarted))
  const [pod] = remaining
    .filter((one) => !isReady(one) && mayTry(one) && (isSafeToStop(observation, one) ?? isStuck(one)))
    .filter((one) => !claims.some(({ id, isEnding }) => id === one.id && isEnding))
    .sort((one, other) => other.unreadyMs - one.unreadyMs)
  if (pod === undefined) return undefined
  const message = `Replacing ${pod.name}, which is outdated and not ready.`
  return { reason: 'Rolling', message, action: { type: 'deletePod', pod } }
}

/** A running broker may be voting even if it isn't ready. Returns undefined without a trusted view. */
function isSafeToStop(observation: Observation, { id, state }: PodFacts): boolean | undefined {
  if (state === 'starting') return true
  const brokers = trustedView(observation)?.cluster.brokers
  if (brokers === undefined) return undefined
  if (!brokers.some((broker) => broker.brokerId === id && broker.state !== 'down')) return true
  return (
    observation.pods.filter(hasStarted).length === observation.replicas &&
    reasonToWaitForBrokers(observation, [id]) === undefined
  )
}
