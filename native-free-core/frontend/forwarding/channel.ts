/**
 * One connection to the front end of another broker. A sender's messages arrive in order, or the channel closes.
 * Runs on: main. Touches: the peer worker, through `ChannelHost`.
 *
 * The other side reports how much it has consumed. That bounds everything buffered between the two: ports, queues and
 * sockets. Requests and answers beyond that wait at a gate, where accounts take turns.
 */
import { peerLimits } from '#core/base/config/peer-limits.js'
import { type Message, messageOf, MessageType, type OnAnswer, readMessages, sizeOf, writeMessage } from './message.js'
import type { ReplicaRequirement } from './routes.js'
import { copyOfBytes } from '#core/base/bytes/copy-bytes.js'
import { type LaneItem, OrderedGate } from '../shards/ordered-gate.js'
import { brokerSender, payerOf, type Sender } from '../shards/sender.js'
import { mayWait, waitingOverheadBytes } from '../shards/waiting-budget.js'
import { SenderNames } from './sender-names.js'

export interface ChannelHost {
  /** Takes ownership of the packet's memory. */
  sendPacket(packet: Uint8Array): void
  /** The other side serves requests from now on. */
  onReady(): void
  onDrain(): void
  /** Called for every message except answers and the channel's own. */
  onMessage(id: number, message: Message): void
  readonly nowMs: () => number
}

interface WaitingMessage extends LaneItem {
  readonly lane: Sender
  readonly id: number
  readonly message: Message
}

const packetBytes = 256 * 1024
const reportAfterBytes = 256 * 1024
/** What may be on its way while accounts share the channel. It must exceed `reportAfterBytes`. */
const sharedWindowBytes = 2 << 20
/** A message of up to this size doesn't wait for that window if its account is next. */
const smallBytes = 4096

export class Channel {
  readonly brokerId: number
  isReady = false
  /** Sent, and not yet reported as taken. */
  untakenBytes = 0
  private readonly host: ChannelHost
  private readonly calls = new Map<number, OnAnswer>()
  private readonly fetches = new Map<number, OnAnswer>()
  private readonly packet = new Uint8Array(packetBytes)
  private filledBytes = 0
  private unreportedBytes = 0
  private lastId = 0
  private waitingRecordBytes = 0
  private readonly gate: OrderedGate<WaitingMessage>
  private readonly names = new SenderNames()

  constructor(brokerId: number, host: ChannelHost) {
    this.brokerId = brokerId
    this.host = host
    this.gate = new OrderedGate('channel', sharedWindowBytes, host.nowMs)
    this.write(0, messageOf(MessageType.hello, 0, 0))
  }

  get waitingBytes(): number {
    return this.gate.waitingBytes
  }

  get isFull(): boolean {
    const sizeBytes = this.untakenBytes + this.waitingBytes
    return sizeBytes >= peerLimits.forwardedBytes || this.calls.size >= peerLimits.forwardedRequests
  }

  /** A channel that others have filled still takes a little from each account. */
  hasSpaceFor(need: ReplicaRequirement, sender = brokerSender): boolean {
    if (need === 'nearest' && this.fetches.size >= peerLimits.forwardedFetches) return false
    if (!this.isFull) return true
    if (this.calls.size >= peerLimits.forwardedRequests || this.waitingBytes >= peerLimits.allAccountsBytes)
      return false
    return this.gate.waitingBytesOf(payerOf(sender)) < peerLimits.accountBytes
  }

  /** Forwarded fetches wait without their records while this is false. Waiting requests don't keep them out. */
  get hasSpaceForRecords(): boolean {
    if (this.gate.isEmpty) return this.untakenBytes < sharedWindowBytes
    return this.waitingRecordBytes < sharedWindowBytes / 2
  }

  /** Returns false for a large answer to an account that has too many waiting. */
  hasSpaceForAnswer({ bytes }: Message, sender: Sender): boolean {
    if (bytes.length <= smallBytes || this.gate.isEmpty) return true
    const budget = { usedBytes: this.waitingBytes, maxBytes: peerLimits.allAccountsBytes }
    return mayWait(budget, this.gate.waitingBytesOf(payerOf(sender)), bytes.length)
  }

