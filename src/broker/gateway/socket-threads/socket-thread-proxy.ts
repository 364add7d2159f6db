/**
 * One socket thread, as main sees it: starts it, hands it connections, and passes its messages to the gateway.
 * Runs on: main. Touches: the worker, its link, descriptors that it hasn't taken yet.
 */
import { closeSync } from 'node:fs'
import type { StartWorker, WorkerThread } from '../../test-hooks.js'
import { workerExecArgv } from '../../threads/worker-exec-argv.js'
import type { TransportOptions, UpgradeRequest } from '../transport.js'
import { ConnectionProxy } from './connection-proxy.js'
import { ExchangeProxy } from './exchange-proxy.js'
import { createLink, jsonOf, textOf } from './link.js'
import { MainLink } from './main-link.js'
import { type Adoption, type RequestHead, type SocketThreadSettings, ToMain, ToThread } from './socket-messages.js'
import { SocketProxy } from './socket-proxy.js'

export interface SocketThreadHost {
  readonly startWorker: StartWorker
  /** The doorbell that all socket threads ring. */
  readonly doorbell: SharedArrayBuffer
  /** Asks for a turn of the links. */
  kick(): void
  /** Called when the thread has taken a connection. */
  onAdopted(): void
  warn(message: string): void
}

interface HandedOver {
  readonly descriptor: number
  /** Called, perhaps twice, when the connection has authenticated or closed. */
  readonly onSettled: () => void
}

const maxYoungGenerationSizeMb = 16
/**
 * How many connections may wait for a thread. If main accepted faster than the threads shake hands, clients that return
 * all at once would exceed maxUntrustedSockets.
 */
const maxWaitingConnections = 8
/** A thread that takes longer to exit is terminated. */
const exitWaitMs = 2000

export class SocketThreadProxy {
  readonly link: MainLink
  /** Rejects if the thread ends before it is ready. */
  readonly ready: Promise<void>
  /** Resolves with the reason, once the thread has ended and the sessions of its connections have closed. */
  readonly ended: Promise<string>
  private readonly options: TransportOptions
  private readonly host: SocketThreadHost
  private readonly worker: WorkerThread
  private readonly lastAdopted = new Float64Array(new SharedArrayBuffer(8))
  private readonly handedOver = new Map<number, HandedOver>()
  private readonly sockets = new Map<number, SocketProxy>()
  private readonly exchanges = new Map<number, ExchangeProxy>()
  private readonly connections = new Map<number, ConnectionProxy>()
  private lastId = 0
  private onReady = (): void => undefined

  constructor(options: TransportOptions, host: SocketThreadHost) {
    this.options = options
    this.host = host
    const { maxPayloadBytes, maxUnprovenBytes, tls } = options
    const { main, thread } = createLink(host.doorbell, maxPayloadBytes)
    this.link = new MainLink(main, (type, id, value, bytes) => this.receive(type, id, value, bytes), host.kick)
    const { lastAdopted } = this
    const workerData: SocketThreadSettings = { maxPayloadBytes, maxUnprovenBytes, tls, link: thread, lastAdopted }
    const resourceLimits = { maxYoungGenerationSizeMb }
    this.worker = host.startWorker('sockets', { name: 'sockets', workerData, resourceLimits, ...workerExecArgv() })
    let reason = 'it exited'
    this.worker.on('error', (error) => (reason = error.message))
    this.ended = new Promise((resolve) => this.worker.once('exit', resolve)).then(() => {
      this.release()
      return reason
    })
    this.ready = new Promise((resolve, reject) => {
      this.onReady = resolve
      void this.ended.then(() => reject(new Error(`a socket thread can't start: ${reason}`)))
    })
  }

  get connectionCount(): number {
    return this.handedOver.size
  }

  get canAdopt(): boolean {
    return this.lastId - this.lastAdopted[0]! < maxWaitingConnections
  }

  /** The descriptor belongs to this object from now on. Returns a function that drops the connection. */
  adopt(descriptor: number, onSettled: () => void): () => void {
    const id = ++this.lastId
    this.handedOver.set(id, { descriptor, onSettled })
    const adoption: Adoption = { descriptor, idleTimeoutMs: this.options.idleTimeoutMs() }
    this.link.postJson(ToThread.adopt, id, adoption)
    return () => this.link.post(ToThread.crowdOut, id)
  }

  async close(): Promise<void> {
    this.link.post(ToThread.exit)
    const timer = setTimeout(() => void this.worker.terminate(), exitWaitMs)
    await this.ended
    clearTimeout(timer)
  }

  private receive(type: number, id: number, value: number, bytes: Uint8Array): void {
    switch (type) {
      case ToMain.ready:
        return this.onReady()
      case ToMain.tlsFailed:
        return this.options.tlsFailed(...jsonOf<[string, string]>(bytes))
      case ToMain.warn:
        return this.host.warn(textOf(bytes))
      case ToMain.adopted:
        return this.host.onAdopted()
      case ToMain.trusted:
        return this.handedOver.get(id)?.onSettled()
      case ToMain.disconnected:
        return take(this.handedOver, id)?.onSettled()
      case ToMain.upgrade:
        return this.upgrade(id, jsonOf<UpgradeRequest>(bytes))
      case ToMain.closed:
        return take(this.sockets, id)?.end()
      case ToMain.request:
        return this.request(id, value, jsonOf<RequestHead>(bytes))
      case ToMain.over:
        return take(this.exchanges, id)?.over()
      case ToMain.connectionGone:
        return take(this.connections, id)?.end()
      default:
        return (this.sockets.get(id) ?? this.exchanges.get(id))?.receive(type, value, bytes)
    }
  }

  /** The session opens in the same step as the verdict, so that no change of the tokens can fall between them. */
  private upgrade(id: number, request: UpgradeRequest): void {
    const socket = new SocketProxy(this.link, id)
    this.sockets.set(id, socket)
    socket.open(this.options.upgrade(request))
  }

  private request(id: number, connectionId: number, head: RequestHead): void {
    const connection = this.connections.get(connectionId) ?? new ConnectionProxy(this.link, connectionId)
    this.connections.set(connectionId, connection)
    const exchange = new ExchangeProxy(this.link, id, head, connection)
    this.exchanges.set(id, exchange)
    this.options.http(exchange)
  }

  /** Node.js has closed the sockets that the thread took. Main closes the others. */
  private release(): void {
    while (this.link.drain());
    for (const [id, { descriptor, onSettled }] of this.handedOver) {
      if (id > this.lastAdopted[0]!) closeSync(descriptor)
      onSettled()
    }
    for (const socket of this.sockets.values()) socket.end()
    for (const exchange of this.exchanges.values()) exchange.over()
    for (const connection of this.connections.values()) connection.end()
  }
}

function take<Value>(map: Map<number, Value>, id: number): Value | undefined {
  const value = map.get(id)
  map.delete(id)
  return value
}
