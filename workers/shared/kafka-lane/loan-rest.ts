/**
 * What a shard returns with a socket, so that the Kafka worker continues exactly where it stopped.
 * Runs on: Kafka worker, shards. Touches: types only.
 */
import type { DraftResponse } from './lane-response.js'
import type { ProducerStart } from './producer-starts.js'

export interface RefusedStart {
  readonly start: ProducerStart
  readonly code: number
}

export interface LoanRest {
  /** The responses from the first one with a refusal on. All earlier ones are sent. */
  readonly unsent: readonly DraftResponse[]
  readonly refusedStarts: readonly RefusedStart[]
  /** The bytes of the requests that haven't started. */
  readonly received: Uint8Array
  /** No request has started for so long that the client may have given up on the next. */
  readonly isOverdue: boolean
}
