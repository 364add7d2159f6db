/**
 * Gathers what Kubernetes and the brokers know about a cluster.
 * Runs on: the operator. Touches: the API server, the brokers; it updates the Secrets, which it needs to log in.
 */
import type { Kind, Named, Stored } from '../kubernetes.js'
import { type Context, messageOf } from '../reporter.js'
import { type Cluster, clusterLabel } from '../resources.js'
import { checkBackupNeeds } from './backup-needs.js'
import type { BrokerLink } from './broker-link.js'
import { ClusterSecrets } from './credentials.js'
import { claimFactsOf, idOf, podFactsOf } from './facts.js'
import { hashAnnotation, manifestsOf } from './manifests.js'
import type { Observation } from './observation.js'
import { namespaceIdsOf } from './pod-ids.js'
import { specFault } from './settings.js'
import { sizeFault } from './single-broker.js'

/** What lasts from one round to the next. Losing it is harmless. */
export interface ObserverState {
  readonly link: BrokerLink
  /** Each object's spec as it was first seen, by uid. Clear it after an apply. */
  readonly specs: Map<string, string>
}

export async function observe(
  context: Context,
  { link, specs }: ObserverState,
  cluster: Cluster,
  image: string,
): Promise<Observation> {
  const { kubernetes } = context
  const { name, namespace, uid } = cluster.metadata
  const selector = `${clusterLabel}=${name}`
  const [sets, budgets, policies, services, allPods, allClaims] = await Promise.all([
    kubernetes.list('StatefulSet', namespace, selector),
    kubernetes.list('PodDisruptionBudget', namespace, selector),
    kubernetes.list('NetworkPolicy', namespace, selector),
    kubernetes.list('Service', namespace, selector),
    kubernetes.list('Pod', namespace, selector),
    kubernetes.list('PersistentVolumeClaim', namespace, selector),
  ])
  const isOwn = ({ metadata }: Named): boolean => metadata.ownerReferences?.some((one) => one.uid === uid) === true
  const set = sets.find(({ metadata }) => metadata.name === name)
  const budget = budgets.find(isOwn)
  const replicas = set?.spec?.replicas
  const nowMs = Date.now()
  const pods = numbered(allPods, name).map((pod) => podFactsOf(pod, set?.status?.updateRevision, nowMs))
  const claims = numbered(allClaims, `data-${name}`).map(claimFactsOf)

  const balanced = services.filter((service) => isOwn(service) && service.spec?.type === 'LoadBalancer')
  const reach = {
    brokerCount: Math.max(cluster.spec.brokers, replicas ?? 0),
    loadBalancers: balanced.flatMap(addressesOf),
  }
  const credentials = await new ClusterSecrets(context, cluster).update(reach, nowMs)
  const answer = await link.ask(cluster, credentials, pods).catch(messageOf)

  const backup = await checkBackupNeeds(kubernetes, cluster)
  const namespaceIds = await namespaceIdsOf(kubernetes, cluster, set)
  const wanted = manifestsOf(cluster, { image, backupDigest: backup.digest, namespaceIds }, set)
  const intact = [...sets, ...budgets, ...policies, ...services].filter((one) => isOwn(one) && !hasDrifted(one, specs))
  const counterpartOf = ({ kind, metadata }: Named, among: readonly Named[]): Named | undefined =>
    among.find((other) => other.kind === kind && other.metadata.name === metadata.name)
  const hashOf = (object: Named | undefined): string | undefined => object?.metadata.annotations?.[hashAnnotation]
  return {
    cluster,
    specFault: sizeFault(cluster.spec, set, claims) ?? specFault(cluster) ?? backup.fault,
    certificateFault: credentials.fault,
    stale: wanted.filter((manifest) => hashOf(counterpartOf(manifest, intact)) !== hashOf(manifest)),
    surplus: services.filter((one) => isOwn(one) && !counterpartOf(one, wanted) && !one.metadata.deletionTimestamp),
    replicas,
    isSetCurrent: set?.status?.observedGeneration === set?.metadata.generation,
    maxUnavailable: budget && Number(budget.spec?.maxUnavailable),
    pods,
    claims,
    ...(typeof answer === 'string' ? { view: undefined, viewError: answer } : { view: answer }),
    servicesWithoutAddress: balanced.filter((one) => addressesOf(one).length === 0).map((one) => one.metadata.name),
    podsWithOldCertificate: await link.podsWithOldCertificate(cluster, credentials, pods),
  }
}

/** Whether someone has edited the object, apart from the fields that other steps keep right. */
function hasDrifted(
  { metadata, spec }: Stored<Kind> & { readonly spec?: object },
  specs: ObserverState['specs'],
): boolean {
  const text = JSON.stringify({ ...spec, replicas: 0, maxUnavailable: 0 })
  if (!specs.has(metadata.uid)) specs.set(metadata.uid, text)
  return specs.get(metadata.uid) !== text
}

/** Other objects may carry the cluster's label too, such as a claim for backups. */
function numbered<Item extends Named>(items: readonly Item[], prefix: string): Item[] {
  return items.filter((item) => item.metadata.name === `${prefix}-${idOf(item)}`).sort((a, b) => idOf(a) - idOf(b))
}

function addressesOf({ status }: Stored<'Service'>): string[] {
  return status?.loadBalancer?.ingress?.flatMap(({ hostname, ip }) => hostname ?? ip ?? []) ?? []
}
