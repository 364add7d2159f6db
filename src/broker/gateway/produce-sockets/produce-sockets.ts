/**
 * Offers each busy client a socket to another thread, and ends that socket when its terms change. Plain batches get a
 * produce socket to their shard. Other batches and deliveries get a data socket to a network worker, if there are any.
 * Runs on: main. Touches: a timer, the ports to those threads.
 *
 *   busy -> offered -> on the other thread -> ended, and a pause before the next offer
 */
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import type { Subscription } from '#core/frontend/reads/subscriptions.js'
import type { ProducedBatch } from '#core/frontend/shards/produce-target.js'
import {
  maxLaneRequestBytes,
  type ProduceSocketExit,
  type ProduceSocketStart,
} from '#core/threads/mailbox/socket-loans.js'
import { produceSocketExitLabels } from '#core/threads/metrics/metric-table.js'
import { openingMs, suitsDataSocket, suitsProduceSocket } from '#core/wire/protocol/produce-socket.js'
import { loadDuplicate } from '../../process/duplicate-descriptor.js'
import type { NetworkThreads } from '../../threads/network-threads.js'
import type { BinarySession } from '../binary-session.js'
import type { TlsMaterial } from '../transport.js'
import { clientRule, secureContextOf } from '../ws-server.js'
import { Arrivals } from './arrivals.js'
import { Contention } from './contention.js'
import { Grant } from './grant.js'
import { busyBytes, type Destination, type Load, ProducerLoads, reviewIntervalMs } from './producer-loads.js'
import { type ByTopic, Scope } from './scope.js'

/** Resolves when the shard has closed the socket. */
export type PassSocket = (shard: number, start: ProduceSocketStart) => Promise<ProduceSocketExit>

interface Threads {
  readonly toShard: PassSocket | undefined
  readonly network: NetworkThreads | undefined
}

/** The state of one session for one destination. */
interface Place {
  readonly scope: Scope
  grant: Grant | undefined
  /** The last grant's samples. A client may use its topics in turns. */
  earlier: Pick<Grant, 'samples' | 'readSamples'>
  nextOfferMs: number
  pauseMs: number
}

const firstPauseMs = 500
/** The pause doubles whenever a socket lasts less than this, so no client keeps a thread busy with handshakes. */
const longestPauseMs = 60_000

export class ProduceSockets {
  readonly arrivals = new Arrivals()
  tls: TlsMaterial | undefined
  private readonly services: FrontEndServices
  private readonly threads: Threads
  private readonly spareDescriptors: () => number
  private readonly loads = new ProducerLoads<BinarySession>()
  private readonly grants = new Set<Grant>()
  private readonly counts = new Map<Destination, number>()
  private readonly contentions: readonly Contention[]
  private readonly places = new WeakMap<object, Map<Destination, Place>>()
  private timer: NodeJS.Timeout | undefined

  constructor(services: FrontEndServices, threads: Threads, spareDescriptors: () => number) {
    this.services = services
    this.threads = threads
    this.spareDescriptors = spareDescriptors
    this.contentions = services.context.router.proxies.map(() => new Contention())
  }

  /** Call it for each batch that main has admitted. */
  count(session: BinarySession, batch: ProducedBatch, mayOffer: boolean): void {
    const { router } = this.services.context
    const { partitionId, bytes, start, length, acks } = batch
    const shard = router.shardNumberOf(partitionId)
    this.contentions[shard]!.wrote(session.account.name, length, router.proxies[shard]!.hasWaiting ? length : 0)
    this.startReviews()
    if (!mayOffer) return
    const to = this.mayUseNetwork(session) && !this.suitsShard(batch) ? 'network' : shard
    const suits = to === 'network' ? suitsDataSocket : suitsProduceSocket
    const isSuited = length <= maxLaneRequestBytes && suits(bytes, start, length, acks)
    const load = this.loads.add(session, to, length, isSuited)
    if (isSuited) load.partitionIds.add(partitionId)
  }

  countDelivery(session: BinarySession, { source, partitionId }: Subscription, sizeBytes: number): void {
    if (source !== undefined || !this.mayUseNetwork(session)) return
    this.loads.add(session, 'network', sizeBytes, true).readPartitionIds.add(partitionId)
    this.startReviews()
  }

  private startReviews(): void {
    this.timer ??= setInterval(() => this.review(), reviewIntervalMs).unref()
  }

  private mayUseNetwork(session: BinarySession): boolean {
    return this.threads.network !== undefined && session.mayOpenDataSocket
  }

  private suitsShard({ partitionId, bytes, start, length, acks }: ProducedBatch): boolean {
    const { context, packed } = this.services
    if (this.threads.toShard === undefined || context.router.tracer !== undefined) return false
    return suitsProduceSocket(bytes, start, length, acks) && !packed.needsEveryBatch(partitionId)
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
    const isContended = grant.samples.length > 0 && this.isContended(grant.scope.to)
    const exit = isUnused ? 'unopened' : (grant.breach() ?? (isContended ? 'contention' : undefined))
    if (exit !== undefined) this.recall(grant, exit)
  }

  private isContended(to: Destination): boolean {
    return to === 'network' ? this.contentions.some(({ isOn }) => isOn) : this.contentions[to]!.isOn
  }

  private recall(grant: Grant, exit: ProduceSocketExit): void {
    grant.recall(exit)
    if (grant.tag === undefined) return
    this.arrivals.forget(grant.scope.session.remoteAddress, grant.tag)
    this.ended(grant, exit)
  }

