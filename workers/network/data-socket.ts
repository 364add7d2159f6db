/**
 * A produce socket that takes every kind of batch, and also delivers. The subscriptions remain main's: it gets their
 * state from here, and the client subscribes there again when the socket ends.
 * Runs on: network worker. Touches: its socket, this thread's subscriptions, the port to main.
 */
import type { Block } from '#core/base/bytes/block-pool.js'
import type { ByteReader } from '#core/base/bytes/byte-reader.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { Principal } from '#core/frontend/auth/principal.js'
import { ConnectionTraffic } from '#core/frontend/connections/connection-traffic.js'
import type { CoordinatorCaller } from '#core/frontend/groups/group-proxy.js'
import type { Subscriber, Subscription } from '#core/frontend/reads/subscriptions.js'
import { maxLaneRequestBytes, type ProduceSocketStart } from '#core/threads/mailbox/socket-loans.js'
import * as codecs from '#core/wire/protocol/codecs.generated.js'
import { MessageFlag, type MessageHeader, readFrame } from '#core/wire/protocol/frame.js'
import { suitsDataSocket } from '#core/wire/protocol/produce-socket.js'
import { ProduceSocket } from '../shared/produce-sockets/produce-socket.js'
import type { NetworkThread } from './network-thread.js'

const { Api } = codecs
/** Main delivers a subscription too, until it has heard that it is here. */
const reportDelayMs = 2

export class DataSocket extends ProduceSocket implements Subscriber, CoordinatorCaller {
  readonly principal: Principal
  readonly remoteAddress = ''
  /** So that no coordinator keeps it to send it events. */
  readonly isClosed = true
  readonly traffic = new ConnectionTraffic(performance.now())
  private readonly thread: NetworkThread
  private readonly subscriptions = new Map<number, Subscription>()
  private reportTimer: NodeJS.Timeout | undefined
  /** Whether a subscription waits for room in the socket. */
  private isHeld = false

  constructor(thread: NetworkThread, id: number, start: ProduceSocketStart) {
    super(thread, id, start, suitsDataSocket)
    this.thread = thread
    // Main has checked the rights. Coordinators and spans need only the name.
    this.principal = new Principal({ name: start.principal, roles: [], topics: [] }, '')
  }

  groupChanged(): void {
    // No member joins through this socket.
  }

  /** A batch that follows the answer to a change of its topic must meet the new rules. */
  protected override receive(chunk: Uint8Array): void {
    this.thread.newestImage()
    super.receive(chunk)
  }

  protected override serve(request: Uint8Array): boolean {
    let isServed = false
    try {
      readFrame(request, (header, body) => (isServed = header.flags === 0 && this.run(header, body)))
    } catch (error) {
      if (!StreamBusError.is(error)) throw error
    }
    return isServed
  }

  private run({ api, correlationId }: MessageHeader, body: ByteReader): boolean {
    if (api === Api.Subscribe) return this.subscribe(codecs.readSubscribeRequest(body), correlationId)
    if (api === Api.Credit) return this.grant(codecs.readCreditRequest(body))
    if (api === Api.Unsubscribe) this.unsubscribe(codecs.readUnsubscribeRequest(body).subscriptionId)
    return api === Api.Unsubscribe
  }

  private subscribe(request: codecs.SubscribeRequest, correlationId: number): boolean {
    const { subscriptionId: id, partitionId, offset, creditBytes } = request
    const { config, router } = this.thread
    if (this.subscriptions.has(id) || this.subscriptions.size >= config.maxSubscriptionsPerConnection) return false
    if (!this.start.readPartitionIds.has(partitionId) || offset < 0 || creditBytes > config.maxCreditBytes) return false
    const options = { subscriber: this, id, partitionId, offset, creditBytes, isAutomatic: false }
    const subscription = router.subscriptions.add(options)
    this.subscriptions.set(id, subscription)
    const response = { offset, highWatermark: -1, logStartOffset: -1 }
    codecs.writeSubscribeResponse(this.out.begin(Api.Subscribe, MessageFlag.response, correlationId), response)
    this.out.end()
    this.flushLater()
    router.subscriptions.advance(subscription)
    this.reportSoon()
    return true
  }

  private grant({ subscriptionId, creditBytes }: codecs.CreditRequest): boolean {
    const { config, router } = this.thread
    const subscription = this.subscriptions.get(subscriptionId)
    if (subscription === undefined || subscription.creditBytes + creditBytes > config.maxCreditBytes) return false
    subscription.grant(creditBytes)
    router.subscriptions.resume(subscription)
    return true
  }

  private unsubscribe(id: number): void {
    const subscription = this.subscriptions.get(id)
    if (subscription === undefined) return
    this.subscriptions.delete(id)
    this.thread.router.subscriptions.remove(subscription)
    this.reportSoon()
  }

  hasSpace(): boolean {
    const isFull = this.socket.writableLength >= this.thread.config.maxSendBufferBytes
    this.isHeld ||= isFull
    return !isFull && this.isServing
  }

  /** Deliveries alone don't hold up the client's batches and credit, unless one is unusually large. */
  protected override get isBackedUp(): boolean {
    return this.socket.writableLength >= this.thread.config.maxSendBufferBytes + 2 * maxLaneRequestBytes
  }

  deliver({ id }: Subscription, block: Block, from: number, to: number, highWatermark: number): void {
    const push = { subscriptionId: id, highWatermark, batches: block.bytes.subarray(from, to) }
    codecs.writeDeliveryPush(this.out.begin(Api.Delivery, 0, 0), push)
    this.out.end()
    this.flushLater()
  }

  protected override written(): void {
    if (this.socket.isPaused()) this.flushLater()
    if (!this.isHeld || !this.hasSpace()) return
    this.isHeld = false
    for (const subscription of this.subscriptions.values()) this.thread.router.subscriptions.resume(subscription)
  }

  endSubscription(): void {
    this.drain('refused')
    this.flushLater()
  }

  override review(): void {
    if (this.thread.isStopping) this.drain('closed')
    if (this.subscriptions.size > 0) this.reportSoon()
    super.review()
  }

  private reportSoon(): void {
    this.reportTimer ??= setTimeout(() => this.report(), reportDelayMs)
  }

  private report(): void {
    const subscriptions = [...this.subscriptions.values()]
      .filter(({ state }) => state !== 'ended')
      .map(({ id, partitionId, nextOffset, state, creditBytes, maxCreditBytes, blockedMs, lateMs }) => {
        return { id, partitionId, nextOffset, state, creditBytes, maxCreditBytes, blockedMs, lateMs }
      })
    const { sentRecords } = this.traffic
    this.traffic.sentRecords = 0
    this.reportTimer = undefined
    const figures = { nowMs: performance.now(), sentRecords, unsentBytes: this.socket.writableLength }
    this.thread.main.send({ kind: 'carried', id: this.id, subscriptions, ...figures })
  }

  override close(): void {
    for (const id of this.subscriptions.keys()) this.unsubscribe(id)
    clearTimeout(this.reportTimer)
    if (this.reportTimer !== undefined) this.report()
    super.close()
  }
}
