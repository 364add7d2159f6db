/**
 * The contract between a coordinator's host and its state machine. Groups are one such machine, and transactions are
 * another.
 * Runs on: shard workers, tests. Touches: types only.
 *
 *   requests -> step -> records -> the partition's log
 *                    -> replies, events: sent once the log is agreed up to those records
 *
 * A machine does no I/O and has no clock. It is rebuilt from its log: a machine that has applied all records behaves
 * like the one that wrote them. Until its records are agreed it is ahead of its log, and its output must not leave the
 * host.
 */
import type { Uuid } from '#core/base/bytes/uuid.js'
import type { RecordBatchView } from '#core/storage/log/record-batch.js'
import type { ArchiveImage } from '#core/cluster/metadata/archive-image.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { AclView, Grant } from './grant.js'

export interface MachineRequest {
  /** The host's id for the request. The reply carries the same id. */
  readonly callId: number
  /** The message's number in the protocol table. */
  readonly api: number
  /** The message's body, encoded as on the wire. Valid during the step only. */
  readonly body: Uint8Array
  readonly principal: string
  /** The client's address, for descriptions. */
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
  /** A code from the error table, or 0 on success. */
  readonly code: number
  /** The error message. Empty on success. */
  readonly message: string
  /** The response's body, encoded as on the wire; empty if it failed. */
  readonly body: Uint8Array
}

/** Notifies a member's owner that its assignment has changed. Losing an event only costs time. */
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
  /** Where the next slice begins, or undefined if this was the last. */
  readonly cursor: unknown
}

export interface Machine {
  /**
   * `nowMs` is the wall clock, for stored times. `steadyMs` is a clock for deadlines, which never jumps and pauses
   * while the shard does. A bad request gets an error reply and never throws.
   */
  step(request: MachineRequest, nowMs: number, steadyMs: number): void
  /**
   * Called when `nextDeadlineMs` has passed, after the waiting requests. `trustedMs` is the wall clock for expiry. It
   * is minus infinity while the clock can't be trusted, because a wrong clock must not expire anything.
   */
  tick(nowMs: number, steadyMs: number, trustedMs: number): void
  /** By the steady clock. Infinity means no deadline, and a time at or before now means that there is more work. */
  readonly nextDeadlineMs: number
  /** Called while loading, with the log's batches in order. */
  apply(batch: RecordBatchView): void
  /** Called once all batches are applied, before the first request. Every member gets a full session. */
  finishLoading(nowMs: number, steadyMs: number): void
  /** Topics or ACLs were created, deleted or changed. */
  topicsChanged(nowMs: number, steadyMs: number): void
  /** Returns the effects of the calls since the last time. The host calls it after each of them. */
  takeEffects(): Effects
  /** The machine gets no more calls, and releases what it shares with other machines. */
  close(): void
  /** Returns about `budgetBytes` of the live state from `cursor` on. An undefined cursor starts at the beginning. */
  walk(cursor: unknown, budgetBytes: number): WalkedSlice
  /** Canonical: two machines with the same state have the same text. */
  dump(): string
}

/** The topics and ACLs that currently exist. */
export interface TopicView extends AclView {
  readonly topics: readonly TopicImage[]
  readonly archive?: ArchiveImage | undefined
  readonly nextPartitionId?: number
  topicByName(name: string): TopicImage | undefined
  topicById(topicId: Uuid): TopicImage | undefined
}
