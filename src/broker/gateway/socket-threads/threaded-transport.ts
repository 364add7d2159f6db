/**
 * The front end `ws` in socket threads. Main accepts each connection, and hands it to the thread that has the fewest.
 * Runs on: main. Touches: the listening socket, the socket threads.
 */
import type { Socket as NetSocket } from 'node:net'
import { createSecureContext } from 'node:tls'
import { createDoorbell } from '#core/threads/ring/doorbell.js'
import type { StartWorker } from '../../test-hooks.js'
import type { ChosenTransport } from '../choose-transport.js'
import type { TlsMaterial, Transport, TransportOptions } from '../transport.js'
import { UntrustedSockets } from '../untrusted-sockets.js'
import { secureContextOf } from '../ws-server.js'
import { descriptorOf, type Duplicate, loadDuplicate } from './duplicate-descriptor.js'
import { linkPump } from './link-pump.js'
import type { MainLink } from './main-link.js'
import { PausableListener } from './pausable-listener.js'
import { ToThread } from './socket-messages.js'
import { SocketThreadProxy } from './socket-thread-proxy.js'

export interface ThreadOptions {
  readonly count: number
  readonly startWorker: StartWorker
  warn(message: string): void
}

/** The pause before replacing a thread that failed to start. */
const retryMs = 1000

/** Returns undefined, and logs why, if this system can't run socket threads. */
export function chooseSocketThreads(options: TransportOptions, threads: ThreadOptions): ChosenTransport | undefined {
  const duplicate = loadDuplicate()
  const reason = `socketThreads is ${threads.count}`
  if (typeof duplicate !== 'string') return { transport: new ThreadedTransport(options, threads, duplicate), reason }
  threads.warn(`${reason}, but the broker runs without socket threads: ${duplicate}`)
  return undefined
}

class ThreadedTransport implements Transport {
  readonly kind = 'ws'
  private options: TransportOptions
  private readonly threadOptions: ThreadOptions
  private readonly duplicate: Duplicate
  private readonly unauthenticated: UntrustedSockets
  private readonly listener: PausableListener
  /** The thread that has waited longest for a connection comes first. */
  private readonly threads = new Set<SocketThreadProxy>()
  private readonly links: MainLink[] = []
  private readonly doorbell = createDoorbell()
  private readonly pump = linkPump(this.doorbell, this.links)
  private isStopping = false

  constructor(options: TransportOptions, threadOptions: ThreadOptions, duplicate: Duplicate) {
    this.options = options
    this.threadOptions = threadOptions
    this.duplicate = duplicate
    this.listener = new PausableListener(duplicate, (socket) => this.handOver(socket))
    this.unauthenticated = new UntrustedSockets(options)
  }

  async listen(): Promise<number> {
    this.pump.start()
    try {
      await Promise.all(Array.from({ length: this.threadOptions.count }, () => this.startThread()))
      return await this.listener.listen(this.options.host, this.options.port)
    } catch (error) {
      await this.close()
      throw error
    }
  }

  /** Resolves when the thread is ready. It can take connections at once: they wait in its ring. */
  private async startThread(): Promise<void> {
    const { startWorker, warn } = this.threadOptions
    const onAdopted = (): void => this.regulate()
    const host = { startWorker, warn, onAdopted, doorbell: this.doorbell, kick: () => this.pump.kick() }
    const thread = new SocketThreadProxy(this.options, host)
    this.threads.add(thread)
    this.links.push(thread.link)
    this.regulate()
    let wasReady = false
    void thread.ended.then((reason) => {
      this.threads.delete(thread)
      this.links.splice(this.links.indexOf(thread.link), 1)
      this.regulate()
      if (!wasReady || this.isStopping) return
      warn(`a socket thread failed, and its connections are closed: ${reason}. The broker starts another.`)
      this.replaceThread()
    })
    await thread.ready
    wasReady = true
  }

  private replaceThread(): void {
    if (this.isStopping) return
    this.startThread().catch((error: Error) => {
      if (this.isStopping) return
      this.threadOptions.warn(`${error.message}. The broker tries again.`)
      setTimeout(() => this.replaceThread(), retryMs).unref()
    })
  }

  private handOver(socket: NetSocket): void {
    let drop = (): void => void socket.destroy()
    const onSettled = this.unauthenticated.add(socket, () => drop())
    const thread = this.leastBusy()
    const descriptor = socket.destroyed || thread === undefined ? -1 : this.duplicate(descriptorOf(socket))
    // The connection stays open for as long as the duplicate does.
    socket.destroy()
    if (thread === undefined || descriptor < 0) return onSettled()
    drop = thread.adopt(descriptor, onSettled)
    this.threads.delete(thread)
    this.threads.add(thread)
    this.regulate()
  }

  /** Accepts only while a thread can take the connection. */
  private regulate(): void {
    if (this.leastBusy() === undefined) this.listener.pause()
    else this.listener.resume()
  }

  /** Returns undefined if no thread can take a connection now. */
  private leastBusy(): SocketThreadProxy | undefined {
    let least: SocketThreadProxy | undefined
    for (const thread of this.threads) {
      if (thread.canAdopt && (least === undefined || thread.connectionCount < least.connectionCount)) least = thread
    }
    return least
  }

  /** Later connections follow it through the same ring, so there is nothing to wait for. */
  async replaceTls(tls: TlsMaterial): Promise<void> {
    // Material that Node.js refuses must fail here, and not end every thread.
    createSecureContext(secureContextOf(tls))
    this.options = { ...this.options, tls }
    for (const link of this.links) link.postJson(ToThread.replaceTls, 0, tls)
  }

  stopListening(): void {
    this.isStopping = true
    this.listener.close()
    for (const link of this.links) link.post(ToThread.stopListening)
  }

  async close(): Promise<void> {
    this.stopListening()
    await Promise.all(Array.from(this.threads, (thread) => thread.close()))
    this.pump.stop()
  }
}
