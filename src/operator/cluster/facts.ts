/**
 * Reduces pods and claims to what `nextStep` needs.
 * Runs on: the operator. Touches: nothing.
 */
import type { Named, Stored } from '../kubernetes.js'
import type { ClaimFacts, PodFacts } from './observation.js'
import { brokerContainer } from './pod-template.js'

export const claimNotes = {
  membership: 'streambus.io/membership',
  image: 'streambus.io/image',
  settings: 'streambus.io/settings',
} as const

/** A new pod is unschedulable for a moment while its claim is bound. */
const schedulingMs = 10_000

export const idOf = ({ metadata }: Named): number => Number(metadata.name.split('-').at(-1))

export function claimFactsOf(claim: Stored<'PersistentVolumeClaim'>): ClaimFacts {
  const { name, uid, annotations, deletionTimestamp, ownerReferences = [] } = claim.metadata
  return {
    id: idOf(claim),
    name,
    uid,
    membership: annotations?.[claimNotes.membership],
    className: claim.spec?.storageClassName,
    requested: claim.spec?.resources?.requests?.['storage'] ?? '0',
    capacity: claim.status?.capacity?.['storage'],
    isEnding: deletionTimestamp !== undefined,
    isOwned: ownerReferences.some(({ kind }) => kind === 'StreamBusCluster'),
    keptStatus: {
      image: annotations?.[claimNotes.image],
      settings: annotations?.[claimNotes.settings]?.split(',') ?? [],
    },
  }
}

export function podFactsOf(pod: Stored<'Pod'>, revision: string | undefined, nowMs: number): PodFacts {
  const { name, uid, labels } = pod.metadata
  const state = stateOf(pod)
  const isOutdated = labels?.['controller-revision-hash'] !== revision
  const fault = state === 'ending' || state === 'ready' ? undefined : faultOf(pod, nowMs)
  const since = pod.status?.conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime
  const unreadyMs = state === 'ready' ? 0 : nowMs - new Date(since ?? pod.metadata.creationTimestamp).getTime()
  return { id: idOf(pod), name, uid, address: pod.status?.podIP, state, isOutdated, unreadyMs, fault }
}

function stateOf({ metadata, status }: Stored<'Pod'>): PodFacts['state'] {
  if (metadata.deletionTimestamp !== undefined) return 'ending'
  if (status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True')) return 'ready'
  const hasStarted = status?.containerStatuses?.some(({ name, started }) => name === brokerContainer && started)
  return hasStarted ? 'started' : 'starting'
}

function faultOf({ metadata, status }: Stored<'Pod'>, nowMs: number): string | undefined {
  const unscheduled = status?.conditions?.find(({ reason }) => reason === 'Unschedulable')
  if (unscheduled && nowMs - Date.parse(metadata.creationTimestamp) > schedulingMs) {
    return unscheduled.message?.replace(/ (not found$|no new claims|preemption:).*/, '')
  }
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])]
  for (const { name, image, state, lastState } of containers.filter(({ started }) => !started)) {
    const { reason = '', message = '' } = state?.waiting ?? {}
    if (reason.includes('Image')) return `the image ${image} can't be pulled. Check its name, and load or push it.`
    if (reason.endsWith('Error')) return message
    const end = state?.terminated ?? lastState?.terminated
    if (end === undefined || end.exitCode === 0) continue
    const place = name === brokerContainer ? 'in spec.resources' : 'where that container is defined'
    if (end.reason === 'OOMKilled') return `${name} ran out of memory. Raise its limit ${place}.`
    const lines = (end.message ?? '').trim().split(/\s*\n\s*/)
    const start = lines.findIndex((line) => line.startsWith('error'))
    return `${name} exited with ${end.exitCode}. ${lines.slice(start).join(' ')}`.trim()
  }
  return undefined
}
