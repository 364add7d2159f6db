/**
 * Finds the messages of streambus.v1 in a produce socket's bytes, without copying their batches.
 * Runs on: shard and network workers. Touches: the chunks that it is given.
 */
import { ReceivedBytes } from '#core/frontend/connections/received-bytes.js'
import type { ProducedBatch } from '#core/frontend/shards/produce-target.js'
import { Api } from '#core/wire/protocol/codecs.generated.js'
import { messageHeaderBytes } from '#core/wire/protocol/frame.js'
import { suitsProduceSocket } from '#core/wire/protocol/produce-socket.js'

/** After the message's length. */
const At = { apiAndFlags: 4, correlationId: 8, partitionId: 12, acks: 16, batchLength: 18, batch: 22 } as const
/** A smaller rest is copied, so that one read can bring many messages. */
const inPlaceFromBytes = 32 * 1024
/** The largest message other than Produce. */
const maxRequestBytes = 64

export class ProduceReader extends ReceivedBytes {
  private readonly partitionIds: ReadonlySet<number>
  private readonly maxBatchBytes: number
  private readonly suits: typeof suitsProduceSocket
  private readonly batch: ProducedBatch
  /** The size of the message that has begun to arrive, or 0. */
  private messageBytes = 0

  constructor(partitionIds: ReadonlySet<number>, maxBatchBytes: number, suits = suitsProduceSocket) {
    super()
    this.suits = suits
    this.partitionIds = partitionIds
    this.maxBatchBytes = maxBatchBytes
    this.batch = { token: 0, partitionId: 0, acks: 0, bytes: this.bytes, start: 0, length: 0, startedMs: 0 }
  }

  /** The batch is valid until the next call of any method. */
  peek(): ProducedBatch | 'request' | 'incomplete' | 'unsuited' {
    if (this.sizeBytes < messageHeaderBytes) return 'incomplete'
    if (this.uint32(At.apiAndFlags) !== Api.Produce << 16) return this.peekRequest()
    if (this.sizeBytes < At.batch) return 'incomplete'
    const { batch, bytes } = this
    const length = this.uint32(At.batchLength)
    const partitionId = this.uint32(At.partitionId)
    const isProduce = this.uint32(0) + 4 === At.batch + length
    if (!isProduce || length > this.maxBatchBytes || !this.partitionIds.has(partitionId)) return 'unsuited'
    this.messageBytes = At.batch + length
    if (this.sizeBytes < this.messageBytes) return 'incomplete'
    batch.token = this.uint32(At.correlationId)
    batch.partitionId = partitionId
    batch.acks = this.uint32(At.acks) >> 16
    batch.bytes = bytes
    batch.start = this.start + At.batch
    batch.length = length
    return this.suits(bytes, batch.start, length, batch.acks) ? batch : 'unsuited'
  }

  private peekRequest(): 'request' | 'incomplete' | 'unsuited' {
    const sizeBytes = this.uint32(0) + 4
    if (sizeBytes < messageHeaderBytes || sizeBytes > maxRequestBytes) return 'unsuited'
    this.messageBytes = sizeBytes
    return this.sizeBytes < sizeBytes ? 'incomplete' : 'request'
  }

  /** The whole message, after `peek` has returned 'request'. */
  get request(): Uint8Array {
    return this.bytes.subarray(this.start, this.start + this.messageBytes)
  }

  /** Uses up the message that `peek` has returned, and returns its size. */
  skip(): number {
    const { messageBytes } = this
    this.start += messageBytes
    this.messageBytes = 0
    return messageBytes
  }

  /** Call it before the last chunk is overwritten. */
  keepRest(): void {
    this.keep(this.messageBytes + At.batch)
  }

  /**
   * Returns the place for the rest of a large message and the next one's head. Call it after `keepRest`. The place
   * stays valid until the next `push`, since nothing can be skipped before that.
   */
  room(): Uint8Array | undefined {
    if (this.messageBytes - this.sizeBytes < inPlaceFromBytes) return undefined
    return this.bytes.subarray(this.end, this.start + this.messageBytes + At.batch)
  }

  override push(chunk: Uint8Array): void {
    if (chunk.buffer === this.bytes.buffer) this.end += chunk.length
    else super.push(chunk)
  }

  private uint32(offset: number): number {
    const { bytes } = this
    const at = this.start + offset
    return ((bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!) >>> 0
  }
}
