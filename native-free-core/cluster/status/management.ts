/**
 * The documents in ManageCluster responses, and the interface that serves that request.
 * Runs on: main, the command line. Touches: types only.
 */
import type { ManageClusterRequest } from '#core/wire/protocol/codecs.generated.js'
import type { LoadPreview } from '../planner/plan-load.js'

export interface ClusterManagement {
  /** Rejects with StreamBusError. */
  run(request: ManageClusterRequest): Promise<object>
}

/** The answer to `preview-balance`, with the settings of the metadata's leader. */
export interface BalancePreview extends LoadPreview {
  readonly isOn: boolean
  readonly intervalMs: number
}

/** The answer to `preview-recover`. */
export interface RecoveryList {
  readonly recoveries: readonly RecoveryRisk[]
}

export interface RecoveryRisk {
  /** Send it in `names` to confirm this recovery. */
  readonly key: string
  /** Null if the recovery is for single-copy partitions. */
  readonly setId: number | null
  /** The broker whose copy is kept, or -1 if none is. */
  readonly survivor: number
  /** Records from `atRiskFrom` on may be lost. It is null if the survivor didn't report it. */
  readonly partitions: readonly {
    readonly topic: string
    readonly partition: number
    readonly atRiskFrom: number | null
  }[]
}
