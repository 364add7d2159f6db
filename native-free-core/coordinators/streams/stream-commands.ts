/**
 * The commands for a stream, and their outcomes. Refusals that the protocol defines are outcomes, not errors.
 * Runs on: every thread. Touches: types only.
 */
import type { CountedFork, ForkOrigin, ForkSource, Lifetime, ProducerClaim, StreamState } from './stream-state.js'
import type { TraceHeader } from '#core/storage/log/traced-batch.js'

export interface Content {
  /** One for each JSON message, otherwise one for the whole body. None may be empty. */
  readonly messages: readonly Uint8Array[]
  /** Closes the stream in the same step. */
  readonly closes: boolean
  /** Added to the last record, which is the only one that may have headers. */
  readonly traceHeaders?: readonly TraceHeader[] | undefined
}

/** Outcomes: created, found, conflict; for a fork also sourceMissing and sourceDeleted. */
export interface CreateStream extends Content, Lifetime {
  readonly kind: 'create'
  readonly contentType: string
  /** A fork inherits no setting by itself: pass the source's content type and lifetime. */
  readonly fork?: ForkOrigin | undefined
}

/**
 * Outcomes: appended, repeated, closed, wrongType, staleSeq, staleEpoch, epochNotAtZero, gap, reused, deleted,
 * missing.
 */
export interface AppendToStream extends Content {
  readonly kind: 'append'
  /** Required with messages. */
  readonly contentType?: string | undefined
  readonly seq?: string | undefined
  readonly producer?: ProducerClaim | undefined
  /** The stream counts as missing unless it has this `firstOffset`: for the later chunks of one body. */
  readonly firstOffset?: number | undefined
  /** Of the request, and above 0. It is set with a producer, from feature level 10 on, and needs `traceHeaders`. */
  readonly checksum?: number | undefined
}

/** Outcomes: found, deleted, missing. */
export interface HeadStream {
  readonly kind: 'head'
  /** Renews the TTL. */
  readonly touches: boolean
  /** Asks for `seek`. */
  readonly position?: number | undefined
}

/** Outcomes: done, deleted, missing. */
export interface DeleteStream {
  readonly kind: 'delete'
}

export type StreamCommand = CreateStream | AppendToStream | HeadStream | DeleteStream

/** The stream's own data from `position` on is at or after the log offset `offset`. All earlier data is below it. */
export interface Seek {
  readonly position: number
  readonly offset: number
}

export type Verdict =
  | 'created'
  /** For create: it exists with the same configuration. */
  | 'found'
  | 'appended'
  /** Nothing was written: the producer has sent this before, or a closed stream was closed again. */
  | 'repeated'
  | 'done'
  /** It was deleted or has expired, and is kept for its forks, which may still read it. */
  | 'deleted'
  /** It exists with another configuration, or is kept for its forks. */
  | 'conflict'
  | 'closed'
  | 'wrongType'
  | 'staleSeq'
  | 'staleEpoch'
  | 'epochNotAtZero'
  | 'gap'
  /** The producer has used the sequence for other data. */
  | 'reused'

export interface StreamVerdict {
  readonly kind: Verdict
  /** The state after the command. All of it is agreed. */
  readonly state: StreamState
  /** An agreed end of the partition: every later change to the stream is at or after this offset. */
  readonly endOffset: number
  /** The producer's current epoch and last sequence. For `gap`, `seq` is the sequence that was expected. */
  readonly producer?: Omit<ProducerClaim, 'id'> | undefined
  /** The nearest known start of an append at or before the position. At worst, the start of the stream's own data. */
  readonly seek?: Seek | undefined
}

export type StreamOutcome = StreamVerdict | { readonly kind: 'missing' | 'sourceMissing' | 'sourceDeleted' }

// ---- between the proxy and the machine

/** Lets a fork be created: its id is reserved at the target and counted at the source. */
export interface ForkGrant {
  readonly forkId: number
  readonly generation: number
  readonly depth: number
}

export interface OwnedCreate extends CreateStream {
  readonly owner: number
  readonly grant?: ForkGrant | undefined
}

export type KeyCommand =
  | OwnedCreate
  | AppendToStream
  | HeadStream
  | DeleteStream
  | { readonly kind: 'countFork'; readonly fork: CountedFork; readonly firstOffset: number; readonly position: number }
  | { readonly kind: 'uncountFork'; readonly forkId: number }
  | { readonly kind: 'oldestFork' }
  /** Asks the target whether it is this fork. After the outcome `missing`, it can never become that fork. */
  | { readonly kind: 'fenceFork'; readonly forkId: number }

export interface OwnerCount {
  readonly owner: number
  readonly streams: number
}

export interface LoadStream {
  readonly kind: 'load'
  /** The look-up accounts for every record below this offset. */
  readonly endOffset: number
  /** The headers of the key's batches, from the last one with complete lists on. Empty if the key has no records. */
  readonly headers: readonly Uint8Array[]
}

export interface EndSweep {
  readonly kind: 'endSweep'
  readonly ticket: number
  /** The streams that were created before the sweep began. */
  readonly counts: readonly OwnerCount[]
  /** When one of the streams needs the next sweep. */
  readonly dueMs: number | undefined
  /** No record below this offset belongs to a stream that exists. */
  readonly deadBelow: number
}

export type MachineCommand = KeyCommand | LoadStream | { readonly kind: 'beginSweep' } | EndSweep

export interface SweepOrder {
  readonly kind: 'sweep'
  readonly ticket: number
  readonly endOffset: number
  readonly deadBelow: number
}

export type MachineOutcome =
  | StreamOutcome
  | SweepOrder
  | { readonly kind: 'ok' }
  | { readonly kind: 'reserved'; readonly forkId: number }
  | { readonly kind: 'fork'; readonly fork: CountedFork }
  /** Nothing was done. Look the key up once the index has read to `endOffset`, send `load`, and ask again. */
  | { readonly kind: 'cold'; readonly endOffset: number }

export interface StreamRequest {
  readonly key: string
  readonly command: MachineCommand
}

export interface StreamReply {
  readonly outcome: MachineOutcome
  /** The step removed a fork, so its source should stop counting it. */
  readonly released?: ForkSource | undefined
}
