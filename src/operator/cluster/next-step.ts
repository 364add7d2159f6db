/**
 * Chooses the one thing to do next for a cluster. It remembers nothing, so the operator can be killed at any time.
 * Runs on: the operator. Touches: nothing.
 */
import { brokersBehind, trustedView, reasonToWait } from './stability.js'
import { deletedClaimStep, keptStatusStep, markStep, unboundClaimStep, volumeStep } from './claim-steps.js'
import { assertSafe } from './invariants.js'
import { addStep, drainStep, growStep, leaveStep, shrinkRefusal, startingReplicas } from './membership-steps.js'
import type { Observation, Step } from './observation.js'
import { awaitsRestore, backupStep, restoreStep } from './restore-steps.js'
import { repairStep, rollStep } from './roll-steps.js'
import { liveSettingsOf } from './settings.js'

type Rule = (observation: Observation) => Step | undefined

/** If one of these has a step, nothing else is considered. */
const guards: readonly Rule[] = [keptStatusStep, markStep, identityStep, stopStep, budgetStep, objectsStep]

/**
 * The first action wins, so that waiting for one thing doesn't hold up another. Each rule checks for itself that its
 * action is safe. Those that may fail for good come last.
 */
const rules: readonly Rule[] = [
  deletedClaimStep,
  unboundClaimStep,
  leaveStep,
  growStep,
  repairStep,
  addStep,
  drainStep,
  rollStep,
  reasonToWait,
  restoreStep,
  settingsStep,
  volumeStep,
  shrinkRefusal,
  backupStep,
  accessStep,
]

export function nextStep(observation: Observation): Step {
  const step = chooseStep(observation)
  if (step.action !== undefined) assertSafe(observation, step.action)
  return step
}

function chooseStep(observation: Observation): Step {
  const guard = guards.map((rule) => rule(observation)).find((step) => step !== undefined)
  if (guard !== undefined) return guard
  const steps = rules.flatMap((rule) => rule(observation) ?? [])
  const ready = {
    reason: 'Ready',
    message: `All ${observation.cluster.spec.brokers} brokers are up to date and in sync.`,
  }
  return steps.find(({ action }) => action) ?? steps.find(({ isWarning }) => isWarning) ?? steps[0] ?? ready
}

function identityStep({ cluster, view }: Observation): Step | undefined {
  const known = cluster.status?.clusterId
  if (view === undefined || view.clusterId === known || cluster.spec.stopped) return undefined
  const { clusterId } = view
  if (known === undefined) {
    const message = `The cluster's id is ${clusterId}.`
    return { reason: 'Founded', message, action: { type: 'record', status: { clusterId } } }
  }
  const message =
    `The brokers form cluster ${clusterId} instead of ${known}, so their volumes were replaced. Put the old volumes ` +
    'back. Or delete this resource and apply it again, with spec.restore if you have a backup.'
  return { reason: 'OtherCluster', message, isWarning: true }
}

function stopStep(observation: Observation): Step | undefined {
  if (!observation.cluster.spec.stopped) return undefined
  if (observation.replicas) {
    const action = { type: 'scale', replicas: 0 } as const
    return deletedClaimStep(observation) ?? { reason: 'Stopping', message: 'Stopping all brokers.', action }
  }
  if (observation.pods.length > 0) return { reason: 'Stopping', message: 'Waiting for the brokers to stop.' }
  return { reason: 'Stopped', message: 'All brokers have stopped. To start them, remove spec.stopped.' }
}

/** Kubernetes counts the pods that aren't ready by itself. It can't see one that is ready, but behind. */
function budgetStep(observation: Observation): Step | undefined {
  const document = trustedView(observation)?.cluster
  if (document === undefined || observation.maxUnavailable === undefined) return undefined
  const lagging = observation.pods.find(({ id, state }) => state === 'ready' && brokersBehind(document).includes(id))
  const maxUnavailable = lagging === undefined && !document.isRebalancing ? 1 : 0
  if (maxUnavailable === observation.maxUnavailable) return undefined
  const message = maxUnavailable === 0 ? 'Allowing no eviction while copies catch up.' : 'Allowing one eviction again.'
  return { reason: 'AdjustingBudget', message, action: { type: 'setBudget', maxUnavailable } }
}

function objectsStep(observation: Observation): Step | undefined {
  const { specFault, stale, surplus, replicas = startingReplicas(observation) } = observation
  if (specFault !== undefined) return { reason: 'InvalidSpec', message: specFault, isWarning: true }
  if (stale.length > 0) {
    const message = `Applying ${stale.map(({ kind, metadata }) => `${kind} ${metadata.name}`).join(', ')}.`
    return { reason: 'Applying', message, action: { type: 'apply', manifests: stale, replicas } }
  }
  const [target] = surplus
  if (target !== undefined) {
    const message = `Deleting ${target.kind} ${target.metadata.name}.`
    return { reason: 'Applying', message, action: { type: 'delete', target } }
  }
  return observation.isSetCurrent
    ? undefined
    : { reason: 'Applying', message: 'Waiting for Kubernetes to see the change.' }
}

function settingsStep(observation: Observation): Step | undefined {
  const stored = trustedView(observation)?.settings
  // A restore needs a cluster that has no settings of its own.
  if (stored === undefined || awaitsRestore(observation)) return undefined
  const wanted = liveSettingsOf(observation.cluster.spec)
  const ours = observation.cluster.status?.settings ?? []
  const changed = Object.entries(wanted).filter(([key, text]) => stored[key] !== text || !ours.includes(key))
  const unset = ours.filter((key) => !(key in wanted))
  if (changed.length + unset.length === 0) return undefined
  const message = `Changing ${[...changed.map(([key]) => key), ...unset].join(', ')} without a restart.`
  return { reason: 'Configuring', message, action: { type: 'configure', set: Object.fromEntries(changed), unset } }
}

function accessStep(observation: Observation): Step | undefined {
  const { certificateFault, servicesWithoutAddress: services, podsWithOldCertificate: pods } = observation
  if (certificateFault) return { reason: 'InvalidCertificate', message: certificateFault, isWarning: true }
  if (services.length > 0) {
    const message = `Waiting for a load balancer for ${services.join(', ')}. If you have none, use the type NodePort.`
    return { reason: 'WaitingForAddress', message }
  }
  if (pods.length === 0) return undefined
  const message = `Waiting for the new certificate to reach ${pods.join(', ')}. That can take two minutes.`
  return { reason: 'WaitingForCertificate', message }
}
