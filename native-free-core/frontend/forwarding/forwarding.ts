/**
 * Lets any broker of a cluster serve any request: joins main's router to the channels to the other brokers.
 * Runs on: main. Touches: the router, channels, a timer.
 */
import { copyOfBytes } from '#core/base/bytes/copy-bytes.js'
import { decodeUtf8 } from '#core/base/bytes/utf8.js'
import { brokerOfCopy } from '#core/cluster/placement/cluster-image.js'
import type { Leaders } from '#core/cluster/reports/leaders.js'
import type { PeerChannels } from '#core/cluster/reports/peers.js'
import { errorTable } from '#core/base/errors/error-table.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Forwarder, GroupRequest, ShardQueryResult, RoutedStreamRequest } from './forwarder.js'
import type { FrontEndServices } from '../front-end-services.js'
import type { ProducedBatch, ProduceOwner } from '../shards/produce-target.js'
import type { OnKeyAnswer } from '../keys/key-index.js'
import { RequestType } from '#core/threads/mailbox/shard-frames.js'
import { streamProxyOf } from '../streams/stream-proxy.js'
import { ChannelAdapter, relayAnswer } from './channel-adapter.js'
import { Channel } from './channel.js'
import { Dispatcher, type RoutedRequest } from './dispatcher.js'
import { coordinateMessage, partsOf } from './group-messages.js'
import { errorInAnswer, answerOf, type Message, messageOf, MessageType, type OnAnswer, viewOf } from './message.js'
import { queryLocalShard, requirementOf } from './forwarded-queries.js'
import { RoutedFetch } from './routed-fetch.js'
import { routeKeyQuery } from './routed-keys.js'
import { RoutedProduce } from './routed-produce.js'
import { nobody, Routes } from './routes.js'
import { coordinatorSenderOf, type Sender } from '../shards/sender.js'

const throttled = errorTable.THROTTLING_QUOTA_EXCEEDED.code
const heldIntervalMs = 50
/** Thousands of fetches may be waiting, so all of them are reviewed only for changes and timeouts. */
const reviewIntervalMs = 5000
/** In election timeouts: an election takes up to two. */
const holdTimeouts = 3

export class Forwarding implements Forwarder {
  readonly largestBatchBytes: number
  readonly stop: () => void
  private readonly services: FrontEndServices
  private readonly peers: PeerChannels
  private readonly routes: Routes
  private readonly dispatcher: Dispatcher
  /** Keyed by the peer worker's channel number. */
  private readonly channels = new Map<number, { readonly channel: Channel; readonly adapter: ChannelAdapter }>()
  /** The channel that carries requests to each broker. It stays the same while it works, which keeps them in order. */
  private readonly chosen = new Map<number, Channel>()
  private stopWatchingHeld: (() => void) | undefined
  private placementVersion: number | undefined

  /** Installs itself as the forwarder of the front end's router. */
  constructor(services: FrontEndServices, leaders: Leaders, peers: PeerChannels) {
    const { cluster, config, loop, router } = services.context
    this.services = services
    this.peers = peers
    this.largestBatchBytes = router.proxies[0]!.largestBatchBytes
    this.routes = new Routes({
      brokerId: cluster.brokerId,
      leaders,
      image: () => cluster.image(),
      isReachable: (brokerId) => this.chosen.has(brokerId),
    })
    this.dispatcher = new Dispatcher({
      routes: this.routes,
      holdMs: holdTimeouts * config.electionTimeoutMs,
      channelTo: (brokerId) => this.chosen.get(brokerId),
      nowMs: loop.nowMs,
      onHeld: () => (this.stopWatchingHeld ??= loop.every(heldIntervalMs, () => this.watchHeld())),
    })
    const stopReviews = loop.every(reviewIntervalMs, () => this.review())
    this.stop = () => {
      stopReviews()
      this.stopWatchingHeld?.()
      this.stopWatchingHeld = () => undefined
    }
    router.forwarder = this
    router.fetches.remoteFetchOf = (fetch) => new RoutedFetch(fetch, this.dispatcher, loop.nowMs)
    leaders.onChange(() => this.review())
    peers.onLink(() => this.chooseChannels())
    peers.onChannels({
      opened: (number, brokerId) => this.open(number, brokerId),
      received: (number, packet) => this.receive(number, packet),
      closed: (number) => this.close(number),
    })
  }

  produce(owner: ProduceOwner, batch: ProducedBatch): number {
    const { router } = this.services.context
    const { partitionId, start, length } = batch
    const brokerId = this.dispatcher.brokerFor(partitionId, 'leader', owner)
    if (brokerId === this.routes.self) return router.shardFor(partitionId).proxy.produce(owner, batch)
    if (length > this.largestBatchBytes) return errorTable.MESSAGE_TOO_LARGE.code
    if (brokerId === nobody && !this.dispatcher.mayHold(owner)) return throttled
    const bytes = batch.bytes.subarray(start, start + length)
    this.dispatcher.submit(new RoutedProduce(router, owner, batch, brokerId === nobody ? copyOfBytes(bytes) : bytes))
    return 0
  }

  async ask(type: number, partitionId: number, frame: Uint8Array, sender: Sender): Promise<ShardQueryResult> {
    const question = messageOf(MessageType.question, partitionId, type, 0, frame)
    const kind = { sender, need: requirementOf(question), isRead: type !== RequestType.deleteRecords }
    const answer = await this.call(question, kind, (onAnswer) =>
      queryLocalShard(this.services.context.router, question, onAnswer, sender),
    )
    return { code: answer.subject, reply: viewOf(answer.bytes) }
  }

