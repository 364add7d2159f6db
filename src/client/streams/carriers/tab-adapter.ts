/**
 * Serves one tab in the shared worker. The tab pulls each piece of an answer, so nothing piles up for a slow or frozen
 * one. A tab sees only its own requests, and no token outlives its request here.
 * Runs on: the shared worker. Touches: the tab's port, the carrier that all tabs share.
 */
import type { Answer, AnswerHead, CarriedRequest, Carrier } from './carrier.js'

export type TabMessage =
  | { readonly op: 'send'; readonly id: number; readonly request: CarriedRequest }
  | { readonly op: 'read' | 'cancel' | 'ping'; readonly id: number }

/** Every message except `cancel` gets one reply. */
export interface WorkerReply {
  readonly id: number
  readonly head?: AnswerHead
  readonly piece?: Uint8Array | undefined
  readonly error?: string
}

interface Served {
  readonly ending: AbortController
  read?: Answer['read']
  lease?: ReturnType<typeof setTimeout>
}

export class TabAdapter {
  private readonly served = new Map<number, Served>()
  private readonly carrier: Carrier
  private readonly reply: (reply: WorkerReply) => void
  private readonly leaseMs: number

  /** A crashed tab sends no cancel, so a request ends when it isn't read for `leaseMs`. A tab that wakes up resumes. */
  constructor(carrier: Carrier, reply: (reply: WorkerReply) => void, leaseMs = 60_000) {
    this.carrier = carrier
    this.reply = reply
    this.leaseMs = leaseMs
  }

  async take(message: TabMessage): Promise<void> {
    const { id } = message
    if (message.op === 'cancel') return this.end(id)
    if (message.op === 'ping') return this.reply({ id })
    try {
      this.reply(await (message.op === 'send' ? this.send(id, message.request) : this.read(id)))
      const served = this.served.get(id)
      if (served !== undefined) served.lease = setTimeout(() => this.end(id), this.leaseMs)
    } catch (error) {
      this.end(id)
      this.reply({ id, error: (error as Error).message })
    }
  }

  private async send(id: number, request: CarriedRequest): Promise<WorkerReply> {
    const served: Served = { ending: new AbortController() }
    this.served.set(id, served)
    const { read, ...head } = await this.carrier.send(request, served.ending.signal)
    served.read = read
    return { id, head }
  }

  private async read(id: number): Promise<WorkerReply> {
    const served = this.served.get(id)
    if (served?.read === undefined) throw new Error('the page stopped reading for too long')
    clearTimeout(served.lease)
    return { id, piece: await served.read() }
  }

  private end(id: number): void {
    const served = this.served.get(id)
    this.served.delete(id)
    clearTimeout(served?.lease)
    served?.ending.abort()
  }
}
