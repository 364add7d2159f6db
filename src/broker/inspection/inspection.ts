/**
 * The document that InspectBroker returns for its part `facts`.
 * Runs on: main, the command line. Touches: types only.
 */
import type { ArchiveStatus } from '#core/archive/archive-api.js'
import type { ClusterDocument, ClusterProblem } from '#core/cluster/status/cluster-document.js'
import type { BrokerConfigEntry } from '#core/wire/protocol/codecs.generated.js'

export interface Inspection {
  /** The document of ClusterStatus, which has more fields than these. */
  readonly status: {
    readonly version: string
    readonly timeMs: number
    readonly uptimeMs: number
    readonly commitLatencyMs: number
    readonly diskFreeBytes: number
    readonly diskReserveBytes: number
    readonly damagedSegments: number
    readonly tlsExpiresAtMs?: number
    readonly problem: { readonly message: string; readonly remedy: string } | null
    readonly downIssuers?: readonly string[]
    readonly clockProblems: readonly ClusterProblem[]
    readonly cluster?: ClusterDocument
    readonly archive?: ArchiveStatus
  }
  readonly settings: readonly BrokerConfigEntry[]
  readonly machine: MachineFacts
  /** Topics with a partition that has fewer than three copies. */
  readonly withFewCopies: SomeTopics
  /** Absent if nobody has read /metrics since the start. */
  readonly scrapedAgoMs?: number | undefined
}

export interface SomeTopics {
  readonly count: number
  readonly firstNames: readonly string[]
}

export interface MachineFacts {
  readonly hostName: string
  readonly platform: string
  readonly kernel: string
  readonly cores: number
  readonly memoryBytes: number
  /** False means unknown: only systemd-timesyncd leaves a mark. */
  readonly hasTimeServer: boolean
  /** Absent if the data folder's disk doesn't answer. */
  readonly volume?: VolumeFacts | undefined
  /** Why the data folder or the archive's folder could not be examined. */
  readonly folderError?: string
}

export interface VolumeFacts {
  /** The magic number of statfs(2). */
  readonly type: number
  readonly freeRatio: number
  /** False means unknown: encryption by a cloud or a drive is invisible. */
  readonly isOnDmCrypt: boolean
  readonly holdsArchive: boolean
}
