/**
 * Runs the machine of one partition of streams, for one leader epoch. Gives it the log, and holds its replies until
 * what they report can't be rolled back.
 * Runs on: shard worker. Touches: its partition, reply ports.
 */
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Completion } from '#core/storage/replica/completions.js'
import { pack } from '#core/coordinators/streams/packing.js'
import type { StreamReply, StreamRequest } from '#core/coordinators/streams/stream-commands.js'
import {
  type MachineContext,
  type StreamLog,
  StreamMachine,
  type WriteCause,
} from '#core/coordinators/streams/stream-machine.js'
import { replyLayout } from '#core/coordinators/streams/stream-messages.js'
import { IncomingBatch } from './incoming-batch.js'
import { noJournalSpace, Origin, type Partition, type PartitionHost } from './partition.js'
import type { ReplyPort } from './reply-port.js'

export interface HostContext extends MachineContext {
  /** The largest batch that a producer could send. The rings to readers are sized for that. */
  readonly largestBatchBytes: number
}

/** Ends a step that has to be repeated in a later turn. */
export const journalIsFull = new Error('the journal has no room')
const incoming = new IncomingBatch()

export class StreamHost implements StreamLog {
  readonly machine: StreamMachine
  readonly partitionId: number
  logEndOffset: number
  private readonly partition: Partition
  private readonly shard: PartitionHost
  private readonly epoch: number
  private readonly largestBatchBytes: number

  constructor(partition: Partition, shard: PartitionHost, context: HostContext) {
    this.largestBatchBytes = context.largestBatchBytes
    this.partition = partition
    this.shard = shard
    this.partitionId = partition.identity.partitionId
    this.epoch = partition.servingEpoch
    this.logEndOffset = partition.logEndOffset
    this.machine = new StreamMachine(this, context)
  }

  /** True if nobody else has written to the partition, and nothing was rolled back. */
  get isCurrent(): boolean {
    return this.partition.servingEpoch === this.epoch && this.partition.logEndOffset === this.logEndOffset
  }

  get logStartOffset(): number {
    return this.partition.logStartOffset
  }

  get highWatermark(): number {
    return this.partition.highWatermark
  }

  get config(): StreamLog['config'] {
    return this.partition.config
  }

  /** Throws `journalIsFull`, or the error with which the request is refused. */
  take(request: StreamRequest, port: ReplyPort, requestId: number): void {
    const reply = this.machine.step(request)
    const held = new HeldReply(port, reply)
    if (this.machine.mustWait(reply)) this.partition.awaitAgreement(held, requestId, this.logEndOffset)
    else held.agreed(requestId)
    if (request.command.kind === 'load') this.shard.metrics.streamLoaded()
    if (reply.outcome.kind === 'repeated') this.shard.metrics.duplicate()
  }

  append(bytes: Uint8Array, cause: WriteCause): void {
    const { partition } = this
    const { gate, metrics } = this.shard
    if (bytes.length > this.largestBatchBytes) {
      const what = `the append takes ${bytes.length} bytes; the broker takes ${this.largestBatchBytes}`
      throw new StreamBusError('MESSAGE_TOO_LARGE', what)
    }
    const batch = incoming.set(bytes, new DataView(bytes.buffer, bytes.byteOffset), 0, bytes.length)
    const refusal = cause === 'data' ? gate.refusalOfEntry(partition, bytes.length) : 0
    const code = partition.closedCode || refusal || partition.append(batch, Origin.coordinator, undefined, 0)
    if (code === noJournalSpace) throw journalIsFull
    if (code !== 0) {
      metrics.produceError()
      throw StreamBusError.fromCode(code, '')
    }
    this.logEndOffset = partition.logEndOffset
    if (cause === 'data') metrics.appended(batch.recordCount, bytes.length)
    if (cause === 'expiry') metrics.streamExpired()
  }

  /** The start of the first segment that may hold a record of a stream that exists. */
  get retentionStart(): number {
    const { log } = this.partition
    return log.segmentFor(Math.min(this.machine.streamCounts.deadBelow, log.endOffset - 1))?.baseOffset ?? 0
  }
}

class HeldReply implements Completion {
  private readonly port: ReplyPort
  private readonly reply: StreamReply

  constructor(port: ReplyPort, reply: StreamReply) {
    this.port = port
    this.reply = reply
  }

  agreed(requestId: number): void {
    this.port.coordinated(requestId, 0, pack(replyLayout, this.reply))
  }

  takenBack(requestId: number, _replica: unknown, code: number): void {
    this.port.coordinated(requestId, code, new Uint8Array(0))
  }
}
