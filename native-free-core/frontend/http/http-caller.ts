/**
 * An HTTP request in the role of a connection, so that it can use the same operations.
 * Runs on: front-end threads. Touches: the shards' rings and subscriptions, through the router.
 */
import { leavesDoubt } from '#core/base/errors/may-be-stored.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { Caller } from '../requests/caller.js'
import { ConnectionTraffic } from '../connections/connection-traffic.js'
import type { FrontEndServices } from '../front-end-services.js'
import { produce } from '../operations/produce.js'
import { everyCodec } from '../compression/plain-batches.js'
import { nobody, type Principal } from '../auth/principal.js'
import type { Account } from '../fair/account.js'
import type { ProduceOutcome } from '../shards/produce-target.js'
import type { Subscriber, Subscription } from '../reads/subscriptions.js'
import { Usage } from '../connections/usage.js'
import type { Call } from './call.js'
import { requestEnded } from './request-body.js'

const beforeAdmission = new Usage()

export abstract class HttpCaller implements Caller {
  readonly services: FrontEndServices
  /** The ids of WebSocket connections start at 1. */
  readonly connectionId = 0
  principal = nobody
  usage = beforeAdmission
  readableCodecs = everyCodec
  inFlightBytes = 0
  inFlightRequests = 0
  isClosed = false
  receiver: Call['receiver']
  /** The writes that are stored, or may be, and that the client has no answer for. */
  unreportedWrites = 0
  // Created on first use, because most waiting requests need none of them.
  private ownAccount: Account | undefined
  private ownTraffic: ConnectionTraffic | undefined
  private ownSubscriptions: Map<number, Subscription> | undefined
  private produces: Map<number, (outcome: ProduceOutcome) => void> | undefined
  private lastId = 0

  constructor(services: FrontEndServices) {
    this.services = services
  }

  abstract readonly remoteAddress: string
  abstract readonly clientName: string
  /** Stands for the socket that carries the request. */
  protected abstract readonly carrier: object
  abstract hasSpace(): boolean
  /** Runs code of the route. What it throws ends this request only. */
  protected abstract attempt(task: () => void): void

  get isAdmitted(): boolean {
    return this.usage !== beforeAdmission
  }

  get account(): Account {
    return (this.ownAccount ??= this.services.accounts.of(this.principal, this.remoteAddress, this.carrier))
  }

  set account(account: Account) {
    this.ownAccount = account
  }

  get traffic(): ConnectionTraffic {
    return (this.ownTraffic ??= new ConnectionTraffic(this.services.context.loop.nowMs()))
  }

  get subscriptions(): Map<number, Subscription> {
    return (this.ownSubscriptions ??= new Map())
  }

  get idleTimeoutMs(): number {
    return this.services.context.config.idleTimeoutMs
  }

  get maxFrameBytes(): number {
    return this.services.context.config.maxFrameBytes
  }

  become(principal: Principal): void {
    this.principal = principal
    this.ownAccount = undefined
  }

  newSubscriptionId(): number {
    return ++this.lastId
  }

  storing<Result>(write: Promise<Result>): Promise<Result> {
    this.unreportedWrites++
    return write.catch((error: unknown) => {
      if (!leavesDoubt(StreamBusError.from(error))) this.unreportedWrites--
      throw error
    })
  }

  /** `onDuplicate` is called first if the partition has taken the batch for a repeat. */
  produce(partitionId: number, bytes: Uint8Array, onDuplicate?: () => void): Promise<number> {
    const stored = new Promise<number>((resolve, reject) => {
      if (this.isClosed) throw requestEnded()
      const { loop, router } = this.services.context
      const token = ++this.lastId
      this.produces ??= new Map()
      this.produces.set(token, (outcome) => {
        if (outcome.code !== 0) return reject(this.services.errorIn(outcome))
        if (outcome.isDuplicate === true) onDuplicate?.()
        resolve(outcome.baseOffset)
      })
      const batch = { token, partitionId, acks: -1, bytes, start: 0, length: bytes.length, startedMs: loop.nowMs() }
      const refusal = produce.append(this.services, this, batch)
      if (refusal === undefined) return router.flushShardsSoon()
      this.produces.delete(token)
      reject(refusal)
    })
    return this.storing(stored)
  }

  produced(outcome: ProduceOutcome): void {
    this.inFlightBytes -= outcome.batchBytes
    this.inFlightRequests--
    if (outcome.code !== 0) this.services.countRefusal(this, outcome.partitionId, outcome)
    this.produces?.get(outcome.token)?.(outcome)
    this.produces?.delete(outcome.token)
  }

  deliver(...delivery: Parameters<Subscriber['deliver']>): void {
    this.attempt(() => this.receiver?.deliver(...delivery))
  }

  endSubscription(subscription: Subscription, code: number, logStartOffset: number): void {
    if (this.subscriptions.delete(subscription.id)) this.usage.addSubscriptions(-1)
    this.attempt(() => this.receiver?.endSubscription(subscription, code, logStartOffset))
  }

  resumeSubscriptions(): void {
    if (this.ownSubscriptions === undefined) return
    const { router } = this.services.context
    // A copy, because a delivery may reorder them.
    for (const subscription of Array.from(this.ownSubscriptions.values())) router.subscriptions.resume(subscription)
    router.flushShards()
  }

  closeSubscriptions(): void {
    if (this.ownSubscriptions === undefined) return
    for (const one of this.ownSubscriptions.values()) this.services.context.router.subscriptions.remove(one)
    this.usage.addSubscriptions(-this.ownSubscriptions.size)
    this.ownSubscriptions.clear()
  }

  // A request joins no group and watches no connection.
  groupChanged(): void {}
  sendFrames(): void {}
  mayWatch(): boolean {
    return false
  }
}
