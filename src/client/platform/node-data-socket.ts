/**
 * A produce socket to one of the broker's network threads, which also delivers subscriptions.
 * Runs on: main thread of clients. Touches: its socket, the subscriptions that it carries.
 *
 * Invariant: a subscription takes deliveries from one stream at a time, and that stream began at its own next offset.
 * A subscriber can't notice a gap, because compaction leaves gaps too.
 */
import type { Socket } from 'node:net'
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import type { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Subscription } from '#core/client/subscription.js'
import {
  Api,
  readDeliveryPush,
  writeCreditRequest,
  writeSubscribeRequest,
  writeUnsubscribeRequest,
} from '#core/wire/protocol/codecs.generated.js'
import type { FrameWriter, MessageHeader } from '#core/wire/protocol/frame.js'
import { type Limits, ProduceSocket } from './node-produce-socket.js'
import type { ProduceSocketHome } from './platform.js'

interface Carried {
  readonly subscription: Subscription
  readonly subscribeAgain: () => void
}

interface Parts extends Pick<ProduceSocketHome, 'maxCreditBytes' | 'delivered' | 'start'> {
  readonly readPartitionIds: ReadonlySet<number>
  /** The connection's table of the socket that carries each subscription. */
  readonly carriers: Map<number, DataSocket>
}

export class DataSocket extends ProduceSocket {
  private readonly parts: Parts
  private readonly carried = new Map<number, Carried>()
  /** A subscription moves here only once. After a second move, late deliveries from the first could skip records. */
  private readonly used = new WeakSet<Subscription>()
  /** When each unanswered Subscribe was sent. */
  private readonly askedMs: number[] = []
  private isFlushDue = false

  constructor(socket: Socket, limits: Limits, spareWriters: FrameWriter[], onEnd: () => void, parts: Parts) {
    super(socket, limits, spareWriters, onEnd)
    this.parts = parts
  }

  override get waitsSinceMs(): number {
    return Math.min(super.waitsSinceMs, this.askedMs[0] ?? Number.POSITIVE_INFINITY)
  }

  carry(partitionId: number, subscription: Subscription, subscribeAgain: () => void): void {
    const { readPartitionIds, carriers, maxCreditBytes } = this.parts
    if (!readPartitionIds.has(partitionId) || this.used.has(subscription)) return
    this.used.add(subscription)
    this.carried.set(subscription.subscriptionId, { subscription, subscribeAgain })
    carriers.set(subscription.subscriptionId, this)
    this.askedMs.push(Date.now())
    this.sendRequest(Api.Subscribe, writeSubscribeRequest, subscription.request(partitionId, maxCreditBytes))
  }

  grant(subscriptionId: number, creditBytes: number): void {
    this.sendRequest(Api.Credit, writeCreditRequest, { subscriptionId, creditBytes })
  }

  release(subscriptionId: number): void {
    this.carried.delete(subscriptionId)
    this.parts.carriers.delete(subscriptionId)
    this.sendRequest(Api.Unsubscribe, writeUnsubscribeRequest, { subscriptionId })
  }

  private sendRequest<Request>(
    api: number,
    write: (writer: FrameWriter['body'], value: Request) => void,
    value: Request,
  ): void {
    if (this.isClosed) return
    write(this.out.begin(api, 0, 0), value)
    this.out.end()
    if (this.isFlushDue) return
    this.isFlushDue = true
    queueMicrotask(() => {
      this.isFlushDue = false
      this.flush()
    })
  }

  protected override take(header: MessageHeader, body: ByteReader): void {
    if (header.api === Api.Subscribe) return void this.askedMs.shift()
    if (header.api !== Api.Delivery) return super.take(header, body)
    const push = readDeliveryPush(body)
    if (this.carried.has(push.subscriptionId)) this.parts.delivered(push)
  }

  override close(error?: StreamBusError): void {
    if (this.isClosed) return
    super.close(error)
    if (error === undefined) for (const carried of this.carried.values()) this.giveBack(carried)
  }

  /** The connection may still be delivering what this socket was to replace. The answer marks the end of that. */
  private giveBack({ subscription, subscribeAgain }: Carried): void {
    const { subscriptionId } = subscription
    const done = (): void => {
      if (this.carried.has(subscriptionId)) {
        this.release(subscriptionId)
        subscription.ended()
      }
      subscribeAgain()
    }
    const handler = { succeeded: done, failed: done }
    this.parts.start(Api.Unsubscribe, (writer) => writeUnsubscribeRequest(writer, { subscriptionId }), handler)
  }
}
