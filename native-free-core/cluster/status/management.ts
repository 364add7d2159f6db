/**
 * The documents in the answers to ManageCluster, and what serves that message.
 * Runs on: main, the command line. Touches: types only.
 */
import type { ManageClusterRequest } from '#core/wire/protocol/codecs.generated.js'

export interface ClusterManagement {
  /** Rejects with StreamBusError. */
  run(request: ManageClusterRequest): Promise<object>
}

/** The answer to `preview-recover`. */
export interface RecoveryList {
  readonly recoveries: readonly RecoveryRisk[]
}

export interface RecoveryRisk {
  /** Send it in `names` to confirm this recovery. */
  readonly key: string
  /** Null: partitions with one copy. */
  readonly setId: number | null
  /** The broker whose copy is kept; -1: none. */
  readonly survivor: number
  /** Records from `atRiskFrom` on may be lost. Null: the survivor didn't say. */
  readonly partitions: readonly {
    readonly topic: string
    readonly partition: number
    readonly atRiskFrom: number | null
  }[]
}