  async askStream({ partitionId, request, isRead, sender }: RoutedStreamRequest): Promise<Uint8Array> {
    const message = messageOf(MessageType.stream, partitionId, -1, -1, request)
    const { subject: code, bytes } = await this.call(message, { need: 'leader', isRead, sender }, (onAnswer) =>
      relayAnswer(streamProxyOf(this.services).queryLocalShard(partitionId, request, sender), onAnswer),
    )
    if (code === 0) return bytes
    throw bytes.length > 0 ? StreamBusError.fromCode(code, decodeUtf8(bytes)) : this.services.errorOf(code, partitionId)
  }

  async coordinate(request: GroupRequest): Promise<Uint8Array> {
    const { caller, partitionId, api } = request
    const message = coordinateMessage(request)
    const kind = { sender: coordinatorSenderOf(caller), need: 'leader', isRead: false } as const
    const answer = await this.call(message, kind, (onAnswer) => {
      relayAnswer(this.services.groups.sendHere(caller, partitionId, api, partsOf(message).body), onAnswer)
      this.services.context.router.flushShards()
    })
    const { subject: code, bytes } = answer
    if (code === 0) return bytes
    if (bytes.length > 0) throw errorInAnswer(answer)
    if (code !== errorTable.NOT_LEADER_OR_FOLLOWER.code) throw this.services.errorOf(code, partitionId)
    throw new StreamBusError('NOT_COORDINATOR', "the group's coordinator has changed, or can't be reached")
  }

  askKeys(partitionId: number, query: Uint8Array, onAnswer: OnKeyAnswer, sender?: Sender): () => void {
    return routeKeyQuery(
      this.services,
      this.dispatcher,
      messageOf(MessageType.keys, partitionId, -1, -1, query),
      onAnswer,
      sender,
    )
  }

  leads(partitionId: number): boolean {
    return this.routes.brokerFor(partitionId, 'leader') === this.routes.self
  }

  readsHere(partitionId: number): boolean {
    return this.routes.brokerFor(partitionId, 'nearest') === this.routes.self
  }

  reaches(partitionId: number): boolean {
    return this.routes.brokerFor(partitionId, 'leader') !== nobody
  }

  obstacleOf(partitionId: number): string | undefined {
    const image = this.services.context.cluster.image()
    const partition = image.partitionById(partitionId)?.partition
    if (partition === undefined || this.routes.brokerFor(partitionId, 'leader') !== nobody) return undefined
    if (partition.setId === undefined) return `broker ${partition.leader} has its only copy and can't be reached`
    const holders = image.cluster!.sets[partition.setId]!.members.map(({ raftId }) => brokerOfCopy(raftId)).join(', ')
    return `it has no leader that this broker can reach. A leader needs a majority of the copies on brokers ${holders}`
  }

  private call(
    request: Message,
    { sender, need, isRead }: Pick<RoutedRequest, 'sender' | 'need' | 'isRead'>,
    runHere: (onAnswer: OnAnswer) => void,
  ): Promise<Message> {
    const { dispatcher } = this
    const { subject: partitionId, bytes } = request
    const run: RoutedRequest['run'] = (channel, onAnswer) =>
      channel ? channel.call(request, onAnswer, sender) : runHere(onAnswer)
    return new Promise((finish) => {
      if (!dispatcher.mayHold(sender) && dispatcher.brokerFor(partitionId, need, sender) === nobody)
        finish(answerOf(throttled))
      else dispatcher.submit({ sender, partitionId, need, isRead, sizeBytes: bytes.length, waitMs: 0, run, finish })
    })
  }

  private watchHeld(): void {
    this.dispatcher.reviewHeld()
    if (this.dispatcher.isHolding) return
    this.stopWatchingHeld?.()
    this.stopWatchingHeld = undefined
  }

  private review(): void {
    const { cluster, router } = this.services.context
    const placementVersion = cluster.image().cluster?.placementVersion
    // `recover-set` can make logs shorter.
    if (placementVersion !== this.placementVersion) router.fetches.knownEnds.clear()
    this.placementVersion = placementVersion
    this.dispatcher.reviewRunning()
    this.dispatcher.reviewHeld()
  }

  private open(number: number, brokerId: number): void {
    const channel: Channel = new Channel(brokerId, {
      sendPacket: (packet) => this.peers.sendPacket(number, packet),
      onReady: () => this.chooseChannels(),
      onMessage: (id, message) => adapter.take(id, message),
      onDrain: () => adapter.resume(),
      nowMs: this.services.context.loop.nowMs,
    })
    const adapter = new ChannelAdapter(channel, this.services)
    this.channels.set(number, { channel, adapter })
  }

  private receive(number: number, packet: Uint8Array): void {
    const channel = this.channels.get(number)?.channel
    if (channel === undefined) return
    const { isFull: wasFull, waitingBytes } = channel
    try {
      channel.receive(packet)
    } catch (error) {
      this.peers.closeChannel(number, StreamBusError.from(error).message)
      this.close(number)
    }
    if (wasFull && (!channel.isFull || channel.waitingBytes < waitingBytes)) this.dispatcher.reviewHeld()
    this.services.context.router.flushShards()
  }

  private close(number: number): void {
    this.channels.get(number)?.adapter.close()
    if (this.channels.delete(number)) this.chooseChannels()
  }

  private chooseChannels(): void {
    const { chosen } = this
    const up = this.peers.links().flatMap(({ brokerId, isUp }) => (isUp ? [brokerId] : []))
    const all = Array.from(this.channels.values(), ({ channel }) => channel)
    const usable = all.filter(({ brokerId, isReady }) => isReady && up.includes(brokerId))
    for (const [brokerId, channel] of chosen) if (!usable.includes(channel)) chosen.delete(brokerId)
    for (const channel of usable) if (!chosen.has(channel.brokerId)) chosen.set(channel.brokerId, channel)
    this.review()
  }
}
