/**
 * Carries a tab's requests through the shared worker. If the worker can't start or stops answering, the tab continues
 * on a connection of its own.
 * Runs on: browsers. Touches: the worker's port, a timer.
 */
import type { Answer, CarriedRequest, Carrier } from './carrier.js'
import { Inbox } from './inbox.js'
import type { TabMessage, WorkerReply } from './tab-adapter.js'

export interface WorkerListener {
  replied(reply: WorkerReply): void
  failed(): void
  /** Called when the page is closed or enters the back/forward cache. */
  hidden(): void
}

export interface WorkerPort {
  post(message: TabMessage): void
  close(): void
}

const pingIntervalMs = 2000
const maxUnansweredPings = 4

export class SharedCarrier implements Carrier {
  private readonly own: Carrier
  private readonly replies = new Map<number, Inbox<WorkerReply>>()
  private readonly timer = setInterval(() => this.ping(), pingIntervalMs)
  /** Resolves when the worker has responded or has been abandoned. */
  private readonly decided: Promise<void>
  private decide!: () => void
  private port: WorkerPort | undefined
  private unansweredPings = 0
  private nextId = 1

  /** `connect` throws where there are no shared workers. */
  constructor(connect: (listener: WorkerListener) => WorkerPort, own: Carrier) {
    this.own = own
    this.decided = new Promise((resolve) => (this.decide = resolve))
    try {
      this.port = connect({
        replied: (reply) => this.replied(reply),
        failed: () => this.leaveWorker(),
        hidden: () => this.cancelAll('the page was hidden'),
      })
      this.ping()
    } catch {
      this.leaveWorker()
    }
  }

  async send(request: CarriedRequest, signal: AbortSignal): Promise<Answer> {
    await this.decided
    signal.throwIfAborted()
    if (this.port === undefined) return this.own.send(request, signal)
    const id = this.nextId++
    const replies = new Inbox<WorkerReply>()
    this.replies.set(id, replies)
    signal.addEventListener('abort', () => this.cancel(id, signal.reason))
    const ask = (message: TabMessage): Promise<WorkerReply> => {
      this.port?.post(message)
      return replies.take()
    }
    const head = (await ask({ op: 'send', id, request })).head!
    const transport = head.transport === 'http' ? 'http' : 'shared-websocket'
    return { ...head, transport, read: async () => (await ask({ op: 'read', id })).piece }
  }

  private replied(reply: WorkerReply): void {
    this.unansweredPings = 0
    this.decide()
    const replies = this.replies.get(reply.id)
    if (reply.error === undefined) replies?.put(reply)
    else replies?.fail(new Error(reply.error))
  }

  private ping(): void {
    if (this.unansweredPings++ < maxUnansweredPings) this.port?.post({ op: 'ping', id: 0 })
    else this.leaveWorker()
  }

  private cancel(id: number, reason: unknown): void {
    this.replies.get(id)?.fail(reason)
    if (this.replies.delete(id)) this.port?.post({ op: 'cancel', id })
  }

  private cancelAll(why: string): void {
    for (const id of this.replies.keys()) this.cancel(id, new Error(why))
  }

  private leaveWorker(): void {
    clearInterval(this.timer)
    this.cancelAll('the shared worker is gone')
    this.port?.close()
    this.port = undefined
    this.decide()
  }

  close(): void {
    this.leaveWorker()
    this.own.close()
  }
}
