/**
 * How far each broker's copy of the metadata log is, as the leader of the metadata sees it.
 * Runs on: the metadata worker, main. Touches: nothing.
 */
import { isCount, isFlag, isNumber, listOf, objectOf } from '#core/base/text/json-shape.js'

/** -1: not since this leader was elected. */
export interface Contact {
  readonly heardAgoMs: number
  readonly caughtUpAgoMs: number
}

export interface MemberOfQuorum extends Contact {
  readonly brokerId: number
  readonly isVoter: boolean
  /** The last entry that it is known to have; 0: unknown. */
  readonly lastIndex: number
}

export interface QuorumProgress {
  readonly leader: number
  readonly term: number
  readonly commitIndex: number
  /** Empty: the broker that was asked doesn't lead. */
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
