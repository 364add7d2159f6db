/**
 * One connection to the front end of another broker. Messages arrive in order, or the channel closes.
 * Runs on: main. Touches: the peer worker, through `ChannelHost`.
 *
 * The other side reports how much it has consumed. That bounds everything buffered between the two: ports, queues and
 * sockets.
 */
import { peerLimits } from '#core/base/config/peer-limits.js'
import { type Message, messageOf, MessageType, type OnAnswer, readMessages, sizeOf, writeMessage } from './message.js'
import type { ReplicaRequirement } from './routes.js'

export interface ChannelHost {
  /** Takes ownership of the packet's memory. */
  sendPacket(packet: Uint8Array): void
  /** The other side serves requests from now on. */
  onReady(): void
  onDrain(): void
  /** Called for every message except answers and the channel's own. */
  onMessage(id: number, message: Message): void
}

const packetBytes = 256 * 1024
const reportAfterBytes = 256 * 1024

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

  constructor(brokerId: number, host: ChannelHost) {
    this.brokerId = brokerId
    this.host = host
    this.send(0, messageOf(MessageType.hello, 0, 0))
  }

  get isFull(): boolean {
    return this.untakenBytes >= peerLimits.forwardedBytes || this.calls.size >= peerLimits.forwardedRequests
  }

  hasSpaceFor(need: ReplicaRequirement): boolean {
    return !this.isFull && (need !== 'nearest' || this.fetches.size < peerLimits.forwardedFetches)
  }

  /** Sends a request, and returns a function that cancels it. */
  call(request: Message, onAnswer: OnAnswer): () => void {
    const id = (this.lastId = (this.lastId + 1) >>> 0)
    const isFetch = request.type === MessageType.fetch
    const mayWait = isFetch || request.type === MessageType.keys
    const open = isFetch ? this.fetches : this.calls
    open.set(id, onAnswer)
    this.send(id, request)
    return () => {
      if (open.delete(id) && mayWait) this.send(id, messageOf(MessageType.cancel))
    }
  }

  /** Copies the message's bytes. */
  send(id: number, message: Message): void {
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
    this.send(0, messageOf(MessageType.taken, 0, this.unreportedBytes))
    this.unreportedBytes = 0
  }

  private take(id: number, message: Message): void {
    if (message.type === MessageType.answer) {
      const onAnswer = this.calls.get(id) ?? this.fetches.get(id)
      if (!this.calls.delete(id)) this.fetches.delete(id)
      onAnswer?.(message)
    } else if (message.type === MessageType.taken) {
      this.untakenBytes = Math.max(0, this.untakenBytes - (message.first >>> 0))
      this.host.onDrain()
    } else if (message.type === MessageType.hello) {
      // A broker that was still starting has dropped the first hello.
      if (message.first === 0) this.send(0, messageOf(MessageType.hello, 0, 1))
      this.isReady = true
      this.host.onReady()
    } else this.host.onMessage(id, message)
  }

  private readonly flush = (): void => {
    if (this.filledBytes > 0) this.host.sendPacket(this.packet.slice(0, this.filledBytes))
    this.filledBytes = 0
  }
}
