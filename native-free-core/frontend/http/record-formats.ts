/**
 * Records as JSON, in both directions. The front end provides this, because it needs the runtime's codecs.
 * Runs on: front-end threads. Touches: types only.
 */
import type { OpenBatch } from '../queues/open-batch.js'
import type { Caller } from '../requests/caller.js'
import type { Call } from './call.js'
import type { ReadEncoding } from '../requests/json-rules.js'
import type { Sliced } from '#core/base/queues/sliced.js'
import type { HeaderBytes } from '#core/storage/log/record-batch-builder.js'

export interface NewRecord {
  readonly key: Uint8Array | null
  readonly value: Uint8Array | null
  readonly timestampMs: number
  readonly headers: readonly HeaderBytes[]
}

/** `delay` and `at` are as the JSON has them. */
export interface NewJob extends NewRecord {
  readonly delay?: unknown
  readonly at?: unknown
}

export interface RecordText {
  readonly partition: number
  readonly offset: number
  readonly nextOffset: number
  readonly timestampMs: number
  /** A JSON object on one line. For records that can't be read, it holds the error. */
  readonly text: string
  /** The length of the text. With `isBare` the text is empty, and this is an estimate. */
  readonly sizeBytes: number
}

export interface RecordTexts {
  /** The offset after everything that was returned or skipped. */
  readonly nextOffset: number
  /** Returns at most `limit` records and about 256 KiB, or none at the end. */
  next(limit: number): Promise<RecordText[]>
  /** Call it before waiting for the client. */
  rest(): void
  /** Call it at the end. */
  release(): void
}

/** The uncompressed batches whose checksums match, by position. Large ones have their records located. */
export type SoundBatches = Map<number, OpenBatch | undefined>

export interface TextOptions {
  /** Lends the batches, which then stay unchanged until `release`. All of their readers share it, and add to it. */
  readonly soundBatches?: SoundBatches
  /** Only finds the records' offsets and times, which is far cheaper than making their texts. */
  readonly isBare?: boolean | undefined
  /** The default is the topic of the call's path. */
  readonly topic?: string
  readonly partition: number
  /** Records before it are left out. */
  readonly offset: number
  readonly encoding: ReadEncoding
}

export interface RecordFormats {
  /** Copies the batches, unless they are lent. */
  read(call: Call, batches: Uint8Array, options: TextOptions): RecordTexts
  /** Parses one record or an array of them into `records`, which may be views on `json`. Throws INVALID_REQUEST. */
  parse(json: Uint8Array, nowMs: number, records: NewRecord[]): Sliced<void>
  /** Like `parse`. A job has `delay` and `at` instead of `timestamp`. */
  parseJobs(json: Uint8Array, nowMs: number, jobs: NewJob[]): Sliced<void>
  /** Await it before long work, so that others can go first. `sizeBytes` is the size of that work's input. */
  turn(caller: Caller, sizeBytes?: number): Promise<void> | undefined
}