  private review(): void {
    const nowMs = performance.now()
    for (const grant of this.grants) grant.count(nowMs, this.contentions)
    for (const contention of this.contentions) contention.review(nowMs)
    this.checkAll()
    this.loads.review((session, to, load) => {
      const place = this.placeOf(session, to)
      if (nowMs < place.nextOfferMs) return
      place.nextOfferMs = nowMs + firstPauseMs
      if (place.grant !== undefined) return this.widen(place.grant, load)
      const exit = place.scope.obstacle ?? this.offer(place, load)
      if (exit !== undefined) this.countExit(exit)
    })
    if (this.grants.size > 0 || !this.loads.isEmpty) return
    clearInterval(this.timer)
    this.timer = undefined
  }

  /** Ends a socket that lacks partitions with which the session keeps main busy. The next offer has them. */
  private widen(grant: Grant, load: Load): void {
    const { scope } = grant
    if (load.suitedBytes < busyBytes || grant.tag !== undefined) return
    const writes = this.isContended(scope.to) ? [] : scope.writes([...grant.samples, ...load.partitionIds])
    const reads = scope.reads([...grant.readSamples, ...load.readPartitionIds])
    if (helps(load, writes, reads, grant.terms)) this.recall(grant, 'changed')
  }

  /** Returns why it offers nothing. */
  private offer(place: Place, load: Load): ProduceSocketExit | undefined {
    const { scope, earlier } = place
    const { session, to } = scope
    if (this.isContended(to) && load.readPartitionIds.size === 0) return 'contention'
    if (load.suitedBytes < busyBytes) return 'batch'
    const count = this.counts.get(to) ?? 0
    const isFull = count >= this.maxSocketsOf(to) || this.grants.size >= this.spareDescriptors()
    if (isFull || loadDuplicate() === undefined) return 'limit'
    const writes = this.isContended(to) ? [] : scope.writes([...load.partitionIds, ...earlier.samples])
    const reads = scope.reads([...load.readPartitionIds, ...earlier.readSamples])
    if (!helps(load, writes, reads)) return 'admission'
    const grant = new Grant(scope, writes, reads)
    const tag = this.arrivals.expect(session.remoteAddress, (...socket) => void this.arrived(grant, ...socket))
    grant.tag = tag
    place.grant = grant
    place.earlier = { samples: grant.samples, readSamples: grant.readSamples }
    this.grants.add(grant)
    this.counts.set(to, count + 1)
    const { secret, limits } = grant.terms
    const offer = { tag, secret, partitionIds: writes.flat(), maxBatchBytes: limits.requestBytes }
    session.offerSocket(to === 'network' ? { ...offer, readPartitionIds: reads.flat() } : offer)
    return undefined
  }

  private maxSocketsOf(to: Destination): number {
    if (to === 'network') return this.threads.network!.maxSockets
    return this.threads.toShard === undefined ? 0 : this.services.context.config.maxSocketsPerShard
  }

  private async arrived(grant: Grant, descriptor: number, received: Uint8Array): Promise<void> {
    const { to } = grant.scope
    const { writer } = this.services.context.metrics
    const gaugeAt = writer.index(to === 'network' ? 'streambus_data_sockets' : 'streambus_produce_sockets')
    const tls = this.tls && { ...secureContextOf(this.tls), ...clientRule(this.tls) }
    const start = { ...grant.terms, descriptor, received, tls }
    grant.tag = undefined
    writer.add(gaugeAt, 1)
    const exit = await (to === 'network'
      ? this.threads.network!.pass(start, (report) => grant.mirror(report))
      : this.threads.toShard!(to, start))
    writer.add(gaugeAt, -1)
    this.ended(grant, exit === 'closed' ? (grant.exit ?? exit) : exit)
  }

  private ended(grant: Grant, exit: ProduceSocketExit): void {
    const nowMs = performance.now()
    const { session, to } = grant.scope
    const place = this.placeOf(session, to)
    grant.count(nowMs, this.contentions)
    grant.end()
    this.grants.delete(grant)
    this.counts.set(to, this.counts.get(to)! - 1)
    this.countExit(exit)
    if (nowMs - grant.offeredMs > longestPauseMs) place.pauseMs = firstPauseMs
    place.grant = undefined
    place.nextOfferMs = nowMs + (exit === 'unopened' ? longestPauseMs : place.pauseMs)
    place.pauseMs = Math.min(longestPauseMs, 2 * place.pauseMs)
  }

  private placeOf(session: BinarySession, to: Destination): Place {
    const places = this.places.get(session) ?? new Map<Destination, Place>()
    const place = places.get(to) ?? {
      scope: new Scope(this.services, session, to),
      grant: undefined,
      earlier: { samples: [], readSamples: [] },
      nextOfferMs: 0,
      pauseMs: firstPauseMs,
    }
    this.places.set(session, places.set(to, place))
    return place
  }

  private countExit(exit: ProduceSocketExit): void {
    const { writer } = this.services.context.metrics
    writer.add(writer.index('streambus_produce_socket_exits_total', produceSocketExitLabels.indexOf(exit)), 1)
  }
}

/** Whether a socket with these partitions would take a part of the load that one with `terms` doesn't. */
function helps(load: Load, writes: ByTopic, reads: ByTopic, terms?: Grant['terms']): boolean {
  if (writes.flat().some((id) => load.partitionIds.has(id) && !terms?.partitionIds.has(id))) return true
  return reads.flat().some((id) => load.readPartitionIds.has(id) && !terms?.readPartitionIds.has(id))
}
