/**
 * One partition of a hosted member, and the metadata that is committed for it. HeldPartitions writes all fields.
 * Runs on: main. Touches: nothing.
 */
import type { GroupPartition } from '#core/wire/protocol/codecs.generated.js'
import { metadataOf } from '#src/client/processing/offset-metadata.js'
import { type AttemptNotes, maxNotedReasonLength, type Suspects, withNotes } from './attempt-notes.js'
import type { Failure, Lease } from './member-host.js'

export interface HeldPartition extends GroupPartition {
  /** The member's epoch when this call got the partition. A transaction that commits with it fails after any gap. */
  readonly sinceEpoch: number
  state: 'waiting' | 'busy' | 'leased' | 'pausing' | 'stopped' | 'releasing' | 'released'
  /** When the wait ends. While a suspect runs alone: when the other partitions stop waiting for its delivery. */
  dueMs: number
  leaseId: number
  /** Everything below it is finished. -1 until the start is known. */
  position: number
  /** The offset after what the lease has delivered. */
  deliveredUntil: number
  suspects?: Suspects | undefined
  ahead: Lease['ahead']
  stopReason?: string
  stored: { readonly offset: number; readonly metadata: string }
  failure?: Failure & { readonly isFinal: boolean }
  isRevoked: boolean
  /** The member's epoch when the client was asked to release it. */
  askedEpoch: number
}

export const isStored = (held: HeldPartition): boolean =>
  held.position === held.stored.offset && textOf(held) === held.stored.metadata

const suspectsOf = ({ suspects, position }: Noted): Suspects | undefined =>
  suspects !== undefined && position < suspects.until ? suspects : undefined
export const singlyUntilOf = (held: HeldPartition): number =>
  (held.suspects?.crashes ?? 0) >= 2 ? held.suspects!.until : 0
export const hasOneSuspect = (held: HeldPartition): boolean =>
  held.position >= 0 && singlyUntilOf(held) === held.position + 1
export const hasLease = ({ state }: HeldPartition): boolean =>
  state === 'leased' || state === 'pausing' || state === 'releasing'

type Noted = Pick<HeldPartition, 'position' | 'ahead' | 'stopReason' | 'failure' | 'suspects'>

export function textOf(held: Noted, broken?: AttemptNotes['broken']): string {
  const { position, ahead, stopReason } = held
  const stillAhead = ahead.size === 0 ? ahead : new Set([...ahead].filter((offset) => offset > position))
  // A partition that has stopped gets all its attempts again from the next call.
  const failure = held.failure?.offset === position && stopReason === undefined ? held.failure : undefined
  const reason = failure?.isFinal ? failure.reason.slice(0, maxNotedReasonLength) : undefined
  const notes = { attempts: failure?.attempts, reason, suspects: suspectsOf(held), broken }
  return withNotes(metadataOf(position, stillAhead, stopReason), notes)
}
