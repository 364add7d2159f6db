/**
 * Offers each busy producer a socket to the shard that it writes to, and ends that socket when its terms change.
 * Runs on: main. Touches: a timer, the ports to the shards.
 *
 *   busy -> offered -> on the shard -> ended, and a pause before the next offer
 */
import type { TopicImage } from '#core/cluster/metadata/metadata-image.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import type { ProducedBatch } from '#core/frontend/shards/produce-target.js'
import type { ProduceSocketExit, ProduceSocketStart } from '#core/threads/mailbox/socket-loans.js'
import { produceSocketExitLabels } from '#core/threads/metrics/metric-table.js'
import { openingMs } from '#core/wire/protocol/produce-socket.js'
import { loadDuplicate } from '../../process/duplicate-descriptor.js'
import type { BinarySession } from '../binary-session.js'
import type { TlsMaterial } from '../transport.js'
import { clientRule, secureContextOf } from '../ws-server.js'
import { Arrivals } from './arrivals.js'
import { Contention } from './contention.js'
import { admits, Grant, obstacleOf } from './grant.js'
import { busyBytes, type Load, ProducerLoads, reviewIntervalMs } from './producer-loads.js'

/** Resolves when the shard has closed the socket. */
export type PassSocket = (shard: number, start: ProduceSocketStart) => Promise<ProduceSocketExit>

/** The state of one session for one shard. */
interface Place {
  grant: Grant | undefined
  /** The last grant's samples. A producer may write to its topics in turns. */
  earlier: readonly number[]
  nextOfferMs: number
  pauseMs: number
}

const firstPauseMs = 500
/** The pause doubles whenever a socket lasts less than this, so no client keeps a shard busy with handshakes. */
const longestPauseMs = 60_000
/** Each change of the metadata makes main judge the topics again. */
const maxTopics = 64
const maxPartitions = 4096

export class ProduceSockets {
  readonly arrivals = new Arrivals()
  tls: TlsMaterial | undefined
  private readonly services: FrontEndServices
  private readonly pass: PassSocket
  private readonly spareDescriptors: () => number
  private readonly loads = new ProducerLoads<BinarySession>()
  private readonly grants = new Set<Grant>()
  private readonly countsByShard: number[]
  private readonly contentions: readonly Contention[]
  private readonly places = new WeakMap<object, Map<number, Place>>()
  private timer: NodeJS.Timeout | undefined

  constructor(services: FrontEndServices, pass: PassSocket, spareDescriptors: () => number) {
    this.services = services
    this.pass = pass
    this.spareDescriptors = spareDescriptors
    this.countsByShard = services.context.router.proxies.map(() => 0)
    this.contentions = this.countsByShard.map(() => new Contention())
  }

  /** Call it for each batch that main has admitted. */
  count(session: BinarySession, batch: ProducedBatch, mayOffer: boolean): void {
    const { router } = this.services.context
    const shard = router.shardNumberOf(batch.partitionId)
    const waitedBytes = router.proxies[shard]!.hasWaiting ? batch.length : 0
    this.contentions[shard]!.wrote(session.account.name, batch.length, waitedBytes)
    if (mayOffer) this.loads.add(session, shard, batch)
    this.timer ??= setInterval(() => this.review(), reviewIntervalMs).unref()
  }

  /** Call it in the same turn as a change of the metadata or the settings, so that no later batch escapes it. */
  checkAll(): void {
    for (const grant of this.grants) this.checkGrant(grant)
  }

  /** The same for a session that has closed, or has other rights now. */
  check(session: object): void {
    for (const { grant } of this.places.get(session)?.values() ?? []) if (grant !== undefined) this.checkGrant(grant)
  }

  close(): void {
    clearInterval(this.timer)
  }

  private checkGrant(grant: Grant): void {
    const isUnused = grant.tag !== undefined && performance.now() - grant.offeredMs > openingMs
    const exit = isUnused ? 'unopened' : (grant.breach() ?? this.contentionFor(grant.shard))
    if (exit !== undefined) this.recall(grant, exit)
  }

  private contentionFor(shard: number): ProduceSocketExit | undefined {
    return this.contentions[shard]!.isOn ? 'contention' : undefined
  }

  private recall(grant: Grant, exit: ProduceSocketExit): void {
    grant.recall(exit)
    if (grant.tag === undefined) return
    this.arrivals.forget(grant.session.remoteAddress, grant.tag)
    this.ended(grant, exit)
  }

  private review(): void {
    const nowMs = performance.now()
    for (const grant of this.grants) grant.count(nowMs, this.contentions[grant.shard]!)
    for (const contention of this.contentions) contention.review(nowMs)
    this.checkAll()
    this.loads.review((session, shard, load) => {
      const place = this.placeOf(session, shard)
      if (nowMs < place.nextOfferMs) return
      place.nextOfferMs = nowMs + firstPauseMs
      if (place.grant !== undefined) return this.widen(place.grant, load)
      const exit = obstacleOf(this.services, session) ?? this.contentionFor(shard) ?? this.offer(session, shard, load)
      if (exit !== undefined) this.countExit(exit)
    })
    if (this.grants.size > 0 || !this.loads.isEmpty) return
    clearInterval(this.timer)
    this.timer = undefined
  }

