/**
 * A profile: the loads to measure a broker with, and the objectives of each.
 * Runs on: main. Touches: nothing.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { LoadOptions } from '../load-options.js'

export interface Profile {
  readonly name: string
  readonly description: string
  /** The file it came from. */
  readonly file: string
  /** The time of the calibration loop on the machine where the bounds were set. */
  readonly calibrationMs?: number
  /** Configuration for the broker that is started for the run. */
  readonly broker: Partial<BrokerConfig>
  readonly loads: readonly ProfileLoad[]
}

export interface ProfileLoad {
  readonly name: string
  /** Without name and seconds. */
  readonly options: LoadOptions
  readonly warmUpSeconds: number
  readonly seconds: number
  readonly repeat: number
  readonly bounds: readonly Bound[]
}

/** One objective as stated in the profile: a figure and its bound. */
export interface Bound {
  /** An id from `figures`. */
  readonly figure: string
  readonly bound: number
}

/** The command line's overrides of a profile. */
export interface ProfileChanges {
  readonly seconds?: number | undefined
  readonly warmUp?: number | undefined
  readonly repeat?: number | undefined
  /** Run only the loads whose name contains this text. */
  readonly only?: string | undefined
  /** Widens every bound by this factor. */
  readonly loosen?: number | undefined
}
