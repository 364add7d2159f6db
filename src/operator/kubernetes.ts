/**
 * What the operator asks of the Kubernetes API. api-client.ts implements it.
 * Runs on: the operator. Touches: nothing.
 */
import type * as k8s from '@kubernetes/client-node'
import { apiVersion, type Cluster, type Metadata, type Topic, type User } from './resources.js'

export const apiVersions = {
  Event: 'v1',
  Namespace: 'v1',
  PersistentVolumeClaim: 'v1',
  Pod: 'v1',
  Secret: 'v1',
  Service: 'v1',
  ServiceAccount: 'v1',
  StatefulSet: 'apps/v1',
  NetworkPolicy: 'networking.k8s.io/v1',
  PodDisruptionBudget: 'policy/v1',
  StreamBusCluster: apiVersion,
  StreamBusTopic: apiVersion,
  StreamBusUser: apiVersion,
} as const

export type Kind = keyof typeof apiVersions

interface Bodies {
  readonly Event: k8s.CoreV1Event
  readonly Namespace: object
  readonly PersistentVolumeClaim: k8s.V1PersistentVolumeClaim
  readonly Pod: k8s.V1Pod
  readonly Secret: k8s.V1Secret
  readonly Service: k8s.V1Service
  readonly ServiceAccount: object
  readonly StatefulSet: k8s.V1StatefulSet
  readonly NetworkPolicy: object
  readonly PodDisruptionBudget: k8s.V1PodDisruptionBudget
  readonly StreamBusCluster: Cluster
  readonly StreamBusTopic: Topic
  readonly StreamBusUser: User
}

export type Stored<K extends Kind> = Omit<Bodies[K], 'kind' | 'metadata'> & {
  readonly kind: K
  readonly metadata: Metadata
}

export interface Named<K extends Kind = Kind> {
  readonly kind: K
  readonly metadata: Pick<Metadata, 'name' | 'namespace'> & Partial<Metadata>
}

export type Manifest = Named & Readonly<Record<string, unknown>>

/** `patch`, `delete` and `evict` fail with 409 if the target has a uid, and the object was replaced since. */
export interface Kubernetes {
  get<K extends Kind>(kind: K, namespace: string, name: string): Promise<Stored<K> | undefined>
  /** The namespace '' stands for all. */
  list<K extends Kind>(kind: K, namespace: string, labelSelector?: string): Promise<Stored<K>[]>
  /** Reports the clusters and their changes for a while. It resolves when the watch ends, for whatever reason. */
  watchClusters(namespace: string, onChange: (cluster: Cluster) => void): Promise<void>
  create(manifest: Manifest): Promise<void>
  /** Server-side apply. */
  apply(manifest: Manifest): Promise<void>
  /** A JSON merge patch. */
  patch(target: Named, patch: { readonly metadata?: object; readonly [field: string]: unknown }): Promise<void>
  patchStatus(target: Named, status: object): Promise<void>
  delete(target: Named): Promise<void>
  evict(pod: Named<'Pod'>): Promise<void>
}

export class ApiError extends Error {
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }
}
