/**
 * The proxy for group coordinators. It carries requests to the shard that has a group, answers of any length, and
 * events for members.
 * Runs on: front-end threads. Touches: the rings through proxies, metadata through TopicAccess.
 */
import { decodeUtf8, encodeUtf8 } from '#core/base/bytes/utf8.js'
import { groupPartitionOf } from '#core/coordinators/common/group-partition.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import { CoordinateRequest, EventsReply, RequestType } from '#core/threads/mailbox/shard-frames.js'
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { RingConsumer } from '#core/threads/ring/ring.js'
import type { Caller } from '../requests/caller.js'
import type { TopicAccess } from '../cluster-access.js'
import { InternalTopics } from '../requests/internal-topics.js'
import { answerHandler, firstPartBytes } from '../shards/long-answer.js'
import type { Principal } from '../auth/principal.js'
import type { Router } from '../router.js'
import type { ShardProxy } from '../shards/shard-proxy.js'
import { coordinatorSenderOf, type Sender } from '../shards/sender.js'

const topicName = '__consumer_offsets'
/**
 * Closed connections are dropped after this many requests, plus one for each open connection. Counting only new
 * connections would keep them for long, and one of another broker holds on to its whole channel.
 */
const sweepAfter = 256

/** What coordinators need to know about a connection. */
export type CoordinatorCaller = Pick<Caller, 'principal' | 'remoteAddress' | 'isClosed' | 'groupChanged'> & Sender

/** Like `CoordinatorCaller`, for a connection to any broker. */
export interface GroupSender extends Omit<CoordinatorCaller, 'principal'> {
  readonly principal: Pick<Principal, 'name' | 'readable'>
}

interface GroupContext {
  readonly cluster: TopicAccess
  readonly router: Router
  readonly config: { readonly maxInFlightBytes: number }
}

export class GroupProxy {
  private readonly context: GroupContext
  private readonly throttled: (key: string, limit: number) => StreamBusError
  private readonly topics: InternalTopics
  /** Every shard has the topic. */
  private isReady = false
  /** Shards that have a request of ours which waits for events. */
  private readonly awaited = new Set<ShardProxy>()
  /** Connections that joined groups, by the number that shards know them by. */
  private readonly connections = new Map<number, GroupSender>()
  private readonly numbers = new WeakMap<GroupSender, number>()
  /**
   * For each connection whose last request waits for a check, a promise that resolves once it has been sent or refused.
   */
  private readonly held = new WeakMap<CoordinatorCaller, Promise<undefined>>()
  private readonly identities = new WeakMap<GroupSender, Identity>()
  /** Requests that wait for the topic share one promise, which keeps them in order. Later ones queue behind them. */
  private line: { readonly topic: Promise<TopicImage>; count: number } | undefined
  private nextNumber = 1
  private requestsUntilSweep = sweepAfter

  constructor(context: GroupContext, throttled: (key: string, limit: number) => StreamBusError) {
    this.context = context
    this.throttled = throttled
    this.topics = new InternalTopics(context.cluster)
  }

  /** No group has been created in this cluster yet. */
  get isEmpty(): boolean {
    return this.context.cluster.image().topicByName(topicName) === undefined
  }

  /**
   * Sends a message to the group's coordinator and resolves with its answer, both in wire format. Rejects with its
   * error. The caller must wake the shards, as sessions do after each frame.
   */
  ask(caller: CoordinatorCaller, api: number, group: string, body: Uint8Array): Promise<Uint8Array> {
    const send = ({ partitions }: TopicImage): Promise<Uint8Array> =>
      this.send(caller, partitions[groupPartitionOf(group, partitions.length)]!.partitionId, api, body)
    const topic = this.isReady ? this.context.cluster.image().topicByName(topicName) : undefined
    if (topic !== undefined && this.line === undefined) return send(topic)
    const line = (this.line ??= { topic: this.stateTopic(), count: 0 })
    const leave = (): void => {
      if (--line.count === 0) this.line = undefined
    }
    line.count++
    const answer = line.topic.then((created) => this.awake(send(created)))
    line.topic.then(leave, leave)
    return answer
  }

  /**
   * Like `ask`, but waits until `check` resolves, and rejects if that rejects. The connection's later requests wait
   * too, or a second commit could be overwritten by the first.
   */
  askInOrder(
    caller: CoordinatorCaller,
    api: number,
    group: string,
    body: Uint8Array,
    check?: Promise<unknown>,
  ): Promise<Uint8Array> {
    const earlier = this.held.get(caller)
    if (earlier === undefined && check === undefined) return this.ask(caller, api, group, body)
    const ready = Promise.all([earlier, check])
    // A check may fail while earlier requests still wait. Later ones must not pass those.
    const over = ready.then(
      () => undefined,
      () => earlier,
    )
    this.held.set(caller, over)
    void over.then(() => {
      if (this.held.get(caller) === over) this.held.delete(caller)
    })
    return ready.then(() => this.awake(this.ask(caller, api, group, body)))
  }

  /** Makes the connection's next requests wait, in their order. `ready` must not reject. */
  holdUntil(caller: CoordinatorCaller, ready: Promise<void>): void {
    const over = Promise.all([this.held.get(caller), ready]).then(() => undefined)
    this.held.set(caller, over)
    void over.then(() => {
      if (this.held.get(caller) === over) this.held.delete(caller)
    })
  }

  /** The answers of all coordinators, each of which has a part of the groups. */
  async askAll(caller: CoordinatorCaller, api: number, body: Uint8Array): Promise<Uint8Array[]> {
    const { partitions } = await this.stateTopic()
    return this.awake(Promise.all(partitions.map(({ partitionId }) => this.send(caller, partitionId, api, body))))
  }

