/**
 * What `nextStep` knows about a cluster, and the steps that it can choose.
 * Runs on: the operator. Touches: types only.
 */
import type { ArchiveStatus } from '#core/archive/archive-api.js'
import type { ClusterDocument } from '#core/cluster/status/cluster-document.js'
import type { Manifest, Named } from '../kubernetes.js'
import type { Notice } from '../reporter.js'
import type { Cluster, ClusterStatus, Texts } from '../resources.js'

export interface PodFacts {
  readonly id: number
  readonly name: string
  readonly uid: string
  readonly address: string | undefined
  /** `started` means that the broker answers its probes, but isn't ready. */
  readonly state: 'starting' | 'started' | 'ready' | 'ending'
  readonly isOutdated: boolean
  /** How long it hasn't been ready. */
  readonly unreadyMs: number
  /** Why it can't start, if Kubernetes knows. */
  readonly fault?: string | undefined
}

/** How far a broker has come in joining or leaving. It is noted on the claim, which lives as long as the data. */
export type Membership = 'added' | 'draining' | 'retired'

/** The part of the status that a cluster needs again when it is applied to kept volumes. */
export type KeptStatus = Pick<ClusterStatus, 'image' | 'settings'>

export interface ClaimFacts {
  readonly id: number
  readonly name: string
  readonly uid: string
  readonly membership: string | undefined
  readonly className: string | undefined
  readonly requested: string
  /** Undefined until it has a volume. */
  readonly capacity: string | undefined
  readonly isEnding: boolean
  /** Kubernetes deletes it together with the cluster's resource. */
  readonly isOwned: boolean
  readonly keptStatus: KeptStatus
}

/** One broker's answer. */
export interface BrokerView {
  readonly clusterId: string
  readonly cluster: ClusterDocument
  readonly archive?: ArchiveStatus | undefined
  /** Without internal topics. */
  readonly topics: number
  readonly uptimeMs: number
  /** The settings that are stored for the cluster. */
  readonly settings: Texts
}

export interface Observation {
  readonly cluster: Cluster
  readonly specFault?: string | undefined
  readonly certificateFault?: string | undefined
  /** Objects that are missing or differ from the spec, and those that it no longer asks for. */
  readonly stale: readonly Manifest[]
  readonly surplus: readonly Named[]
  /** Undefined without a StatefulSet. */
  readonly replicas: number | undefined
  /** Until Kubernetes has seen the StatefulSet's last change, `isOutdated` is unreliable. */
  readonly isSetCurrent: boolean
  readonly maxUnavailable: number | undefined
  /** Both are sorted by id. */
  readonly pods: readonly PodFacts[]
  readonly claims: readonly ClaimFacts[]
  readonly view: BrokerView | undefined
  /** The error from asking a broker, if that is why there is no view. */
  readonly viewError?: string | undefined
  readonly servicesWithoutAddress: readonly string[]
  readonly podsWithOldCertificate: readonly string[]
}

export type Action =
  | { readonly type: 'apply'; readonly manifests: readonly Manifest[]; readonly replicas: number }
  | { readonly type: 'delete'; readonly target: Named }
  | { readonly type: 'scale'; readonly replicas: number }
  | { readonly type: 'setBudget'; readonly maxUnavailable: number }
  | { readonly type: 'evict' | 'deletePod'; readonly pod: PodFacts }
  | { readonly type: 'add' | 'drain' | 'retire' | 'remove' | 'deleteClaim' | 'growClaim'; readonly claim: ClaimFacts }
  | { readonly type: 'markClaims'; readonly claims: readonly ClaimFacts[] }
  | { readonly type: 'configure'; readonly set: Texts; readonly unset: readonly string[] }
  | { readonly type: 'record'; readonly status: ClusterStatus }
  | { readonly type: 'restore' }

/** A step without an action waits. */
export interface Step extends Notice {
  readonly action?: Action
}
