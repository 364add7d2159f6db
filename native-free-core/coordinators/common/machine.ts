/**
 * What the host of a coordinator asks of its state machine, and the machine of its host. Groups are one such machine,
 * and transactions are another.
 * Runs on: shard workers, tests. Touches: types only.
 *
 *   requests -> step -> records -> the partition's log
 *                    -> replies, events: sent once the log is agreed up to those records
 *
 * A machine does no I/O and has no clock. Its log rebuilds it: a machine that applied all records behaves as the one
 * that wrote them. Until its records are agreed it is ahead of its log, and nobody outside may learn what it says.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { Grant } from './grant.js'

export interface MachineRequest {
  /** The host's name for the request; its reply has the same. */
  readonly callId: number
  /** The message's number in the protocol table. */
  readonly api: number
  /** The message's body, encoded as on the wire. Valid during the step only. */
  readonly body: Uint8Array
  readonly principal: string
  /** Of the client, for descriptions. */
  readonly address: string
  /** The front end and connection that get the events of a member. */
  readonly owner: number
  /** The topics that the principal may read. */
  readonly readable: Grant
}

export interface MachineRecord {
  readonly key: Uint8Array
  /** Null deletes the key. */
  readonly value: Uint8Array | null
}

export interface MachineReply {
  readonly callId: number
  /** Of the error table; 0: it worked. */
  readonly code: number
  /** What is wrong; empty if it worked. */
  readonly message: string
  /** The response's body, encoded as on the wire; empty if it failed. */
  readonly body: Uint8Array
}

/** A member's assignment has changed, and its owner should know. Losing one costs time, nothing else. */
export interface MachineEvent {
  readonly owner: number
  readonly group: string
  readonly memberId: string
}

export interface Effects {
  readonly records: readonly MachineRecord[]
  readonly replies: readonly MachineReply[]
  readonly events: readonly MachineEvent[]
  /** Lines for the broker's log, about what `records` store. */
  readonly notes?: readonly string[]
}

/** A slice of a machine's live state, as records that rebuild it. */
export interface WalkedSlice {
  readonly records: readonly MachineRecord[]
  /** Where the next slice begins; undefined: this was the last. */
  readonly cursor: unknown
}

export interface Machine {
  /**
   * `nowMs`: the wall clock, for times that are stored. `steadyMs`: a clock for deadlines that never jumps, and stands
   * still while the shard does. Throws nothing for a bad request: that gets an error as its reply.
   */
  step(request: MachineRequest, nowMs: number, steadyMs: number): void
  /**
   * Called when `nextDeadlineMs` has passed, after the requests that wait. `trustedMs`: the wall clock for what expires
   * by it; minus infinity while it is not to be trusted, because nothing may expire by a clock that was set wrong.
   */
  tick(nowMs: number, steadyMs: number, trustedMs: number): void
  /** By the steady clock; infinity: none. At or before now: there is more to do. */
  readonly nextDeadlineMs: number
  /** While loading: the log's batches in their order. */
  apply(batch: RecordBatchView): void
  /** All is applied: requests come from now on. Every member gets a whole session. */
  finishLoading(nowMs: number, steadyMs: number): void
  /** Topics were created, deleted or changed. */
  topicsChanged(nowMs: number, steadyMs: number): void
  /** What the calls since the last time want. The host asks after each. */
  takeEffects(): Effects
  /** Nobody calls it any more: what it shares with other machines is theirs. */
  close(): void
  /** The live state from `cursor` on, about `budgetBytes` of it; undefined: from the start. */
  walk(cursor: unknown, budgetBytes: number): WalkedSlice
  /** Canonical: two machines with the same state have the same text. */
  dump(): string
}

/** The topics that there are now. */
export interface TopicView {
  readonly topics: readonly TopicImage[]
  topicByName(name: string): TopicImage | undefined
  topicById(topicId: Uuid): TopicImage | undefined
}
