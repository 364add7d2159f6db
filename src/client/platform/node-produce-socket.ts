/**
 * A socket that carries record batches straight to one of the broker's shards. Only stored batches are answered.
 * Runs on: main thread of clients. Touches: its socket.
 */
import type { Socket } from 'node:net'
import type { ProduceBatch } from '#core/client/produce-batch.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Api, readProduceResponse, writeProduceRequest } from '#core/wire/protocol/codecs.generated.js'
import { FrameWriter, MessageFlag, messageHeaderBytes, readFrame } from '#core/wire/protocol/frame.js'
import { RequestsByNumber } from '#core/wire/protocol/requests-by-number.js'
import type { BatchSender, Slot } from '../batch-sender.js'
import type { BatchSocket } from './platform.js'

interface SentBatch {
  readonly sender: BatchSender
  readonly slot: Slot
  readonly batch: ProduceBatch
  readonly attempt: number
  readonly sizeBytes: number
  readonly sentAtMs: number
}

interface Limits {
  readonly maxBatchBytes: number
  readonly maxInFlightBytes: number
}

const answerBytes = messageHeaderBytes + 16
/** Gathering more for one write saves nothing. */
const fullWriteBytes = 128 * 1024
/** New memory for each write would cause a full garbage collection every 64 MB. */
const maxSpareWriters = 8

export class ProduceSocket implements BatchSocket {
  readonly limits: Limits
  private readonly socket: Socket
  private readonly spareWriters: FrameWriter[]
  private readonly unanswered = new RequestsByNumber<SentBatch>()
  private readonly heldUp = new Map<Slot, BatchSender>()
  private onEnd: (() => void) | undefined
  private writer: FrameWriter | undefined
  private partialAnswer: Buffer | undefined
  private inFlightBytes = 0
  private lastId = 0

  constructor(socket: Socket, limits: Limits, spareWriters: FrameWriter[], onEnd: () => void) {
    this.socket = socket
    this.limits = limits
    this.spareWriters = spareWriters
    this.onEnd = onEnd
    // The client's own connection keeps the process alive.
    socket
      .setNoDelay()
      .unref()
      .on('data', (chunk: Buffer) => this.receive(chunk))
    for (const event of ['end', 'error', 'close']) socket.on(event, () => this.close())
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
    if (this.isWaiting && this.inFlightBytes + sizeBytes > this.limits.maxInFlightBytes) {
      this.heldUp.set(slot, sender)
      return false
    }
    const id = (this.lastId = (this.lastId + 1) >>> 0)
    const writer = (this.writer ??= this.spareWriters.pop() ?? new FrameWriter())
    writeProduceRequest(writer.begin(Api.Produce, 0, id), { partitionId: slot.partitionId, acks, batch: batch.bytes! })
    writer.end()
    slot.producer.sent(batch)
    this.unanswered.add(id, { sender, slot, batch, attempt: batch.attemptCount, sizeBytes, sentAtMs })
    this.inFlightBytes += sizeBytes
    if (writer.sizeBytes >= fullWriteBytes) this.flush()
    return true
  }

  flush(): void {
    const { writer, spareWriters } = this
    if (writer === undefined) return
    this.writer = undefined
    this.socket.write(writer.view(), (error) => {
      writer.reset()
      if (!error && spareWriters.length < maxSpareWriters) spareWriters.push(writer)
    })
  }

  private receive(chunk: Buffer): void {
    const bytes = this.partialAnswer === undefined ? chunk : Buffer.concat([this.partialAnswer, chunk])
    const end = bytes.length - (bytes.length % answerBytes)
    this.partialAnswer = end === bytes.length ? undefined : bytes.subarray(end)
    if (end === 0) return
    // They go before the slots that these answers activate, which would otherwise take all the room again.
    if (this.heldUp.size > 0) this.resume()
    try {
      readFrame(bytes.subarray(0, end), ({ api, flags, correlationId }, body) => {
        const { baseOffset } = readProduceResponse(body)
        const sent = api === Api.Produce && flags === MessageFlag.response && this.unanswered.take(correlationId)
        if (!sent) return this.close()
        this.inFlightBytes -= sent.sizeBytes
        if (isCurrent(sent)) sent.sender.acknowledged(sent.slot, sent.batch, baseOffset)
      })
    } catch {
      this.close()
    }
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
      if (error === undefined) sent.slot.producer.disconnected(ended)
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
