/**
 * The buffer memory that the connections of all Kafka workers share. Data waiting for a shard drains by itself, so
 * senders are paused until it has. Data waiting for a client may never drain, so above the limit, the workers that hold
 * more than their part close their worst connections.
 * Runs on: Kafka worker. Touches: connections, a timer.
 */
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import type { BaseServices } from '#core/frontend/front-end-services.js'
import type { KafkaConnection } from './connection.js'
import { LargeRequests } from './large-requests.js'
import type { Siblings } from './siblings/siblings.js'
import { Ticket } from './siblings/ticket.js'
import type { Account } from '#core/frontend/fair/account.js'

const smallestFetchBytes = 64 * 1024
/** With the default max.message.bytes, no batch is larger. */
export const usualReadBytes = 2 << 20
/** Among connections that have all just made progress, size decides. */
const minAgeMs = 100

export class BufferBudget {
  /** On this thread. */
  ownBytes = 0
  readonly largeRequests: LargeRequests
  private readonly siblings: Siblings
  private readonly config: BrokerConfig
  private readonly services: BaseServices
  private readonly connections: ReadonlySet<KafkaConnection>
  private readonly paused = new Set<KafkaConnection>()
  private timer: NodeJS.Timeout | undefined
  /** The paused connection whose turn it is. */
  private resumed: KafkaConnection | undefined
  private isEvicting = false

  constructor(
    config: BrokerConfig,
    services: BaseServices,
    connections: ReadonlySet<KafkaConnection>,
    siblings: Siblings,
  ) {
    this.siblings = siblings
    this.largeRequests = new LargeRequests(() => this.isCrowded, new Ticket(siblings))
    this.config = config
    this.services = services
    this.connections = connections
  }

  private get heldBytes(): number {
    return this.siblings.exist ? 1024 * this.siblings.board.sum('heldKiB') : this.ownBytes
  }

  /** Responses shrink long before the limit, so slow consumers alone don't reach it. */
  get fetchBytes(): number {
    const { maxKafkaBufferBytes, maxFetchBytes } = this.config
    const share = Math.floor((maxKafkaBufferBytes / 2 - this.heldBytes) / 8)
    return Math.max(smallestFetchBytes, Math.min(maxFetchBytes, share))
  }

  /** Whether there is enough free memory to read ahead. */
  get isRoomy(): boolean {
    return this.heldBytes < this.config.maxKafkaBufferBytes / 8
  }

  /** Whether a response may grow by this many bytes. While memory is short, large batches wait for a later fetch. */
  fits(sizeBytes: number): boolean {
    const { maxKafkaBufferBytes: limit } = this.config
    return sizeBytes <= usualReadBytes || this.heldBytes <= limit / 4 || this.heldBytes + sizeBytes <= limit * 0.55
  }

  /** Whether the connection may send more to the shards. If not, its `advance` is called when its turn comes. */
  admits(connection: KafkaConnection): boolean {
    if (this.hasSpace && (this.paused.size === 0 || this.resumed === connection)) return true
    if (!this.paused.has(connection) && this.hasReserveFor(connection.account)) return true
    this.paused.add(connection)
    this.timer ??= setInterval(() => this.resume(), 1)
    return false
  }

  isPaused(connection: KafkaConnection): boolean {
    return this.paused.has(connection) || this.largeRequests.isWaiting(connection)
  }

  delete(connection: KafkaConnection): void {
    this.paused.delete(connection)
    this.largeRequests.delete(connection)
  }

  add(differenceBytes: number): void {
    if (differenceBytes === 0) return
    this.ownBytes += differenceBytes
    if (this.siblings.exist) this.siblings.board.set(this.siblings.thread, 'heldKiB', this.ownBytes / 1024)
    this.review()
  }

  /** Call it now and then, because the other workers may have taken the rest of the memory. */
  review(): void {
    if (!this.isOver(this.config.maxKafkaBufferBytes) || this.isEvicting) return
    this.isEvicting = true
    queueMicrotask(() => this.evict())
  }

  private isOver(limitBytes: number): boolean {
    return this.ownBytes > limitBytes / this.siblings.board.threadCount && this.heldBytes > limitBytes
  }

  /** The remaining memory must hold one more request of the largest size, plus all other traffic. */
  private get isCrowded(): boolean {
    const { maxKafkaBufferBytes, maxKafkaRequestBytes } = this.config
    return this.heldBytes >= Math.min(maxKafkaBufferBytes / 4, (maxKafkaBufferBytes - maxKafkaRequestBytes) / 2)
  }

  private get hasSpace(): boolean {
    return this.services.context.router.waitingBudget.usedBytes < this.config.maxInFlightBytes
  }

  /** An account with little waiting isn't paused for the others' sake, so it reaches the shards' gates at once. */
  private hasReserveFor(account: Account): boolean {
    const { packed, context } = this.services
    const { proxies, waitingBudget } = context.router
    const { maxInFlightBytes } = this.config
    if (waitingBudget.usedBytes >= 1.25 * maxInFlightBytes) return false
    const ownBytes = proxies.reduce((sum, proxy) => sum + proxy.waitingBytesOf(account), packed.waitingBytesOf(account))
    return ownBytes < maxInFlightBytes / 16
  }

  private resume(): void {
    for (const connection of Array.from(this.paused)) {
      if (!this.hasSpace && !this.hasReserveFor(connection.account)) continue
      this.paused.delete(connection)
      this.resumed = connection
      connection.advance()
      this.resumed = undefined
    }
    if (this.paused.size > 0) return
    clearInterval(this.timer)
    this.timer = undefined
  }

  /** Frees an eighth of the limit at once, because each call sorts all connections. */
  private evict(): void {
    const limit = this.config.maxKafkaBufferBytes
    const nowMs = performance.now()
    const burdenOf = (one: KafkaConnection): number => one.heldBytes * (nowMs - one.progressMs + minAgeMs)
    for (const worst of [...this.connections].sort((one, other) => burdenOf(other) - burdenOf(one))) {
      if (!this.isOver((limit * 7) / 8)) break
      worst.drop('memory', `it holds ${worst.heldBytes} bytes, and maxKafkaBufferBytes (${limit}) is used up`)
    }
    this.isEvicting = false
  }
}
