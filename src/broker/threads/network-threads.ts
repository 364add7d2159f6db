/**
 * Gives each data socket to the network worker that has the fewest. A worker starts with its first socket.
 * Runs on: main, only with several network threads. Touches: the workers, through FrontEndProxy.
 */
import { closeSync } from 'node:fs'
import { readBlockCount } from '#core/base/config/broker-config.js'
import { ownRingBytes } from '#core/base/config/buffer-sizes.js'
import { fixedLimits } from '#core/base/config/fixed-limits.js'
import { StreamBusError } from '#core/base/errors/streambus-error.js'
import type { CarriedReport } from '#core/frontend/workers/front-end-messages.js'
import type { ProduceSocketEnd, ProduceSocketExit, ProduceSocketStart } from '#core/threads/mailbox/socket-loans.js'
import { type FrontEndHost, FrontEndProxy } from './front-end-proxy.js'
import type { FrontEndRings } from './front-end-workers.js'

type OnReport = (report: CarriedReport) => void
/** Starts nothing while the broker stops. */
export type StartFrontEnd = (create: (host: FrontEndHost) => NetworkProxy) => Promise<NetworkProxy | undefined>

class NetworkProxy extends FrontEndProxy {
  private readonly open = new Map<number, { onReport: OnReport; resolve(exit: ProduceSocketExit): void }>()
  private lastId = 0

  constructor(host: FrontEndHost) {
    super(host, { name: 'network', file: 'network', stuckSeconds: fixedLimits.stuckThreadSeconds })
  }

  protected rings(): FrontEndRings {
    const { requestRingBytes, replyRingBytes: replyBytes } = this.host.broker.config
    // A ring's pages all become resident, and each thread has one to every shard.
    return { requestBytes: Math.min(requestRingBytes, ownRingBytes), replyBytes, readBlockCount, writesBatches: true }
  }

  async serve({ descriptor, ...start }: ProduceSocketStart, onReport: OnReport): Promise<ProduceSocketExit> {
    const id = ++this.lastId
    if (!this.pass({ kind: 'dataSocket', id, start }, descriptor)) return 'closed'
    return new Promise((resolve) => this.open.set(id, { onReport, resolve }))
  }

  protected override onSocketNews(news: CarriedReport | ProduceSocketEnd): void {
    const socket = this.open.get(news.id)!
    if (news.kind === 'carried') return socket.onReport(news)
    this.open.delete(news.id)
    socket.resolve(news.exit)
  }

  protected override onEnded(): void {
    for (const id of this.open.keys()) this.onSocketNews({ kind: 'produceSocketEnded', id, exit: 'closed' })
  }
}

export class NetworkThreads {
  private readonly threads: { proxy?: Promise<NetworkProxy | void>; socketCount: number }[]
  private readonly start: StartFrontEnd
  private readonly warn: (message: string) => void

  constructor(count: number, start: StartFrontEnd, warn: (message: string) => void) {
    this.threads = Array.from({ length: count }, () => ({ socketCount: 0 }))
    this.start = start
    this.warn = warn
  }

  get maxSockets(): number {
    return this.threads.length * fixedLimits.dataSocketsPerThread
  }

  /** Resolves when the socket is closed. */
  async pass(start: ProduceSocketStart, onReport: OnReport): Promise<ProduceSocketExit> {
    const thread = this.threads.reduce((best, one) => (one.socketCount < best.socketCount ? one : best))
    thread.socketCount++
    const proxy = await (thread.proxy ??= this.startProxy())
    if (!proxy) closeSync(start.descriptor)
    const exit = proxy ? await proxy.serve(start, onReport) : 'unopened'
    thread.socketCount--
    return exit
  }

  private startProxy(): Promise<NetworkProxy | void> {
    return this.start((host) => new NetworkProxy(host)).catch((error: unknown) => {
      this.warn(`a network thread didn't start, so main keeps its clients: ${StreamBusError.from(error).message}`)
    })
  }
}
