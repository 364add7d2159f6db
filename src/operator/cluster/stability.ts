/**
 * Decides whether a cluster can spare a broker. Readiness is not enough: a broker stays ready when it falls behind.
 * Runs on: the operator. Touches: nothing.
 */
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import { idsBelow } from './addresses.js'
import type { BrokerView, Observation, PodFacts, Step } from './observation.js'

/** Returns the view unless it may be out of date. */
export function trustedView({ view }: Observation): BrokerView | undefined {
  return view !== undefined && view.cluster.isCutOff !== true && view.cluster.metadataLeader >= 0 ? view : undefined
}

/** Returns what to wait for, or undefined if the cluster is stable apart from the ignored brokers. */
export function reasonToWait(observation: Observation, ignoredIds: readonly number[] = []): Step | undefined {
  const ids = idsBelow(observation.replicas ?? 0).filter((id) => !ignoredIds.includes(id))
  return reasonToWaitForPods(observation, ids) ?? reasonToWaitForBrokers(observation, ignoredIds)
}

/** Returns what to wait for, using only the brokers' status and ignoring the pods. */
export function reasonToWaitForBrokers(observation: Observation, ignoredIds: readonly number[]): Step | undefined {
  const ids = idsBelow(observation.replicas ?? 0).filter((id) => !ignoredIds.includes(id))
  const document = trustedView(observation)?.cluster
  const wait = (message: string): Step => ({ reason: 'WaitingForBrokers', message })
  if (document === undefined) return wait(`Waiting for a broker with a majority. ${observation.viewError ?? ''}`.trim())
  const absent = ids.find((id) => !document.brokers.some(({ brokerId, state }) => brokerId === id && state !== 'down'))
  if (absent !== undefined) return wait(`Waiting until the other brokers reach broker ${absent}.`)
  const moving = document.moves.length + (document.waitingMoves ?? 0)
  if (moving > 0 || document.isRebalancing) {
    const [move] = document.moves
    const progress = move === undefined ? '' : `: ${move.what} is at ${Math.floor(move.progress * 100)} %`
    return { reason: 'MovingCopies', message: `Waiting until copies have moved${progress}.` }
  }
  const behind = brokersBehind(document).find((id) => !ignoredIds.includes(id))
  if (behind !== undefined) return wait(`Waiting until the copies on broker ${behind} are in sync.`)
  // A set whose majority is ignored can't have a leader.
  const hasMajority = ({ copies }: ClusterDocument['sets'][number]): boolean =>
    2 * copies.filter(({ brokerId }) => !ignoredIds.includes(brokerId)).length > copies.length
  const isElecting = document.sets.some((set) => set.leader < 0 && hasMajority(set))
  return isElecting ? wait('Waiting until every partition has a leader.') : undefined
}

export function brokersBehind({ sets }: ClusterDocument): number[] {
  return sets.flatMap(({ copies }) => copies.filter(({ state }) => state !== 'in sync').map(({ brokerId }) => brokerId))
}

function reasonToWaitForPods({ pods, cluster, replicas = 0 }: Observation, ids: readonly number[]): Step | undefined {
  const { name } = cluster.metadata
  const wait = (message: string): Step => ({ reason: 'WaitingForPods', message })
  const namesOf = (some: readonly PodFacts[]): string => some.map((pod) => pod.name).join(', ')
  const unready = pods.filter(({ id, state }) => ids.includes(id) && state !== 'ready')
  const failing = unready.find(({ fault }) => fault !== undefined)
  if (failing)
    return { reason: 'PodFailing', message: `${failing.name} can't start: ${failing.fault}`, isWarning: true }
  const ending = pods.filter((pod) => pod.id >= replicas || (unready.includes(pod) && pod.state === 'ending'))
  if (ending.length > 0) return wait(`Waiting for ${namesOf(ending)} to stop.`)
  const missing = ids.find((id) => !pods.some((pod) => pod.id === id))
  if (missing !== undefined) {
    return wait(
      `Waiting for Kubernetes to create ${name}-${missing}. For details: kubectl describe statefulset ${name}`,
    )
  }
  if (unready.length === 0) return undefined
  const command = `kubectl ${unready[0]!.state === 'started' ? 'logs' : 'describe pod'} ${unready[0]!.name}`
  return wait(`Waiting for ${namesOf(unready)} to become ready. For details: ${command}`)
}
