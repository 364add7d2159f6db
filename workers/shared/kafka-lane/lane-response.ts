/**
 * The response to a Produce on the lane. It is written while the request is read, and gets its offsets later.
 * Runs on: Kafka worker, shards. Touches: a pool of its thread.
 */
import { writeInt64 } from '#core/base/bytes/int64.js'
import type { ProduceOutcome } from '#core/frontend/shards/produce-target.js'
import type { AdmittedTopic } from '#core/threads/mailbox/socket-loans.js'
import type { OutcomeReceiver } from './sent-batches.js'

/** The versions of Produce from which a field or an encoding applies. */
export const Since = { batches: 3, logStart: 5, errorDetails: 8, flexible: 9, topicIds: 13 } as const

export interface RefusedBatch {
  /** Counts the batches of the request. */
  readonly index: number
  readonly outcome: ProduceOutcome
}

/** With `refused`, the frame reports success for batches that failed. Only the Kafka worker can correct it. */
export interface DraftResponse {
  readonly version: number
  readonly frame: Uint8Array
  readonly refused: readonly RefusedBatch[] | undefined
}

export interface ResponseListener {
  /** Called once every batch has its outcome, perhaps before the request's start has returned. */
  completed(response: LaneResponse): void
}

const maxPooled = 256
const maxPooledBytes = 8192
const maxPartitionBytes = 36
/** Covers a topic's counts and tags, and the end of the frame. */
const framingBytes = 16
const pool: LaneResponse[] = []

export class LaneResponse implements OutcomeReceiver, DraftResponse {
  version = 0
  sizeBytes = 0
  startedMs = 0
  refused: RefusedBatch[] | undefined
  private bytes = new Uint8Array(128)
  private view = new DataView(this.bytes.buffer)
  /** Where each batch's base offset goes. */
  private readonly positions: number[] = []
  private openCount = 0
  private listener: ResponseListener | undefined

  static take(): LaneResponse {
    return pool.pop() ?? new LaneResponse()
  }

  /** Call it only when the response is complete. */
  release(): void {
    this.listener = this.refused = undefined
    if (pool.length < maxPooled && this.bytes.length <= maxPooledBytes) pool.push(this)
  }

  get isComplete(): boolean {
    return this.openCount === 0
  }

  /** A copy. */
  get frame(): Uint8Array {
    return this.bytes.slice(0, this.sizeBytes)
  }

  copyTo(into: Uint8Array, at: number): void {
    const { bytes, sizeBytes } = this
    for (let index = 0; index < sizeBytes; index++) into[at + index] = bytes[index]!
  }

  begin(version: number, correlationId: number, topicCount: number): void {
    this.version = version
    this.openCount = 0
    this.view.setInt32(4, correlationId)
    this.sizeBytes = 8
    this.putNoTags()
    this.putLength(topicCount, 4)
  }

  beginTopic({ key, isId }: AdmittedTopic, partitionCount: number): void {
    this.reserve(key.length + partitionCount * maxPartitionBytes + framingBytes)
    if (!isId) this.putLength(key.length, 2)
    for (let index = 0; index < key.length; index++) this.bytes[this.sizeBytes++] = key[index]!
    this.putLength(partitionCount, 4)
  }

  addPartition(partition: number): void {
    const { view, version, sizeBytes: at } = this
    view.setInt32(at, partition)
    view.setInt16(at + 4, 0)
    this.positions[this.openCount++] = at + 6
    this.sizeBytes = at + (version >= Since.logStart ? 30 : 22)
    if (version < Since.errorDetails) return
    // The list of bad records is empty, and the message is null.
    this.putLength(0, 4)
    this.putLength(-1, 2)
    this.putNoTags()
  }

  endTopic(): void {
    this.putNoTags()
  }

  end(listener: ResponseListener, startedMs: number): void {
    this.listener = listener
    this.startedMs = startedMs
    this.sizeBytes += 4
    this.putNoTags()
    this.setThrottleTime(0)
    this.view.setInt32(0, this.sizeBytes - 4)
  }

  setThrottleTime(throttleTimeMs: number): void {
    this.view.setInt32(this.sizeBytes - (this.version >= Since.flexible ? 5 : 4), throttleTimeMs)
  }

  receive(index: number, outcome: ProduceOutcome): void {
    const { view } = this
    const at = this.positions[index]!
    writeInt64(view, at, outcome.code === 0 ? outcome.baseOffset : -1)
    writeInt64(view, at + 8, outcome.appendMs ?? -1)
    if (this.version >= Since.logStart) writeInt64(view, at + 16, outcome.logStartOffset)
    if (outcome.code !== 0) (this.refused ??= []).push({ index, outcome: { ...outcome } })
    if (--this.openCount === 0) this.listener!.completed(this)
  }

  /** No length on the lane needs more than two bytes as a varint. */
  private putLength(length: number, fixedBytes: 2 | 4): void {
    if (this.version >= Since.flexible) {
      const value = length + 1
      if (value > 127) this.bytes[this.sizeBytes++] = value | 128
      this.bytes[this.sizeBytes++] = value > 127 ? value >> 7 : value
      return
    }
    if (fixedBytes === 2) this.view.setInt16(this.sizeBytes, length)
    else this.view.setInt32(this.sizeBytes, length)
    this.sizeBytes += fixedBytes
  }

  private putNoTags(): void {
    if (this.version >= Since.flexible) this.bytes[this.sizeBytes++] = 0
  }

  private reserve(moreBytes: number): void {
    if (this.sizeBytes + moreBytes <= this.bytes.length) return
    const bytes = new Uint8Array(2 * this.sizeBytes + moreBytes)
    bytes.set(this.bytes)
    this.bytes = bytes
    this.view = new DataView(bytes.buffer)
  }
}

/** Returns the frames as one buffer, releases the responses, and empties the list. */
export function joinResponses(responses: LaneResponse[]): Uint8Array {
  let end = 0
  for (const response of responses) end += response.sizeBytes
  const joined = Buffer.allocUnsafe(end)
  for (let response = responses.pop(); response !== undefined; response = responses.pop()) {
    end -= response.sizeBytes
    response.copyTo(joined, end)
    response.release()
  }
  return joined
}