  /** Ends a socket that lacks partitions with which the session keeps main busy. The next offer has them. */
  private widen(grant: Grant, { suitedBytes, partitionIds }: Load): void {
    const { session, shard, terms } = grant
    if (suitedBytes < busyBytes || grant.tag !== undefined) return
    const wider = this.partitionsByTopic(session, shard, [...grant.samples, ...partitionIds]).flat()
    if (wider.some((id) => partitionIds.has(id) && !terms.partitionIds.has(id))) this.recall(grant, 'changed')
  }

  /** Returns why it offers nothing. */
  private offer(session: BinarySession, shard: number, load: Load): ProduceSocketExit | undefined {
    if (load.suitedBytes < busyBytes) return 'batch'
    const isFull = this.countsByShard[shard]! >= this.services.context.config.maxSocketsPerShard
    if (isFull || this.grants.size >= this.spareDescriptors() || loadDuplicate() === undefined) return 'limit'
    const place = this.placeOf(session, shard)
    const byTopic = this.partitionsByTopic(session, shard, [...load.partitionIds, ...place.earlier])
    if (!byTopic.flat().some((id) => load.partitionIds.has(id))) return 'admission'
    const grant = new Grant(this.services, session, shard, byTopic)
    const tag = this.arrivals.expect(session.remoteAddress, (...socket) => void this.arrived(grant, ...socket))
    grant.tag = tag
    place.grant = grant
    place.earlier = grant.samples
    this.grants.add(grant)
    this.countsByShard[shard]!++
    const { secret, partitionIds, limits } = grant.terms
    session.offerSocket({ tag, secret, partitionIds: [...partitionIds], maxBatchBytes: limits.requestBytes })
    return undefined
  }

  /** Returns the partitions that the shard leads, for each admitted topic among those written. */
  private partitionsByTopic(session: BinarySession, shard: number, written: Iterable<number>): number[][] {
    const { cluster, router } = this.services.context
    const isHere = (id: number): boolean => router.shardNumberOf(id) === shard && router.forwarder?.leads(id) !== false
    const judged = new Set<TopicImage>()
    const byTopic: number[][] = []
    let room = maxPartitions
    for (const id of written) {
      const topic = cluster.image().partitionById(id)?.topic
      if (topic === undefined || judged.has(topic) || !isHere(id)) continue
      judged.add(topic)
      if (!admits(this.services, session, topic)) continue
      const ids = topic.partitions.map(({ partitionId }) => partitionId).filter(isHere)
      byTopic.push(ids.slice(0, room))
      room -= ids.length
      if (room <= 0 || byTopic.length === maxTopics) break
    }
    return byTopic
  }

  private async arrived(grant: Grant, descriptor: number, received: Uint8Array): Promise<void> {
    const { writer } = this.services.context.metrics
    const gaugeAt = writer.index('streambus_produce_sockets')
    const tls = this.tls && { ...secureContextOf(this.tls), ...clientRule(this.tls) }
    grant.tag = undefined
    writer.add(gaugeAt, 1)
    const exit = await this.pass(grant.shard, { ...grant.terms, descriptor, received, tls })
    writer.add(gaugeAt, -1)
    this.ended(grant, exit === 'closed' ? (grant.exit ?? exit) : exit)
  }

  private ended(grant: Grant, exit: ProduceSocketExit): void {
    const nowMs = performance.now()
    const place = this.placeOf(grant.session, grant.shard)
    grant.count(nowMs, this.contentions[grant.shard]!)
    this.grants.delete(grant)
    this.countsByShard[grant.shard]!--
    this.countExit(exit)
    if (nowMs - grant.offeredMs > longestPauseMs) place.pauseMs = firstPauseMs
    place.grant = undefined
    place.nextOfferMs = nowMs + (exit === 'unopened' ? longestPauseMs : place.pauseMs)
    place.pauseMs = Math.min(longestPauseMs, 2 * place.pauseMs)
  }

  private placeOf(session: BinarySession, shard: number): Place {
    const byShard = this.places.get(session) ?? new Map<number, Place>()
    const place = byShard.get(shard) ?? { grant: undefined, earlier: [], nextOfferMs: 0, pauseMs: firstPauseMs }
    this.places.set(session, byShard.set(shard, place))
    return place
  }

  private countExit(exit: ProduceSocketExit): void {
    const { writer } = this.services.context.metrics
    writer.add(writer.index('streambus_produce_socket_exits_total', produceSocketExitLabels.indexOf(exit)), 1)
  }
}
