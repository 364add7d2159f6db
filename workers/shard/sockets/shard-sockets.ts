/**
 * The sockets that a shard reads, and what they share. To the shards, this one included, they are one more front
 * end: their batches pass the same gates and rings as all others.
 * Runs on: shard worker. Touches: its rings to every shard, its port.
 */
import { closeSync } from 'node:fs'
import { assert } from '#core/base/errors/assert.js'
import type { Account } from '#core/frontend/fair/account.js'
import { Accounts } from '#core/frontend/fair/accounts.js'
import { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import { ProduceStages } from '#core/frontend/shards/produce-stages.js'
import type { ProducedBatch } from '#core/frontend/shards/produce-target.js'
import { ShardProxy } from '#core/frontend/shards/shard-proxy.js'
import { type FromShard, shardOf } from '#core/threads/mailbox/control.js'
import type { LoanUsage, ProduceSocketStart, SocketLoan, ToBorrower } from '#core/threads/mailbox/socket-loans.js'
import { isPowerOfTwo } from '#core/threads/metrics/repeat-counter.js'
import { sharedClockOffsetMs } from '#core/threads/metrics/shared-clock.js'
import { eventLoop } from '../../shared/event-loop.js'
import { KafkaMetrics } from '../../shared/kafka-lane/kafka-metrics.js'
import { ProduceLane } from '../../shared/kafka-lane/produce-lane.js'
import { ProduceSocket, type SocketHost } from '../../shared/produce-sockets/produce-socket.js'
import { BorrowedSocket } from './borrowed-socket.js'

export interface ShardSocket {
  readonly account: Account
  /** Sends the answers that are ready. */
  flush(): void
  /** Starts the batches that may start. */
  advance(): void
  review(nowMs: number): void
  close(): void
}

export type SocketRings = Extract<ToBorrower, { kind: 'socketRings' }>

const reviewIntervalMs = 100
/** Shards don't signal when they free space in a ring. */
const retryMs = 1

export class ShardSockets implements SocketHost {
  readonly lane = new ProduceLane()
  readonly metrics: KafkaMetrics
  /** For streambus.v1. It shares the writer of `metrics`. */
  readonly nativeMetrics: FrontEndMetrics
  readonly turns: ThreadGate
  /** Asks for a turn of the shard, once all sockets have been read. */
  readonly wake: () => void
  /** The unanswered batches of all sockets. */
  inFlightBytes = 0
  /** What the produce sockets have received since SocketLoop last stepped the shard. */
  newBytes = 0
  /** Without a living socket, V8 forgets their shape and throws away the compiled code of the shard's whole turn. */
  private readonly lastEnded = new Map<string, ShardSocket>()
  private readonly accounts = new Accounts()
  private readonly stages: ProduceStages
  private readonly say: (message: FromShard) => void
  private readonly sockets = new Set<ShardSocket>()
  private readonly unflushed: ShardSocket[] = []
  private readonly proxies: readonly ShardProxy[]
  private readonly proxiesByShard: readonly (ShardProxy | undefined)[]
  /** The sockets limit `inFlightBytes` instead, so no batch is refused for lack of room. */
  private readonly budget = { usedBytes: 0, maxBytes: Number.POSITIVE_INFINITY }
  private nextReviewMs = 0
  private bugCount = 0

  constructor({ rings, metrics }: SocketRings, say: (message: FromShard) => void, wake: () => void) {
    this.say = say
    this.wake = wake
    this.metrics = new KafkaMetrics(metrics, 'frontEnd')
    this.turns = new ThreadGate(eventLoop, (kind) => this.metrics.longStep(kind))
    const { writer } = this.metrics
    const { nowMs } = eventLoop
    this.nativeMetrics = new FrontEndMetrics(metrics, 'frontEnd', writer)
    this.stages = new ProduceStages(writer, nowMs, sharedClockOffsetMs(process.hrtime, nowMs))
    const shared = { budget: this.budget, nowMs, stages: this.stages }
    this.proxiesByShard = rings.map((pair) => pair && new ShardProxy({ ...pair, ...shared }))
    this.proxies = this.proxiesByShard.filter((proxy) => proxy !== undefined)
  }

  get isEmpty(): boolean {
    return this.sockets.size === 0
  }

  get hasProduceSockets(): boolean {
    for (const socket of this.sockets) if (socket instanceof ProduceSocket) return true
    return false
  }

  /** How long the shard may sleep. Read it after parking the doorbell. */
  get maxSleepMs(): number {
    if (this.unflushed.length > 0) return 0
    for (const proxy of this.proxies) if (proxy.hasReplies()) return 0
    return this.budget.usedBytes > 0 ? retryMs : reviewIntervalMs
  }

  /** `imageVersion` is that of the shard's metadata. */
  borrow(frontEnd: number, loan: SocketLoan, imageVersion: number): void {
    let socket: BorrowedSocket
    try {
      socket = new BorrowedSocket(this, frontEnd, loan)
    } catch (error) {
      this.reportBug(error)
      closeSync(loan.descriptor)
      return this.say({ kind: 'loanEnded', frontEnd, id: loan.id, rest: undefined })
    }
    this.sockets.add(socket)
    if (loan.imageVersion === imageVersion) socket.advance()
    else socket.giveBack()
  }

  adopt(id: number, start: ProduceSocketStart): void {
    let socket: ProduceSocket | undefined
    try {
      socket = new ProduceSocket(this, id, start)
      this.sockets.add(socket)
      socket.open()
    } catch (error) {
      this.reportBug(error)
      if (socket !== undefined) return socket.close()
      closeSync(start.descriptor)
      this.say({ kind: 'produceSocketEnded', id, exit: 'unopened' })
    }
  }

  /** The time that the account spends on this thread is added to `usage`. */
  accountOf(payer: SocketLoan['payer'], usage: LoanUsage): Account {
    return this.accounts.tagged(payer).limitedBy({ spend: (tookMs) => (usage.timeUs += tookMs * 1000) })
  }

  private get borrowed(): BorrowedSocket[] {
    return [...this.sockets].filter((socket) => socket instanceof BorrowedSocket)
  }

  /** Call it before the shard confirms a change of the metadata, which may have revoked a right. */
  giveBackAll(): void {
    for (const socket of this.borrowed) socket.giveBack()
  }

  /** Call it when a lender's thread has ended. */
  closeAllOf(frontEnd: number): void {
    for (const socket of this.borrowed) if (socket.frontEnd === frontEnd) socket.close()
  }

  /** An open socket would keep the thread alive after its shard has ended. */
  closeAll(): void {
    for (const socket of this.sockets) socket.close()
  }

  /** Sends the responses that are complete, and wakes the shards that have new batches. */
  pump(nowMs: number): void {
    if (this.isEmpty) return
    const { proxies, unflushed } = this
    for (const proxy of proxies) {
      if (proxy.hasReplies()) proxy.drain(Number.POSITIVE_INFINITY)
      if (proxy.hasWaiting) proxy.pumpWaiting()
    }
    while (unflushed.length > 0) unflushed.shift()!.flush()
    this.stages.sent()
    for (const proxy of proxies) proxy.flush()
    if (nowMs < this.nextReviewMs) return
    this.nextReviewMs = nowMs + reviewIntervalMs
    for (const socket of this.sockets) socket.review(nowMs)
    this.publish()
  }

  /** Prepares the next commit of this thread's shard, while that waits for a sync. */
  refill(shard: number): void {
    const proxy = this.proxiesByShard[shard]!
    const waiting = proxy.hasWaiting ? [...this.sockets].filter((socket) => proxy.isWaiting(socket)) : []
    proxy.refill()
    for (const socket of waiting) socket.advance()
  }

  produce(socket: ProduceSocket, batch: ProducedBatch): number {
    this.wake()
    return this.proxyFor(batch.partitionId).produce(socket, batch)
  }

  proxyFor(partitionId: number): ShardProxy {
    return this.proxiesByShard[shardOf(partitionId, this.proxiesByShard.length)]!
  }

  isWaiting(socket: ShardSocket): boolean {
    if (this.budget.usedBytes > 0) for (const proxy of this.proxies) if (proxy.isWaiting(socket)) return true
    return false
  }

  flushLater(socket: ShardSocket): void {
    this.unflushed.push(socket)
  }

  ended(socket: ShardSocket, end: FromShard): void {
    const wasOpen = this.sockets.delete(socket)
    assert(wasOpen, 'a socket ends twice')
    // Bytes that stayed counted would throttle all later sockets.
    assert(!this.isEmpty || this.inFlightBytes === 0, 'bytes are in flight without a socket')
    this.lastEnded.set(end.kind, socket)
    this.wake()
    this.publish()
    this.say(end)
  }

  private publish(): void {
    this.metrics.setLevels(0, 0, this.budget.usedBytes)
    this.metrics.writer.publish(Number.POSITIVE_INFINITY)
  }

  /** A client can repeat its request, so the log has the 1st, 2nd, 4th, 8th ... */
  reportBug(thrown: unknown): void {
    if (!isPowerOfTwo(++this.bugCount)) return
    const what = String(thrown instanceof Error ? thrown.stack : thrown)
    this.say({ kind: 'log', level: 'error', message: `a produce request failed; please report this bug: ${what}` })
  }
}
