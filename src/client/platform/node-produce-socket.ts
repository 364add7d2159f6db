/**
 * A socket that carries record batches straight to one of the broker's shards. Only stored batches are answered.
 * Runs on: main thread of clients. Touches: its socket.
 */
import type { Socket } from 'node:net'
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { ProduceBatch } from '#core/client/produce-batch.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api, readProduceResponse, writeProduceRequest } from '#core/wire/protocol/codecs.generated.js'
import { type FrameWriter, MessageFlag, type MessageHeader, readFrame } from '#core/wire/protocol/frame.js'
import { RequestsByNumber } from '#core/wire/protocol/requests-by-number.js'
import { SocketWriter } from '#core/wire/protocol/socket-writer.js'
import type { BatchSender, Slot } from '../batch-sender.js'
import { MessageJoiner } from './node-message-joiner.js'
import type { BatchSocket } from './platform.js'

interface SentBatch {
  readonly sender: BatchSender
  readonly slot: Slot
  readonly batch: ProduceBatch
  readonly attempt: number
  readonly sizeBytes: number
  readonly sentAtMs: number
}

export interface Limits {
  readonly maxBatchBytes: number
  readonly maxInFlightBytes: number
}

export class ProduceSocket implements BatchSocket {
  readonly limits: Limits
  protected readonly out: SocketWriter
  private readonly socket: Socket
  private readonly joiner = new MessageJoiner()
  private readonly unanswered = new RequestsByNumber<SentBatch>()
  private readonly heldUp = new Map<Slot, BatchSender>()
  private onEnd: (() => void) | undefined
  private inFlightBytes = 0
  private lastId = 0
  /** Whether the broker has said that no unanswered batch is stored. */
  private isCertain = false

  constructor(socket: Socket, limits: Limits, spareWriters: FrameWriter[], onEnd: () => void) {
    this.socket = socket
    this.limits = limits
    this.out = new SocketWriter(socket, spareWriters)
    this.onEnd = onEnd
    // The client's own connection keeps the process alive.
    socket
      .setNoDelay()
      .unref()
      .on('data', (chunk: Buffer) => this.receive(chunk))
    for (const event of ['end', 'error', 'close']) socket.on(event, () => this.close())
  }

  get isClosed(): boolean {
    return this.onEnd === undefined
  }

  get isWaiting(): boolean {
    return this.unanswered.count > 0
  }

  get waitsSinceMs(): number {
    return this.unanswered.all()[0]?.sentAtMs ?? Number.POSITIVE_INFINITY
  }

  /** Call `flush` after the last batch. */
  send(sender: BatchSender, slot: Slot, batch: ProduceBatch, acks: number, sentAtMs: number): boolean {
    const sizeBytes = batch.bytes!.length
    if (this.inFlightBytes > 0 && this.inFlightBytes + sizeBytes > this.limits.maxInFlightBytes) {
      this.heldUp.set(slot, sender)
      return false
    }
    const id = (this.lastId = (this.lastId + 1) >>> 0)
    const request = { partitionId: slot.partitionId, acks, batch: batch.bytes! }
    writeProduceRequest(this.out.begin(Api.Produce, 0, id), request)
    this.out.end()
    slot.producer.sent(batch)
    this.unanswered.add(id, { sender, slot, batch, attempt: batch.attemptCount, sizeBytes, sentAtMs })
    this.inFlightBytes += sizeBytes
    return true
  }

  flush(): void {
    this.out.flush()
  }

  private receive(chunk: Buffer): void {
    try {
      const messages = this.joiner.push(chunk)
      if (messages === undefined) return
      // They go before the slots that these answers activate, which would otherwise take all the room again.
      if (this.heldUp.size > 0) this.resume()
      readFrame(messages, (header, body) => void (this.isClosed || this.take(header, body)))
    } catch {
      this.close()
    }
  }

  protected take({ api, flags, correlationId }: MessageHeader, body: ByteReader): void {
    this.isCertain = api === Api.Failure
    if (this.isCertain) return this.close()
    const { baseOffset } = readProduceResponse(body)
    const sent = api === Api.Produce && flags === MessageFlag.response && this.unanswered.take(correlationId)
    if (!sent) return this.close()
    this.inFlightBytes -= sent.sizeBytes
    if (isCurrent(sent)) sent.sender.acknowledged(sent.slot, sent.batch, baseOffset)
  }

  /** The unanswered batches are sent again. `error` is given if the connection has ended too. */
  close(error?: StreamBusError): void {
    const { onEnd } = this
    if (onEnd === undefined) return
    this.onEnd = undefined
    onEnd()
    this.socket.destroy()
    const unanswered = this.unanswered.all()
    this.unanswered.clear()
    const ended = new StreamBusError('NETWORK_EXCEPTION', 'a produce socket ended before the answer')
    for (const sent of unanswered) {
      if (!isCurrent(sent)) continue
      if (this.isCertain) sent.slot.producer.requeue(ended)
      else if (error === undefined) sent.slot.producer.disconnected(ended)
      else sent.sender.refused(sent.slot, sent.batch, error.retriable ? error : ended)
    }
    for (const { slot, sender } of unanswered) this.heldUp.set(slot, sender)
    this.resume()
  }

  private resume(): void {
    for (const [slot, sender] of this.heldUp) {
      sender.activate(slot)
      sender.schedulePump()
    }
    this.heldUp.clear()
  }
}

/** False if the batch has expired, or has taken another way since. */
function isCurrent({ batch, attempt }: SentBatch): boolean {
  return batch.state === 'in flight' && batch.attemptCount === attempt
}
