/**
 * The sockets that a shard has borrowed, and what they share. To the shards, this one included, they are one more front
 * end: their batches pass the same gates and rings as all others.
 * Runs on: shard worker. Touches: its rings to every shard, its port.
 */
import { closeSync } from 'node:fs'
import { BlockPool } from '#core/base/bytes/block-pool.js'
import { Accounts } from '#core/frontend/fair/accounts.js'
import { ThreadGate } from '#core/frontend/fair/thread-gate.js'
import { ShardProxy } from '#core/frontend/shards/shard-proxy.js'
import { type FromShard, shardOf } from '#core/threads/mailbox/control.js'
import type { SocketLoan, ToBorrower } from '#core/threads/mailbox/socket-loans.js'
import { isPowerOfTwo } from '#core/threads/metrics/repeat-counter.js'
import { eventLoop } from '../../shared/event-loop.js'
import { KafkaMetrics } from '../../shared/kafka-lane/kafka-metrics.js'
import type { LoanRest } from '../../shared/kafka-lane/loan-rest.js'
import { ProduceLane } from '../../shared/kafka-lane/produce-lane.js'
import { BorrowedSocket } from './borrowed-socket.js'

export type SocketRings = Extract<ToBorrower, { kind: 'socketRings' }>

const reviewIntervalMs = 100
/** Shards don't signal when they free space in a ring. */
const retryMs = 1

export class ShardSockets {
  readonly lane = new ProduceLane()
  readonly accounts = new Accounts()
  readonly metrics: KafkaMetrics
  readonly turns: ThreadGate
  /** Asks for a turn of the shard, once all sockets have been read. */
  readonly wake: () => void
  /** The unanswered batches of all sockets. */
  inFlightBytes = 0
  /** Without a living socket, V8 forgets their shape and throws away the compiled code of the shard's whole turn. */
  lastEnded: BorrowedSocket | undefined
  private readonly say: (message: FromShard) => void
  private readonly sockets = new Set<BorrowedSocket>()
  private readonly unflushed: BorrowedSocket[] = []
  private readonly proxies: readonly ShardProxy[]
  /** The sockets limit `inFlightBytes` instead, so no batch is refused for lack of room. */
  private readonly budget = { usedBytes: 0, maxBytes: Number.POSITIVE_INFINITY }
  private nextReviewMs = 0
  private bugCount = 0

  constructor({ rings, metrics }: SocketRings, say: (message: FromShard) => void, wake: () => void) {
    this.say = say
    this.wake = wake
    this.metrics = new KafkaMetrics(metrics, 'frontEnd')
    this.turns = new ThreadGate(eventLoop, (kind) => this.metrics.longStep(kind))
    const shared = { budget: this.budget, nowMs: eventLoop.nowMs, blocks: new BlockPool() }
    this.proxies = rings.map((pair) => new ShardProxy({ ...pair, ...shared }))
  }

  get isEmpty(): boolean {
    return this.sockets.size === 0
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

  /** Call it before the shard confirms a change of the metadata, which may have revoked a right. */
  giveBackAll(): void {
    for (const socket of this.sockets) socket.giveBack()
  }

  /** Call it when a lender's thread has ended. */
  closeAllOf(frontEnd: number): void {
    for (const socket of this.sockets) if (socket.frontEnd === frontEnd) socket.close()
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
    for (const proxy of proxies) proxy.flush()
    if (nowMs < this.nextReviewMs) return
    this.nextReviewMs = nowMs + reviewIntervalMs
    for (const socket of this.sockets) socket.review(nowMs)
    this.metrics.writer.publish(Number.POSITIVE_INFINITY)
  }

  proxyFor(partitionId: number): ShardProxy {
    return this.proxies[shardOf(partitionId, this.proxies.length)]!
  }

  isWaiting(socket: BorrowedSocket): boolean {
    if (this.budget.usedBytes > 0) for (const proxy of this.proxies) if (proxy.isWaiting(socket)) return true
    return false
  }

  flushLater(socket: BorrowedSocket): void {
    this.unflushed.push(socket)
  }

  ended(socket: BorrowedSocket, rest: LoanRest | undefined): void {
    this.sockets.delete(socket)
    this.lastEnded = socket
    this.wake()
    this.metrics.writer.publish(Number.POSITIVE_INFINITY)
    this.say({ kind: 'loanEnded', frontEnd: socket.frontEnd, id: socket.loan.id, rest })
  }

  /** A client can repeat its request, so the log has the 1st, 2nd, 4th, 8th ... */
  reportBug(thrown: unknown): void {
    if (!isPowerOfTwo(++this.bugCount)) return
    const what = String(thrown instanceof Error ? thrown.stack : thrown)
    this.say({ kind: 'log', level: 'error', message: `a Kafka request failed; please report this bug: ${what}` })
  }
}