  /** Sends a request, and returns a function that cancels it. */
  call(request: Message, onAnswer: OnAnswer, sender = brokerSender): () => void {
    const id = (this.lastId = (this.lastId + 1) >>> 0)
    const isFetch = request.type === MessageType.fetch
    const mayWait = isFetch || request.type === MessageType.keys
    const open = isFetch ? this.fetches : this.calls
    open.set(id, onAnswer)
    this.send(id, request, sender)
    return () => {
      if (open.delete(id) && mayWait) this.send(id, messageOf(MessageType.cancel), sender)
    }
  }

  /** Copies the message's bytes. */
  send(id: number, message: Message, sender = brokerSender): void {
    const { gate } = this
    const account = payerOf(sender)
    const cost = sizeOf(message)
    const nowMs = this.host.nowMs()
    gate.noteUse(account, nowMs)
    const windowBytes = cost <= smallBytes && !gate.isEmpty ? peerLimits.forwardedBytes : this.windowBytesAt(nowMs)
    if (this.untakenBytes < windowBytes && gate.isNext(account, sender)) {
      gate.pass(account, cost)
      return this.writeFor(sender, id, message)
    }
    this.waitingRecordBytes += recordBytesOf(message)
    const copy = { ...message, bytes: copyOfBytes(message.bytes) }
    gate.wait(account, { lane: sender, sizeBytes: cost + waitingOverheadBytes, id, message: copy }, cost)
  }

  private windowBytesAt(nowMs: number): number {
    return this.gate.isShared(nowMs) ? sharedWindowBytes : peerLimits.forwardedBytes
  }

  private sendWaiting(): void {
    const windowBytes = this.windowBytesAt(this.host.nowMs())
    while (!this.gate.isEmpty && this.untakenBytes < windowBytes) {
      const { lane, id, message } = this.gate.take()
      this.waitingRecordBytes -= recordBytesOf(message)
      this.writeFor(lane, id, message)
    }
  }

  private writeFor(sender: Sender, id: number, message: Message): void {
    const name = message.type === MessageType.answer ? undefined : this.names.messageFor(sender)
    if (name !== undefined) this.write(0, name)
    this.write(id, message)
  }

  private write(id: number, message: Message): void {
    const sizeBytes = sizeOf(message)
    this.untakenBytes += sizeBytes
    if (this.filledBytes + sizeBytes > packetBytes) this.flush()
    if (sizeBytes > packetBytes) {
      const alone = new Uint8Array(sizeBytes)
      writeMessage(alone, 0, id, message)
      return this.host.sendPacket(alone)
    }
    if (this.filledBytes === 0) void Promise.resolve().then(this.flush)
    writeMessage(this.packet, this.filledBytes, id, message)
    this.filledBytes += sizeBytes
  }

  /** Throws if the packet is malformed. */
  receive(packet: Uint8Array): void {
    readMessages(packet, (id, message) => this.take(id, message))
    this.unreportedBytes += packet.length
    if (this.unreportedBytes < reportAfterBytes) return
    this.write(0, messageOf(MessageType.taken, 0, this.unreportedBytes))
    this.unreportedBytes = 0
  }

  private take(id: number, message: Message): void {
    if (message.type === MessageType.answer) {
      const onAnswer = this.calls.get(id) ?? this.fetches.get(id)
      if (!this.calls.delete(id)) this.fetches.delete(id)
      onAnswer?.(message)
    } else if (message.type === MessageType.taken) {
      this.untakenBytes = Math.max(0, this.untakenBytes - (message.first >>> 0))
      this.sendWaiting()
      this.host.onDrain()
    } else if (message.type === MessageType.hello) {
      // A broker that was still starting has dropped the first hello.
      if (message.first === 0) this.write(0, messageOf(MessageType.hello, 0, 1))
      this.isReady = true
      this.host.onReady()
    } else this.host.onMessage(id, message)
  }

  private readonly flush = (): void => {
    if (this.filledBytes > 0) this.host.sendPacket(this.packet.slice(0, this.filledBytes))
    this.filledBytes = 0
  }
}

/** Among answers with bytes, only those of fetches have a high watermark. */
function recordBytesOf({ type, first, bytes }: Message): number {
  return type === MessageType.answer && first >= 0 ? bytes.length : 0
}
