/**
 * Slows a Kafka connection down. A request above a quota stays unread, a fetch returns no records, and each response
 * says in `throttleTimeMs` how long the client should pause.
 * Runs on: Kafka worker. Touches: the connection's buckets.
 */
import type { Waiter } from '#core/base/clock/waiter.js'
import { ClientQuota, type QuotaClient } from '#core/frontend/quotas/client-quota.js'
import type { Quotas } from '#core/frontend/quotas/quotas.js'
import * as kafka from '#core/wire/kafka/messages.generated.js'
import type { RequestHead } from './envelope.js'

const { key: produceKey } = kafka.produceMessage
export const fetchKeys: ReadonlySet<number> = new Set([kafka.fetchMessage.key, kafka.shareFetchMessage.key])
/** They keep a login and a group's member alive. Their time still counts. */
const neverHeld: ReadonlySet<number> = new Set([
  kafka.saslHandshakeMessage.key,
  kafka.saslAuthenticateMessage.key,
  kafka.heartbeatMessage.key,
  kafka.consumerGroupHeartbeatMessage.key,
  kafka.shareGroupHeartbeatMessage.key,
])
/** The version from which a client repeats a request that got THROTTLING_QUOTA_EXCEEDED (KIP-599). */
const retriedFrom: ReadonlyMap<number, number> = new Map([
  [kafka.createTopicsMessage.key, 6],
  [kafka.deleteTopicsMessage.key, 5],
  [kafka.createPartitionsMessage.key, 3],
])
/** A client sends nothing during its pause, and some use one connection for fetches and heartbeats. */
const maxPauseMs = 1000

export class KafkaQuota extends ClientQuota {
  /** Whether the next request waits for a quota. */
  isHolding = false
  private head: RequestHead | undefined
  private readonly resume: () => void
  private fetch: Waiter | undefined
  private readonly onReadPass = (): void => this.fetch?.wake()

  constructor(quotas: Quotas, connection: QuotaClient & { advance(): void }) {
    super(quotas, connection)
    this.resume = () => connection.advance()
  }

  override get retriesMutations(): boolean {
    const { head } = this
    return head !== undefined && head.version >= (retriedFrom.get(head.api.message.key) ?? 0)
  }

  /** If it returns false, the connection's `advance` is called later. */
  mayStart(key: number): boolean {
    const obstacle = neverHeld.has(key) ? undefined : this.obstacleTo(key === produceKey ? 'produce' : 'other')
    obstacle?.wait(this.resume)
    this.isHolding = obstacle !== undefined
    return !this.isHolding
  }

  started(head: RequestHead, sizeBytes: number): void {
    this.head = head
    if (head.api.message.key === produceKey) this.spend('produce', sizeBytes)
  }

  /** If it returns false, the connection gets a place in line, which it keeps from fetch to fetch. */
  mayRead(): boolean {
    const bytes = this.bytesOf('consume')
    if (bytes === undefined || bytes.isOpen) return true
    bytes.wait(this.onReadPass)
    return false
  }

  /** Resolves with false if the connection still may not read when the wait has timed out or been cancelled. */
  async awaitRead(waiter: Waiter, untilMs: number): Promise<boolean> {
    this.fetch = waiter
    while (!this.mayRead()) if (!(await waiter.wait(untilMs))) return this.mayRead()
    return true
  }

  withThrottleTime({ api: { message } }: RequestHead, response: unknown): unknown {
    const throttleTimeMs = this.throttleTimeMs(message.key)
    return throttleTimeMs === 0 ? response : { ...(response as object), throttleTimeMs }
  }

  throttleTimeMs(key: number): number {
    const { rates } = this
    const own = key === produceKey ? rates.producer_byte_rate : undefined
    const read = fetchKeys.has(key) ? rates.consumer_byte_rate : undefined
    const mutation = retriedFrom.has(key) ? rates.controller_mutation_rate : undefined
    const debtMs = Math.max(
      ...[own ?? read ?? mutation, rates.request_percentage].map((one) => one?.bucket.debtMs() ?? 0),
    )
    // A producer's next request would wait in the socket instead, where it can time out.
    return neverHeld.has(key) ? 0 : Math.ceil(Math.min(debtMs, own === undefined ? maxPauseMs : 60_000))
  }
}
