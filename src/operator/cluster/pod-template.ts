/**
 * The template of the brokers' pods. It meets the restricted Pod Security Standard.
 * Runs on: the operator. Touches: nothing.
 */
import type { V1Container, V1EnvVar, V1PodSpec, V1Probe, V1Volume } from '@kubernetes/client-node'
import { brokerConfigRows } from '#core/base/config/broker-config.js'
import { valueOfText } from '#src/broker/config/config-layers.js'
import { environmentNameOf } from '#src/broker/config/config-variables.js'
import { type Cluster, clusterLabel, labelsOf } from '../resources.js'
import { forBroker, podDomainOf, ports, serviceHostOf } from './addresses.js'
import { idsAnnotation } from './pod-ids.js'
import { liveSettingsOf, mounts, podSettingsOf, restartSettingsOf } from './settings.js'

export const brokerContainer = 'broker'

const imageId = 10_001
const zoneLabel = 'topology.kubernetes.io/zone'

/** These matter only beside a sidecar. */
const sidecarAnnotations = {
  'kubectl.kubernetes.io/default-container': brokerContainer,
  // Istio's proxy would otherwise end after 5 s, when the broker may still be handing its partitions over.
  'proxy.istio.io/config': "proxyMetadata: { EXIT_ON_ZERO_ACTIVE_CONNECTIONS: 'true' }",
}

/** What the pods depend on besides the spec. */
export interface PodBasis {
  readonly image: string
  readonly backupDigest?: string | undefined
  /** `USER:GROUP`, on OpenShift. */
  readonly namespaceIds?: string | undefined
}

type Volume = V1Volume & { readonly name: keyof typeof mounts }

/** All of a spec that reaches the pods. They roll when this changes, and never just because the operator is newer. */
export function podInputsOf({ spec }: Cluster, basis: PodBasis): unknown {
  const { resources, kafka, grpc, external, backup, spread, podTemplate, config } = spec
  const settings = { ...restartSettingsOf(spec), shutdownTimeoutMs: config?.['shutdownTimeoutMs'] }
  return {
    ...basis,
    resources,
    kafka,
    grpc,
    kafkaAddress: external?.kafkaAddress,
    backup,
    spread,
    podTemplate,
    settings,
  }
}

export function podTemplateOf(cluster: Cluster, { image, backupDigest, namespaceIds }: PodBasis): unknown {
  const { shutdownTimeoutMs: row } = brokerConfigRows
  const shutdownMs = valueOfText(liveSettingsOf(cluster.spec)['shutdownTimeoutMs'] ?? String(row.defaultValue), row)
  const volumes = volumesOf(cluster)
  const [runAsUser = imageId, fsGroup = imageId] = namespaceIds?.split(':').map(Number) ?? []
  const spec: V1PodSpec = {
    terminationGracePeriodSeconds: Math.ceil(Number(shutdownMs) / 1000) + 15,
    ...(cluster.spec.backup?.serviceAccountName && { serviceAccountName: cluster.spec.backup.serviceAccountName }),
    // A cloud mounts the role's token by itself, and that one doesn't open the Kubernetes API.
    automountServiceAccountToken: false,
    // A Service named streambus-something would add variables that the broker takes for misspelt settings.
    enableServiceLinks: false,
    securityContext: {
      runAsNonRoot: true,
      runAsUser,
      // OpenShift's users are in the group 0, and shared storage there often relies on that.
      runAsGroup: namespaceIds === undefined ? imageId : 0,
      fsGroup,
      fsGroupChangePolicy: 'OnRootMismatch',
      seccompProfile: { type: 'RuntimeDefault' },
    },
    ...spreadOf(cluster),
    containers: [containerOf(cluster, image, volumes)],
    volumes,
  }
  const metadata = {
    labels: labelsOf(cluster.metadata.name),
    annotations: {
      ...(backupDigest && { 'streambus.io/backup-secrets': backupDigest }),
      ...(namespaceIds && { [idsAnnotation]: namespaceIds }),
    },
  }
  const defaults = { metadata: { annotations: sidecarAnnotations }, spec }
  return merged(merged(defaults, cluster.spec.podTemplate ?? {}), { metadata })
}

function spreadOf({ metadata, spec: { spread } }: Cluster): Partial<V1PodSpec> {
  const labelSelector = { matchLabels: { [clusterLabel]: metadata.name } }
  const podAffinityTerm = { topologyKey: 'kubernetes.io/hostname', labelSelector }
  const podAntiAffinity =
    spread === 'preferred'
      ? { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm }] }
      : { requiredDuringSchedulingIgnoredDuringExecution: [podAffinityTerm] }
  const strictness =
    spread === 'requiredZones'
      ? { whenUnsatisfiable: 'DoNotSchedule', minDomains: 3 }
      : { whenUnsatisfiable: 'ScheduleAnyway' }
  return {
    affinity: { podAntiAffinity },
    topologySpreadConstraints: [{ topologyKey: zoneLabel, maxSkew: 1, labelSelector, ...strictness }],
  }
}

