/**
 * The lane: reads a usual Produce in place, and sends its batches without a promise or an object for the request.
 * Runs on: Kafka worker, shards; one for each thread. Touches: the bytes that it is given.
 *
 * Invariant: `scan` has no effect and refuses nothing. Whatever it doesn't take, valid or not, goes to the handler in
 * workers/kafka/apis/produce.ts. Both ways must give the same response and store the same bytes.
 */
import { type ProducedBatch, recordsIn } from '#core/frontend/shards/produce-target.js'
import { copyMark } from '#core/storage/log/copied-batch.js'
import { BatchAttribute, batchHeaderBytes, BatchLayout } from '#core/storage/log/record-batch.js'
import { maxLaneRequestBytes } from '#core/threads/mailbox/socket-loans.js'
import type { LaneExit } from './kafka-metrics.js'
import { LaneResponse, type ResponseListener, Since } from './lane-response.js'
import { clearUnusedSequence } from './plain-producer.js'
import type { SentBatches } from './sent-batches.js'
import type { Verdicts } from './verdicts.js'

export const produceKey = 0
/** A later version may have other fields. */
const lastVersion = 13
export const maxLaneBatches = 1024
const maxNameBytes = 249
const idBytes = 16
/** Of a transactional id. */
const maxIdBytes = 1024
/** The size of a varint that can hold every length on the lane. */
const maxLengthBits = 21
const badLength = -2
const nothing = new Uint8Array(0)

export class ProduceLane {
  /** These describe the request that `scan` took last. */
  topicCount = 0
  batchCount = 0
  /** A shard neither unpacks batches nor asks a transaction's coordinator. */
  needsListener = false
  readonly partitionIds = new Uint32Array(maxLaneBatches)
  /** Set by `send`. */
  readonly recordCounts = new Uint32Array(maxLaneBatches)
  response = LaneResponse.take()
  private readonly starts = new Int32Array(maxLaneBatches)
  private readonly lengths = new Int32Array(maxLaneBatches)
  private readonly batch: ProducedBatch = {
    token: 0,
    partitionId: 0,
    acks: -1,
    bytes: nothing,
    start: 0,
    length: 0,
    startedMs: 0,
  }
  private bytes: Uint8Array = nothing
  /** It passes `end` if the request is cut off. Reads then return zeros. */
  private at = 0
  private end = 0
  private isFlexible = false
  private hasTransactionalId = false

  /** Reads the frame in bytes[start, end), which lacks its length. Returns why the lane can't take it, or undefined. */
  scan(bytes: Uint8Array, start: number, end: number, verdicts: Verdicts): LaneExit | undefined {
    if (end - start > maxLaneRequestBytes) return 'size'
    this.bytes = bytes
    this.at = start
    this.end = end
    const exit = this.scanRequest(verdicts)
    this.bytes = nothing
    return exit
  }

  /** Call it right after `scan` has taken a request, with the same bytes. Returns the number of records. */
  send(bytes: Uint8Array, batches: SentBatches, listener: ResponseListener, nowMs: number): number {
    const { batch, response } = this
    this.response = LaneResponse.take()
    response.end(listener, nowMs)
    batch.bytes = bytes
    let recordCount = 0
    for (let index = 0; index < this.batchCount; index++) {
      batch.partitionId = this.partitionIds[index]!
      batch.start = this.starts[index]!
      batch.length = this.lengths[index]!
      clearUnusedSequence(bytes, batch.start, batch.length)
      recordCount += this.recordCounts[index] = recordsIn(batch)
      batches.send(batch, response, index)
    }
    batch.bytes = nothing
    return recordCount
  }

