/**
 * Describes a cluster for `kubectl get`, `describe` and `wait`.
 * Runs on: the operator. Touches: nothing.
 */
import { archiveProblemsOf } from '#core/archive/archive-summary.js'
import { conditionOf, type Notice } from '../reporter.js'
import { amountOf, clusterLabel, type ClusterStatus, type Condition } from '../resources.js'
import { serverOf } from './addresses.js'
import { trustedView } from './stability.js'
import type { Observation, Step } from './observation.js'
import { inSpecTerms } from './settings.js'

export const isAtRest = ({ reason }: Notice): boolean => ['Ready', 'Stopped', 'Paused'].includes(reason)

export function statusOf(observation: Observation, image: string): ClusterStatus {
  const { cluster, pods, claims, view } = observation
  const ready = pods.filter(({ state }) => state === 'ready')
  const isApplied = observation.stale.length === 0 && observation.isSetCurrent
  const isRolled = isApplied && ready.length > 0 && pods.every(({ isOutdated }) => !isOutdated)
  const bound = claims.filter(({ capacity }) => capacity !== undefined)
  const releases = new Set(view?.cluster.brokers.flatMap(({ release }) => release || []))
  return {
    brokers: pods.length,
    readyBrokers: ready.length,
    selector: `${clusterLabel}=${cluster.metadata.name}`,
    server: serverOf(cluster),
    image: isRolled ? image : undefined,
    version: [...releases].sort().join(',') || undefined,
    claimSize: bound.map(({ requested }) => requested).sort((a, b) => amountOf(b) - amountOf(a))[0] ?? '0',
  }
}

/** Without an observation there is no Available, because nothing is known about it. */
export function conditionsOf(step: Step, observation: Observation | undefined): Condition[] {
  const isStuck = step.isWarning === true && step.action === undefined
  const trouble = isStuck ? step : observation && problemOf(observation)
  const isReady = step.reason === 'Ready'
  const conditions = [
    conditionOf('Ready', isReady, isReady && trouble ? { ...step, message: trouble.message } : step),
    conditionOf('Progressing', !isStuck && !isAtRest(step), { ...step, message: '' }),
    conditionOf('Degraded', trouble !== undefined, trouble ?? { reason: 'NoProblems', message: '' }),
  ]
  if (observation === undefined) return conditions
  const isServing = observation.pods.some(({ state }) => state === 'ready')
  const reason = isServing ? 'Serving' : 'NoBrokerReady'
  return [...conditions, conditionOf('Available', isServing, { reason, message: '' })]
}

function problemOf(observation: Observation): Notice | undefined {
  const { view, cluster } = observation
  const isExpected = cluster.status?.clusterId !== undefined && !cluster.spec.stopped
  if (view === undefined) {
    return isExpected ? { reason: 'NoAnswer', message: observation.viewError ?? 'No broker is running.' } : undefined
  }
  const ofBrokers = view.cluster.problems.find(({ severity }) => severity !== 'note')
  const isTakingOver = cluster.spec.restore !== undefined && view.archive?.newest === undefined
  const archive = isTakingOver ? undefined : trustedView(observation)?.archive
  const problem = ofBrokers ?? (archive && archiveProblemsOf(archive, view.uptimeMs)[0])
  const reason = ofBrokers === undefined ? 'BackupFailing' : 'BrokerProblem'
  return problem && { reason, message: `${problem.what} ${inSpecTerms(problem.remedy)}` }
}