  private awake<Answer>(answer: Promise<Answer>): Promise<Answer> {
    this.context.router.flushShards()
    return answer
  }

  /** Returns the state topic, and creates it on first use. Rejects with COORDINATOR_NOT_AVAILABLE. */
  async stateTopic(): Promise<TopicImage> {
    try {
      const topic = await this.topics.ensure(topicName)
      this.isReady = true
      return topic
    } catch (error) {
      const { message } = StreamBusError.from(error)
      throw new StreamBusError('COORDINATOR_NOT_AVAILABLE', `groups have no place for their state: ${message}`)
    }
  }

  /** Sends to the coordinator whose state is in the partition, on whichever broker it is. */
  send(caller: CoordinatorCaller, partitionId: number, api: number, body: Uint8Array): Promise<Uint8Array> {
    const { forwarder } = this.context.router
    if (forwarder === undefined) return this.sendHere(caller, partitionId, api, body)
    return forwarder.coordinate({ caller, connection: this.numberOf(caller), partitionId, api, body })
  }

  /** Sends to the coordinator on this broker, whether it leads or not. */
  sendHere(caller: GroupSender, partitionId: number, api: number, body: Uint8Array): Promise<Uint8Array> {
    const { proxy } = this.context.router.shardFor(partitionId)
    this.awaitEvents(proxy)
    const { bytes: who, principalLength, addressLength, readableLength } = this.identityOf(caller)
    const fill = (view: DataView, at: number): void => {
      view.setUint32(at + CoordinateRequest.apiAt, api, true)
      view.setUint32(at + CoordinateRequest.connectionAt, this.numberOf(caller), true)
      view.setUint32(at + CoordinateRequest.principalLengthAt, principalLength, true)
      view.setUint32(at + CoordinateRequest.addressLengthAt, addressLength, true)
      view.setUint32(at + CoordinateRequest.readableLengthAt, readableLength, true)
      view.setUint32(at + CoordinateRequest.bodyLengthAt, body.length, true)
      const parts = view.byteOffset + at + CoordinateRequest.partsAt
      const into = new Uint8Array(view.buffer, parts, who.length + body.length)
      into.set(who)
      into.set(body, who.length)
    }
    return new Promise((resolve, reject) => {
      const handler = answerHandler({ sender: coordinatorSenderOf(caller), proxy, partitionId, resolve, reject })
      const size = CoordinateRequest.partsAt + who.length + body.length
      const id = proxy.request(RequestType.coordinate, partitionId, size, firstPartBytes, handler, false, fill)
      if (id < 0) reject(this.throttled('maxInFlightBytes', this.context.config.maxInFlightBytes))
    })
  }

  /**
   * Returns the caller's identity, which every request carries. It is encoded once per connection, until the principal
   * changes.
   */
  private identityOf(caller: GroupSender): Identity {
    const { principal, remoteAddress } = caller
    const known = this.identities.get(caller)
    if (known?.principal === principal) return known
    const parts = [principal.name, remoteAddress, principal.readable.toStrings().join('\n')].map(encodeUtf8)
    const [principalLength, addressLength, readableLength] = parts.map(({ length }) => length) as [
      number,
      number,
      number,
    ]
    const bytes = new Uint8Array(principalLength + addressLength + readableLength)
    let end = 0
    for (const part of parts) {
      bytes.set(part, end)
      end += part.length
    }
    const identity = { principal, bytes, principalLength, addressLength, readableLength }
    this.identities.set(caller, identity)
    return identity
  }

  // ---- events

  notify(connection: number, group: string, memberId: string): void {
    const caller = this.connections.get(connection)
    if (caller?.isClosed === false) caller.groupChanged(group, memberId)
  }

  private numberOf(caller: GroupSender): number {
    if (--this.requestsUntilSweep === 0) this.sweep()
    // No event can reach it.
    if (caller.isClosed) return 0
    const known = this.numbers.get(caller)
    if (known !== undefined) return known
    const number = this.nextNumber
    this.nextNumber = (number % 0xffff_fffe) + 1
    this.numbers.set(caller, number)
    this.connections.set(number, caller)
    return number
  }

  private sweep(): void {
    for (const [number, caller] of this.connections) if (caller.isClosed) this.connections.delete(number)
    this.requestsUntilSweep = this.connections.size + sweepAfter
  }

  /** Keeps one request waiting on each shard that has our groups, because a shard can only reply. */
  private awaitEvents(proxy: ShardProxy): void {
    if (this.awaited.has(proxy)) return
    this.awaited.add(proxy)
    const onReply = (replies: RingConsumer): void => {
      this.awaited.delete(proxy)
      this.notifyMembers(replies)
      this.awaitEvents(proxy)
    }
    const nothing = (): void => undefined
    proxy.request(RequestType.awaitEvents, 0, 8, EventsReply.sizeBytes, { onReply }, true, nothing)
  }

  private notifyMembers({ view, bytes, bodyPosition }: RingConsumer): void {
    let at = bodyPosition + EventsReply.eventsAt
    for (let left = view.getUint32(bodyPosition + EventsReply.countAt, true); left > 0; left--) {
      const connection = view.getUint32(at, true)
      const groupAt = at + EventsReply.eventHeadBytes
      const memberAt = groupAt + view.getUint16(at + 4, true)
      at = memberAt + view.getUint16(at + 6, true)
      this.notify(connection, decodeUtf8(bytes, groupAt, memberAt), decodeUtf8(bytes, memberAt, at))
    }
  }
}

interface Identity {
  readonly principal: GroupSender['principal']
  /** The principal's name, the address, and the grant of the topics that it may read. */
  readonly bytes: Uint8Array
  readonly principalLength: number
  readonly addressLength: number
  readonly readableLength: number
}