  private scanRequest(verdicts: Verdicts): LaneExit | undefined {
    if (this.int16() !== produceKey) return 'format'
    const version = this.int16()
    if (version < Since.batches || version > lastVersion) return 'format'
    this.isFlexible = version >= Since.flexible
    const correlationId = this.int32()
    const clientIdAt = this.skip(Math.max(0, this.int16()))
    if (this.at > this.end) return 'format'
    if (!verdicts.hasClientId(this.bytes, clientIdAt, this.at)) return 'clientId'
    if (this.hasTags()) return 'format'
    // Some clients send an empty transactional id in place of null.
    const transactionalIdBytes = this.isFlexible ? this.compactLength() : this.int16()
    if (transactionalIdBytes < -1 || transactionalIdBytes > Math.min(maxIdBytes, this.end - this.at))
      return 'transaction'
    this.needsListener = this.hasTransactionalId = transactionalIdBytes > 0
    if (this.hasTransactionalId && !verdicts.mayUseId(this.bytes, this.skip(transactionalIdBytes), this.at))
      return 'transaction'
    if (Math.abs(this.int16()) !== 1) return 'acks'
    // The broker ignores the timeout.
    this.skip(4)
    this.topicCount = this.length()
    if (this.topicCount < 1) return 'format'
    if (this.topicCount > maxLaneBatches) return 'size'
    this.batchCount = 0
    this.response.begin(version, correlationId, this.topicCount)
    for (let index = 0; index < this.topicCount; index++) {
      const exit = this.scanTopic(verdicts, version >= Since.topicIds)
      if (exit !== undefined) return exit
    }
    return this.hasTags() || this.at !== this.end ? 'format' : undefined
  }

  private scanTopic(verdicts: Verdicts, isId: boolean): LaneExit | undefined {
    const keyBytes = isId ? idBytes : this.isFlexible ? this.compactLength() : this.int16()
    if (keyBytes < 1 || keyBytes > Math.min(maxNameBytes, this.end - this.at)) return 'format'
    const topic = verdicts.find(this.bytes, this.skip(keyBytes), this.at, isId)
    if (topic === undefined) return 'admission'
    const partitionCount = this.length()
    if (partitionCount < 1) return 'format'
    if (this.batchCount + partitionCount > maxLaneBatches) return 'size'
    this.response.beginTopic(topic, partitionCount)
    for (let index = 0; index < partitionCount; index++) {
      const partition = this.int32()
      if (partition < 0 || partition >= topic.partitions.length) return 'admission'
      const exit = this.scanBatch(topic.partitions[partition]!.partitionId)
      if (exit !== undefined) return exit
      this.response.addPartition(partition)
    }
    this.response.endTopic()
    return this.hasTags() ? 'format' : undefined
  }

  /** The partition checks the batch. This only finds the kinds of write that the verdict doesn't cover. */
  private scanBatch(partitionId: number): LaneExit | undefined {
    const length = this.length()
    const { bytes, at: start } = this
    if (length < batchHeaderBytes || length > this.end - start) return 'format'
    this.at = start + BatchLayout.leaderEpochAt
    if (this.int32() === copyMark || bytes[start + BatchLayout.magicAt] !== 2) return 'format'
    const attributes = bytes[start + BatchLayout.attributesAt + 1]!
    if ((attributes & BatchAttribute.transactional) !== 0 && !this.hasTransactionalId) return 'transaction'
    if ((attributes & BatchAttribute.codecMask) !== 0) this.needsListener = true
    this.partitionIds[this.batchCount] = partitionId
    this.starts[this.batchCount] = start
    this.lengths[this.batchCount++] = length
    this.at = start + length
    return this.hasTags() ? 'format' : undefined
  }

  private skip(lengthBytes: number): number {
    this.at += lengthBytes
    return this.at - lengthBytes
  }

  private byte(): number {
    return this.at++ < this.end ? this.bytes[this.at - 1]! : 0
  }

  private int16(): number {
    return ((this.byte() << 24) >> 16) | this.byte()
  }

  private int32(): number {
    const { bytes } = this
    const at = this.skip(4)
    return this.at > this.end ? 0 : (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!
  }

  private length(): number {
    return this.isFlexible ? this.compactLength() : this.int32()
  }

  private compactLength(): number {
    for (let shift = 0, value = 0; shift < maxLengthBits; shift += 7) {
      const byte = this.byte()
      value |= (byte & 127) << shift
      if (byte < 128) return value - 1
    }
    return badLength
  }

  private hasTags(): boolean {
    return this.isFlexible && this.byte() !== 0
  }
}
