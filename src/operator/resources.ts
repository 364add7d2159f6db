/**
 * The custom resources, with the defaults of their schemas filled in. The schemas are in deploy/helm/templates.
 * Runs on: the operator. Touches: nothing.
 */
import type { V1OwnerReference } from '@kubernetes/client-node'
import type { AclRow } from '#core/cluster/metadata/rows.js'

export const apiVersion = 'streambus.io/v1alpha1'
export const clusterLabel = 'streambus.io/cluster'

export type Texts = Readonly<Record<string, string>>
export type DeletionPolicy = 'Retain' | 'Delete'

/** The metadata of an object that the API server has stored. */
export interface Metadata {
  readonly name: string
  readonly namespace: string
  readonly uid: string
  readonly resourceVersion: string
  readonly generation: number
  readonly creationTimestamp: string
  readonly deletionTimestamp?: string
  readonly labels?: Texts
  readonly annotations?: Texts
  readonly finalizers?: readonly string[]
  readonly ownerReferences?: readonly V1OwnerReference[]
}

export interface Condition {
  readonly type: 'Ready' | 'Available' | 'Progressing' | 'Degraded'
  readonly status: 'True' | 'False'
  readonly reason: string
  readonly message: string
  readonly observedGeneration?: number
  readonly lastTransitionTime?: string
}

interface Custom<Kind, Spec, Status> {
  readonly kind: Kind
  readonly metadata: Metadata
  readonly spec: Spec
  readonly status?: Status & { readonly observedGeneration?: number; readonly conditions?: readonly Condition[] }
}

export interface ExternalSpec {
  readonly type: 'LoadBalancer' | 'NodePort' | 'ClusterIP'
  readonly host?: string
  readonly annotations?: Texts
  readonly sourceRanges?: readonly string[]
  /** `HOST:PORT`, with `{pod}` or `{id}` in it. */
  readonly kafkaAddress?: string
  readonly kafkaAnnotations?: Texts
}

export interface ClusterSpec {
  readonly brokers: number
  readonly image?: string
  readonly resources: { readonly requests?: Texts; readonly limits?: Texts }
  readonly storage: { readonly size: string; readonly className?: string; readonly deletionPolicy: DeletionPolicy }
  readonly slots: number
  readonly config?: Readonly<Record<string, unknown>>
  readonly tls?: { readonly secretName?: string; readonly extraNames?: readonly string[] }
  readonly kafka: boolean
  readonly grpc: boolean
  readonly external?: ExternalSpec
  readonly backup?: {
    readonly url?: string
    readonly claimName?: string
    readonly credentialsSecretName?: string
    readonly serviceAccountName?: string
    readonly keySecretName?: string
  }
  readonly restore?: {
    readonly from?: string
    readonly time?: string
    readonly point?: string | number
    readonly topicConfig?: Readonly<Record<string, unknown>>
  }
  readonly spread: 'preferred' | 'required' | 'requiredZones'
  readonly podTemplate?: object
  readonly paused?: boolean
  readonly stopped?: boolean
}

export interface RestoreStatus {
  readonly phase: 'Requested' | 'Done' | 'Skipped'
  readonly topics?: number
  readonly pointTime?: string
}

export interface ClusterStatus {
  readonly clusterId?: string | undefined
  /** The last image with which all brokers were ready. A spec without an image keeps it. */
  readonly image?: string | undefined
  readonly version?: string | undefined
  readonly brokers?: number
  readonly readyBrokers?: number
  readonly selector?: string
  readonly server?: string
  /** The largest size that a bound claim asks for. The schema lets `storage.size` return to it. */
  readonly claimSize?: string | undefined
  /** The keys that the operator has set for the cluster. It unsets no others. */
  readonly settings?: readonly string[]
  readonly restore?: RestoreStatus
}

export interface TopicSpec {
  readonly cluster: string
  readonly topicName?: string
  readonly partitions?: number
  readonly replicationFactor?: number
  readonly config?: Readonly<Record<string, unknown>>
  readonly deletionPolicy: DeletionPolicy
}

export interface TopicStatus {
  readonly topicName?: string
  /** Only the topic with this id is ever deleted. */
  readonly topicId?: string
  readonly partitions?: number
  readonly replicationFactor?: number
  /** The keys that the operator has set. It resets no others. */
  readonly settings?: readonly string[]
}

export interface AclSpec extends Pick<AclRow, 'resource' | 'permission'> {
  readonly name?: string
  readonly prefix?: string
  readonly operations: readonly AclRow['operation'][]
}

export interface UserSpec {
  readonly cluster: string
  readonly userName?: string
  readonly secretName?: string
  readonly roles?: readonly string[]
  readonly topics?: readonly string[]
  readonly groups?: readonly string[]
  readonly acls?: readonly AclSpec[]
  readonly quotas?: Readonly<Record<string, string | number>>
  readonly disabled?: boolean
  readonly rotation?: number
}

export type Cluster = Custom<'StreamBusCluster', ClusterSpec, ClusterStatus>
export type Topic = Custom<'StreamBusTopic', TopicSpec, TopicStatus>
export type User = Custom<'StreamBusUser', UserSpec, { readonly userName?: string; readonly secretName?: string }>
export type Resource = Cluster | Topic | User

export function ownerReferenceTo({ kind, metadata: { name, uid } }: Resource): Readonly<V1OwnerReference> {
  return { apiVersion, kind, name, uid, controller: true }
}

/** There is no app.kubernetes.io/instance, because Argo CD would prune the claims and Secrets that have it. */
export function labelsOf(clusterName: string): Texts {
  return {
    [clusterLabel]: clusterName,
    'app.kubernetes.io/name': 'streambus-broker',
    'app.kubernetes.io/managed-by': 'streambus-operator',
  }
}

/** Converts the settings of a spec to the form that they have in environment variables. */
export function textsOf(config: Readonly<Record<string, unknown>> = {}): Texts {
  const textOf = (value: unknown): string => {
    if (Array.isArray(value) && value.every((item) => typeof item === 'string')) return value.join(',')
    return typeof value === 'string' ? value : JSON.stringify(value)
  }
  return Object.fromEntries(Object.entries(config).map(([key, value]) => [key, textOf(value)]))
}

const decimalPowers: Readonly<Record<string, number>> = { n: -3, u: -2, m: -1, k: 1, M: 2, G: 3, T: 4, P: 5, E: 6 }

/** Parses a quantity of Kubernetes, such as 250m or 10Gi. */
export function amountOf(quantity: string | number = 0): number {
  const [, digits, unit = '', binary] = /^(.*?)([numkKMGTPE])?(i)?$/.exec(String(quantity))!
  return Number(digits) * (binary ? 1024 : 1000) ** (decimalPowers[unit.replace('K', 'k')] ?? 0)
}
