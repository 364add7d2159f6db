/**
 * Serves the data sockets that main gives it. It has no connections of its own, so it needs no logins and no quotas.
 * Runs on: network worker. Touches: sockets, its rings, the port to main.
 */
import type { Account } from '#core/frontend/fair/account.js'
import { Accounts } from '#core/frontend/fair/accounts.js'
import { FrontEndMetrics } from '#core/frontend/figures/front-end-metrics.js'
import { passOn } from '#core/frontend/operations/produce.js'
import type { ProducedBatch } from '#core/frontend/shards/produce-target.js'
import type { FrontEndSettings, ToFrontEnd } from '#core/frontend/workers/front-end-messages.js'
import { takeDescriptor } from '#core/threads/mailbox/passed-socket.js'
import type { LoanUsage, ProduceSocketEnd, ProduceSocketStart } from '#core/threads/mailbox/socket-loans.js'
import { ClusterMirror } from '../shared/front-end/cluster-mirror.js'
import { FrontEndThread } from '../shared/front-end/front-end-thread.js'
import type { MainPort } from '../shared/front-end/main-port.js'
import type { SocketHost } from '../shared/produce-sockets/produce-socket.js'
import { DataSocket } from './data-socket.js'

/** The client repeats a larger batch on main, so that tiny batches can't make every thread take much memory. */
const maxUnpackedBytes = 8 << 20

export class NetworkThread extends FrontEndThread<never> implements SocketHost {
  readonly turns = this.router.turns
  readonly nativeMetrics = this.metrics
  inFlightBytes = 0
  newBytes = 0
  protected override readonly hasLogins = false
  private readonly sockets = new Set<DataSocket>()
  /** Apart from those of the services, because main counts the usage for each session. */
  private readonly payers = new Accounts()

  constructor(settings: FrontEndSettings, main: MainPort) {
    super(settings, {
      name: 'data socket',
      main,
      cluster: new ClusterMirror(settings, main),
      metrics: new FrontEndMetrics(settings.metrics, 'frontEnd'),
      // The sockets limit `inFlightBytes` instead, so no batch is refused for lack of room.
      limits: { maxInFlightBytes: Number.POSITIVE_INFINITY, maxFetchWaitMs: settings.config.maxFetchWaitMs },
    })
    this.services.packed.maxUnpackedBytes = maxUnpackedBytes
  }

  protected override adopt({ id, start, socket: passed }: Extract<ToFrontEnd, { kind: 'dataSocket' }>): void {
    const socket = new DataSocket(this, id, { ...start, descriptor: takeDescriptor(passed)! })
    this.sockets.add(socket)
    socket.open()
  }

  /** The time that the account spends on this thread is added to `usage`. */
  accountOf(payer: ProduceSocketStart['payer'], usage: LoanUsage): Account {
    return this.payers.tagged(payer).limitedBy({ spend: (tookMs) => (usage.timeUs += tookMs * 1000) })
  }

  produce(socket: DataSocket, batch: ProducedBatch): number {
    this.router.flushShardsSoon()
    return passOn(this.services, socket, batch)
  }

  isWaiting(socket: DataSocket): boolean {
    return this.router.waitingBudget.usedBytes > 0 && this.router.proxies.some((proxy) => proxy.isWaiting(socket))
  }

  flushLater(socket: DataSocket): void {
    this.router.flushLater(socket)
  }

  ended(socket: DataSocket, end: ProduceSocketEnd): void {
    this.sockets.delete(socket)
    this.main.send(end)
  }

  protected override get isProducing(): boolean {
    return this.sockets.size > 0
  }

  protected async listen(): Promise<void> {
    // Main accepts the sockets.
  }

  protected replaceTls(): void {
    // Each socket comes with its certificate.
  }

  protected stopListening(): void {
    for (const socket of this.sockets) socket.review()
  }

  protected publishMetrics(): void {
    const { router, metrics } = this
    for (const socket of this.sockets) socket.review()
    // Main counts the subscriptions.
    metrics.setLevels(0, router.subscriptions.feedCount, router.waitingBudget.usedBytes)
    metrics.writer.publish(Number.POSITIVE_INFINITY)
  }
}
