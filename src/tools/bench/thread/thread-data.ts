/**
 * A load thread's start-up data, and the messages that it receives and sends.
 * Runs on: main and load threads. Touches: nothing.
 */
import type { ErrorName } from '#core/base/errors/error-table.js'
import type { ConnectOptions } from '#src/client/index.js'
import type { LoadPlan } from '../load-options.js'

/** The connect options that can be passed to another thread, which excludes functions. */
export type ThreadTarget = Pick<ConnectOptions, 'server' | 'servers' | 'tls' | 'discover'> & {
  readonly token?: string | undefined
}

/** A partition of one of the topics. Every thread has the same list of places. */
export interface Place {
  readonly topic: string
  readonly partition: number
  readonly partitionCount: number
  readonly partitionId: number
  /** The end of the partition before the run. */
  readonly startOffset: number
}

export interface LoadThreadData {
  readonly role: 'load'
  readonly index: number
  readonly target: ThreadTarget
  readonly plan: LoadPlan
  readonly places: readonly Place[]
  /** The tag in connection 0's values. The other connections' tags follow consecutively. */
  readonly firstTag: number
  /** See ThreadMemory. */
  readonly memory: SharedArrayBuffer
  /** For `fanout`: how many subscribers each record has reached, indexed by record number. */
  readonly reached: SharedArrayBuffer | undefined
}

export interface PacerData {
  readonly role: 'pacer'
  /** The load threads' memory, which contains their alarms. */
  readonly memories: readonly SharedArrayBuffer[]
  /** One i32. Setting it to 1 stops the pacer. */
  readonly control: SharedArrayBuffer
  readonly startMs: number
  readonly intervalMs: number
}

export type ThreadData = LoadThreadData | PacerData

/** Times are on the shared clock. */
export interface Phase {
  readonly startMs: number
  readonly seconds: number
}

export type ThreadRequest = { readonly type: 'run'; readonly phase: Phase } | { readonly type: 'stop' | 'finish' }

/** The records acknowledged to one producing connection over all phases. The read-back must find them all. */
export interface Sent {
  readonly tag: number
  /** All record numbers below this were written. */
  readonly count: number
  /** By place, see OffsetRanges. */
  readonly ranges: readonly (readonly number[])[]
}

/** A driver's final results. */
export interface Finished {
  readonly sent: readonly Sent[]
  /** For `fanout`: as counted by the subscribers. */
  readonly duplicated: number
  readonly outOfOrder: number
}

/** An error as it crosses threads. */
export interface ThreadError {
  readonly name: ErrorName
  readonly message: string
  readonly remedy: string
}

export type ThreadAnswer =
  | { readonly type: 'ready'; readonly threadId: number | undefined }
  | { readonly type: 'done'; readonly firstError: string | undefined }
  | { readonly type: 'finished'; readonly finished: Finished }
  | { readonly type: 'error'; readonly error: ThreadError }
