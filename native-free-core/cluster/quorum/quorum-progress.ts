/**
 * The progress of each broker's copy of the metadata log, as the metadata leader sees it.
 * Runs on: the metadata worker, main. Touches: nothing.
 */
import { isCount, isFlag, isNumber, listOf, objectOf } from '#core/base/text/json-shape.js'

/** A field is -1 if the event hasn't happened since this leader was elected. */
export interface Contact {
  readonly heardAgoMs: number
  readonly caughtUpAgoMs: number
}

export interface MemberOfQuorum extends Contact {
  readonly brokerId: number
  readonly isVoter: boolean
  /** The last entry that the member is known to have, or 0 if unknown. */
  readonly lastIndex: number
}

export interface QuorumProgress {
  readonly leader: number
  readonly term: number
  readonly commitIndex: number
  /** Empty if the broker that was asked isn't the leader. */
  readonly members: readonly MemberOfQuorum[]
}

export const isQuorumProgress = objectOf({
  leader: isCount,
  term: isCount,
  commitIndex: isCount,
  members: listOf(
    objectOf({ brokerId: isCount, isVoter: isFlag, lastIndex: isCount, heardAgoMs: isNumber, caughtUpAgoMs: isNumber }),
  ),
}) as (value: unknown) => value is QuorumProgress