function volumesOf({ metadata, spec: { backup = {} } }: Cluster): Volume[] {
  const secret = (name: Volume['name'], secretName: string, ...keys: string[]): Volume => ({
    name,
    secret: { secretName, defaultMode: 0o440, items: keys.map((key) => ({ key, path: key })) },
  })
  const volumes: Volume[] = [
    secret('tls', `${metadata.name}-tls`, 'tls.crt', 'tls.key', 'ca.crt'),
    secret('brokers', `${metadata.name}-brokers`, 'secret', 'tokens.yaml'),
    { name: 'tmp', emptyDir: { sizeLimit: '64Mi' } },
  ]
  const { claimName, keySecretName } = backup
  if (claimName !== undefined) volumes.push({ name: 'archive', persistentVolumeClaim: { claimName } })
  if (keySecretName !== undefined) volumes.push(secret('archive-key', keySecretName, 'key'))
  return volumes
}

function containerOf(cluster: Cluster, image: string, volumes: readonly Volume[]): V1Container {
  const { resources, backup } = cluster.spec
  const probe = (path: string, periodSeconds: number, failureThreshold: number): V1Probe => ({
    httpGet: { path, port: 'clients', scheme: 'HTTPS' },
    periodSeconds,
    timeoutSeconds: Math.max(2, periodSeconds / 2),
    failureThreshold,
  })
  return {
    name: brokerContainer,
    image,
    resources,
    ports: Object.entries(ports).map(([name, containerPort]) => ({ name, containerPort })),
    env: environmentOf(cluster),
    ...(backup?.credentialsSecretName && { envFrom: [{ secretRef: { name: backup.credentialsSecretName } }] }),
    // Ten minutes for a recovery.
    startupProbe: probe('/health/live', 1, 600),
    livenessProbe: probe('/health/live', 10, 6),
    // This passes with a full disk, so that readers and administrators still get through.
    readinessProbe: probe('/health/serving', 1, 3),
    // The status then shows why a broker didn't start, and the operator needs no right to read logs.
    terminationMessagePolicy: 'FallbackToLogsOnError',
    securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: ['ALL'] } },
    volumeMounts: [{ name: 'data' } as const, ...volumes].map(({ name }) => ({ name, mountPath: mounts[name] })),
  }
}

function environmentOf(cluster: Cluster): V1EnvVar[] {
  const field = (name: string, fieldPath: string): V1EnvVar => ({ name, valueFrom: { fieldRef: { fieldPath } } })
  const forPod = (pattern: string): string => forBroker(pattern, cluster, '$(STREAMBUS_BROKER_ID)')
  // Kubernetes would expand $(NAME) in the user's text.
  const literals = Object.entries(podSettingsOf(cluster)).map(([key, text]) => [key, text.split('$').join('$$')])
  const { allowedHosts, ...shared }: Record<string, string> = Object.fromEntries(literals)
  const kafkaAddress = cluster.spec.external?.kafkaAddress
  const settings = {
    ...shared,
    advertisedHost: forPod(`{pod}.${podDomainOf(cluster)}`),
    // Prometheus and the operator connect by address.
    allowedHosts: allowedHosts ? `$(POD_IP),${allowedHosts}` : '$(POD_IP)',
    ...(kafkaAddress && { kafkaExternalAddress: forPod(kafkaAddress) }),
  }
  return [
    field('POD_IP', 'status.podIP'),
    field('STREAMBUS_BROKER_ID', "metadata.labels['apps.kubernetes.io/pod-index']"),
    field('STREAMBUS_RACK', `metadata.labels['${zoneLabel}']`),
    ...Object.entries(settings).map(([key, value]) => ({ name: environmentNameOf(key), value })),
    // The rest is for `kubectl exec POD -- streambus ...`.
    { name: 'STREAMBUS_SERVER', value: `wss://127.0.0.1:${ports.clients}` },
    { name: 'STREAMBUS_TLS_SERVER_NAME', value: serviceHostOf(cluster) },
    { name: 'STREAMBUS_TLS_CA', value: `${mounts.tls}/ca.crt` },
    { name: 'STREAMBUS_TOKEN', valueFrom: { secretKeyRef: { name: `${cluster.metadata.name}-admin`, key: 'token' } } },
  ]
}

/** Merges objects by key, and lists of named items by name. Variables and all other values are replaced. */
function merged(base: unknown, patch: unknown, field: string = ''): unknown {
  if (isNamedList(base) && isNamedList(patch)) {
    const items = new Map<unknown, unknown>(base.map((item) => [item['name'], item]))
    for (const item of patch) items.set(item['name'], field === 'env' ? item : merged(items.get(item['name']), item))
    return [...items.values()]
  }
  if (!isObject(base) || !isObject(patch)) return patch
  const changes = Object.entries(patch).map(([key, value]) => [key, merged(base[key], value, key)])
  return { ...base, ...Object.fromEntries(changes) }
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

function isNamedList(value: unknown): value is Record<string, unknown>[] {
  return Array.isArray(value) && value.every((item) => isObject(item) && 'name' in item)
}
