/**
 * The main thread's proxy for a front end in a worker. It starts the worker, keeps it up to date, serves its calls, and
 * replaces it if it crashes or hangs. The worker holds only connections, so the broker keeps running meanwhile.
 * Runs on: main. Touches: the worker's port, a timer. The other side is in workers/shared/front-end.
 */
import { closeSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { BrokerConfig } from '#core/base/config/broker-config.js'
import { reasonFieldsOf } from '#core/base/errors/error-reasons.js'
import { messageWithRemedy, StreamBusError } from '#core/base/errors/streambus-error.js'
import type { QuorumProgress } from '#core/cluster/quorum/quorum-progress.js'
import { Principal } from '#core/frontend/auth/principal.js'
import type { ClusterAccess } from '#core/frontend/cluster-access.js'
import type { ConnectionSearch, ConnectionsFound } from '#core/frontend/figures/connection-list.js'
import type { QuotaReport } from '#core/frontend/quotas/quotas.js'
import { brokerCaller } from '#core/frontend/groups/broker-caller.js'
import type {
  CarriedReport,
  ClusterView,
  CoordinatorCall,
  FromFrontEnd,
  FrontEndSettings,
  MainCall,
  MainCallResult,
  ToFrontEnd,
} from '#core/frontend/workers/front-end-messages.js'
import type { ProduceSocketEnd } from '#core/threads/mailbox/socket-loans.js'
import type { ClusterControl } from '../cluster/cluster-control.js'
import { clusterViewOf } from '../cluster/cluster-view.js'
import { eventLoop } from '../gateway/event-loop.js'
import type { Gateway } from '../gateway/gateway.js'
import type { TlsMaterial } from '../gateway/transport.js'
import { secureContextOf } from '../gateway/ws-server.js'
import type { Log } from '../process/log-sink.js'
import type { Security } from '../security/security.js'
import type { FrontEndChannel, FrontEndRings, FrontEndWorker, FrontEndWorkers } from './front-end-workers.js'
import type { TracingProxy } from './tracing-proxy.js'
import { Accounts } from '#core/frontend/fair/accounts.js'

/** What the broker gives to the proxy of each front end. */
export interface FrontEndHost {
  readonly broker: ClusterAccess & { readonly config: BrokerConfig; readonly dataFolder: string }
  readonly workers: FrontEndWorkers
  readonly gateway: Gateway
  readonly security: Security
  /** Undefined for a standalone broker. */
  readonly control: ClusterControl | undefined
  readonly log: Log
  readonly tracing: TracingProxy | undefined
  describeQuorum(): Promise<QuorumProgress>
  onFatal(error: StreamBusError): void
}

export interface FrontEndProxyOptions {
  /** The protocol's name in the log, such as "Kafka". */
  readonly name: string
  /** The name of the worker's built file, without its extension. */
  readonly file: string
  /** A thread that sends no sign of life for this long is replaced. */
  readonly stuckSeconds: number
  /** The proxies of all threads of the listener, this one included. */
  readonly siblings?: readonly FrontEndProxy[]
  /** Replaces the timer in tests. */
  readonly every?: typeof eventLoop.every | undefined
}

const stopTimeoutMs = 5000
/** Below the one second for which another broker waits when it asks for the connections. */
const searchTimeoutMs = 700

export abstract class FrontEndProxy<Listening = unknown> {
  protected readonly host: FrontEndHost
  private readonly options: FrontEndProxyOptions
  private worker: FrontEndWorker | undefined
  private starting: { resolve(): void; reject(error: StreamBusError): void } | undefined
  private onTrafficReported: (() => void) | undefined
  private onStopped: (() => void) | undefined
  private stopChecks: (() => void) | undefined
  /** Counts checks rather than time, so that a paused process doesn't look like a stuck thread. */
  private silentChecks = 0
  private isAbandoned = false
  private sentView = ''
  private readonly searches = new Map<number, (found: ConnectionsFound | undefined) => void>()
  private lastSearchId = 0
  /** Stands for the worker's accounts at main's gates. */
  private readonly payers = new Accounts()

  constructor(host: FrontEndHost, options: FrontEndProxyOptions) {
    this.host = host
    this.options = options
  }

  /** Returns the sizes of the rings and of the heap for the next thread. */
  protected abstract rings(): FrontEndRings

  /** Adds the front end's own settings for the next thread. A replacement must get the ports of its predecessor. */
  protected settingsOf(common: FrontEndSettings): FrontEndSettings {
    return common
  }

  /** Called whenever a thread has begun to accept clients. */
  protected onListening?(listening: Listening): void

  protected onEnded?(): void

  /** For a front end that gets its sockets from main. */
  protected onSocketNews?(news: CarriedReport | ProduceSocketEnd): void

  /** Called before a thread that has ended is replaced. */
  protected onRestart?(): void

  protected viewOf(control: ClusterControl): ClusterView {
    return clusterViewOf(control, this.host.broker.image())
  }

  /** Resolves when the front end accepts clients. Rejects with the worker's error, such as ADDRESS_IN_USE. */
  async start(): Promise<void> {
    const { control, gateway } = this.host
    const { every = eventLoop.every } = this.options
    control?.onReport(() => this.sendView(control))
    control?.leaders.onChange(() => this.sendView(control))
    await this.spawn()
    gateway.services.connections.workers.push((search) => this.findConnections(search))
    if (!this.isAbandoned) this.stopChecks = every(1000, () => this.check())
  }

  /** Drops the message while no thread runs. The next thread starts with the current state. */
  post(message: ToFrontEnd): void {
    this.worker?.post(message)
  }

  /** Posts the message with a socket. While no thread runs, it closes the socket and returns false. */
  protected pass(message: object, descriptor: number): boolean {
    if (this.worker === undefined) closeSync(descriptor)
    else this.worker.pass(message, descriptor)
    return this.worker !== undefined
  }

  replaceTls(material: TlsMaterial): void {
    this.post({ kind: 'tls', tls: secureContextOf(material) })
  }

  /** Resolves when the audit topic's queue has the thread's traffic. A stuck thread never answers. */
  reportTraffic(): Promise<void> {
    this.post({ kind: 'report-traffic' })
    return new Promise((resolve) => (this.onTrafficReported = resolve))
  }

  /** Resolves when producers have their answers and all connections are closed. The fleet ends the thread. */
  async stop(): Promise<void> {
    this.abandon()
    if (this.worker === undefined) return
    const stopped = new Promise<void>((resolve) => (this.onStopped = resolve))
    this.post({ kind: 'stop' })
    await Promise.race([stopped, delay(stopTimeoutMs, undefined, { ref: false })])
  }

  /** Stops replacing the thread. */
  abandon(): void {
    this.isAbandoned = true
    this.stopChecks?.()
  }

  /** Resolves with undefined if the thread does not answer in time. */
  private findConnections(search: ConnectionSearch): Promise<ConnectionsFound | undefined> {
    const id = ++this.lastSearchId
    return new Promise((resolve) => {
      const finish = (found?: ConnectionsFound): void => {
        clearTimeout(timer)
        this.searches.delete(id)
        resolve(found)
      }
      const timer = setTimeout(finish, searchTimeoutMs).unref()
      this.searches.set(id, finish)
      this.post({ kind: 'connections', id, search })
    })
  }

  private spawn(): Promise<void> {
    this.silentChecks = 0
    this.sentView = ''
    const settingsOf = (channel: FrontEndChannel) => this.settingsOf(this.commonSettingsOf(channel))
    return new Promise((resolve, reject) => {
      this.starting = { resolve, reject }
      this.worker = this.host.workers.start(this.options.file, this.rings(), settingsOf, {
        received: (message: FromFrontEnd<Listening>) => this.receive(message),
        ended: () => this.ended(),
      })
    })
  }

  private commonSettingsOf(channel: FrontEndChannel): FrontEndSettings {
    const { broker, control, security, gateway } = this.host
    return {
      ...channel,
      config: broker.config,
      dataFolder: broker.dataFolder,
      maxSockets: gateway.maxSockets,
      image: broker.image().share(),
      view: control && this.viewOf(control),
      tokens: security.tokens?.entries,
      tls: security.tls && secureContextOf(security.tls),
      spanBudget: this.host.tracing?.budget.memory,
    }
  }

  private ended(): void {
    this.worker = undefined
    this.onEnded?.()
    this.onStopped?.()
    const message = `the ${this.options.name} thread ended before it listened`
    this.starting?.reject(new StreamBusError('UNKNOWN_SERVER_ERROR', message))
  }

  private check(): void {
    const { log, onFatal } = this.host
    const { name, stuckSeconds } = this.options
    if (this.worker === undefined) {
      log.error(`the ${name} thread has ended; starting a new one. Its clients connect again by themselves`)
      this.onRestart?.()
      this.spawn().catch((error: unknown) => onFatal(StreamBusError.from(error)))
    } else if (++this.silentChecks === stuckSeconds) {
      log.error(`the ${name} thread has not answered for ${stuckSeconds} seconds; ending it`)
      this.worker.kill()
    }
  }

  private receive(message: FromFrontEnd<Listening>): void {
    const { log, gateway } = this.host
    switch (message.kind) {
      case 'listening':
        this.onListening?.(message.listening)
        return this.starting?.resolve()
      case 'failed':
        return this.starting?.reject(StreamBusError.fromCode(message.code, message.message, message.remedy))
      case 'question':
        return void this.answer(message.id, message.question)
      case 'log':
        return log[message.level](message.message)
      case 'audit':
        return gateway.audited(message.entry)
      case 'audit-topic':
        return gateway.audit.topic?.add(message.entry)
      case 'lend':
        return this.worker?.lend(message.loan)
      case 'spans':
        return this.host.tracing?.add(message.spans)
      case 'connections':
        return this.searches.get(message.id)?.(message.found)
      case 'traffic-reported':
        return this.onTrafficReported?.()
      case 'stopped':
        return this.onStopped?.()
      case 'quotas':
        return this.shareQuotas(message.report)
      case 'sibling':
        return this.relay(message)
      case 'carried':
      case 'produceSocketEnded':
        return this.onSocketNews?.(message)
      case 'alive':
        gateway.services.usageBoard.add(message.usage)
        gateway.gauges.noteNetworkThread(this, message.utilisation)
        this.silentChecks = 0
        for (const [id, { records, bytes }] of message.reads) gateway.metrics.reads.add(id, records, bytes)
        gateway.metrics.writes.merge(message.writes)
        for (const [error, count] of message.refusedWrites) gateway.metrics.refusedWrite(error, count)
    }
  }

  private get siblings(): readonly FrontEndProxy[] {
    return this.options.siblings ?? [this]
  }

  /** Every thread learns what each of the others has used. Main is source 0. */
  private shareQuotas(report: QuotaReport): void {
    const from = 1 + this.siblings.indexOf(this)
    const ofMain = this.host.gateway.exchangeQuotas(report, from)
    for (const sibling of this.siblings) {
      sibling.post({ kind: 'quotas', from: 0, report: ofMain })
      if (sibling !== this) sibling.post({ kind: 'quotas', from, report })
    }
  }

  private relay({ to, news, descriptor }: Extract<FromFrontEnd, { kind: 'sibling' }>): void {
    const message = { kind: 'sibling', from: this.siblings.indexOf(this), news } as const
    if (descriptor !== undefined) return void this.siblings[to!]!.pass(message, descriptor)
    for (const [thread, sibling] of this.siblings.entries()) {
      if (sibling !== this && thread === (to ?? thread)) sibling.post(message)
    }
  }

  private async answer(id: number, call: MainCall): Promise<void> {
    // The answer goes to the thread that asked, because its successor uses the same ids for other calls.
    const { worker } = this
    try {
      const value = await this.resultOf(call)
      worker?.post({ kind: 'answer', id, value } satisfies ToFrontEnd)
    } catch (thrown) {
      const error = StreamBusError.from(thrown)
      const [code, message] = [error.code, messageWithRemedy(error)]
      worker?.post({ kind: 'refusal', id, code, message, ...reasonFieldsOf(error) } satisfies ToFrontEnd)
    }
  }

  private resultOf(call: MainCall): Promise<MainCallResult> {
    const { broker } = this.host
    if (call === 'producerId') return broker.nextProducerId()
    if (call === 'quorum') return this.host.describeQuorum()
    if (call.type === 'audit') return this.host.gateway.audit.topic!.store(call.entry)
    if (call.type === 'checkSchemas')
      return this.host.gateway.services.context.checkSchemas(this.payers.tagged(call.payer), call.check)
    return call.type === 'coordinate' ? this.coordinate(call) : broker.change(call)
  }

  /** Passes a message to a coordinator, wherever it is. The worker has checked the rights. */
  private coordinate({ principal: name, partitionId, api, body }: CoordinatorCall): Promise<Uint8Array> {
    const { accounts, groups, context } = this.host.gateway.services
    // The caller is marked as closed, so that nothing retains it to send it events.
    const caller = { ...brokerCaller, isClosed: true, principal: new Principal({ name, roles: [], topics: [] }, '') }
    const answer = groups.send({ ...caller, account: accounts.named(name) }, partitionId, api, body)
    context.router.flushShards()
    return answer
  }

  private sendView(control: ClusterControl): void {
    const view = this.viewOf(control)
    const text = JSON.stringify(view)
    if (text !== this.sentView) this.post({ kind: 'view', view })
    this.sentView = text
  }
}
