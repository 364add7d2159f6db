/**
 * Feeds the queues that this broker coordinates: scans their topics for jobs, and writes their dead letters. Shards can
 * only respond to requests, so one request waits at each coordinator until it has orders.
 * Runs on: main, from a cluster's first queue on. Touches: the rings, and other brokers through the forwarder.
 */
import { decode, encode } from '#core/coordinators/common/shapes.js'
import { type Answered, type Asked, shareMessages } from '#core/coordinators/share/messages.js'
import type { FrontEndServices } from '#core/frontend/front-end-services.js'
import { brokerCaller } from '#core/frontend/groups/broker-caller.js'
import { writeLetters } from '#core/frontend/queues/letter-writer.js'
import { LogScanner } from '#core/frontend/queues/log-scanner.js'

const retryMs = 100

/** The work for one coordinator. After any failure, a new session gets all unfinished orders again. */
interface Session {
  readonly partitionId: number
  readonly feeder: number
  /** By ticket: what ends a scan's wait for records. */
  readonly scans: Map<number, () => void>
  isOver: boolean
}

export class QueueFeeder {
  private readonly services: FrontEndServices
  private readonly scanner: LogScanner
  private readonly sessions = new Map<number, Session>()
  private isStopped = false

  constructor(services: FrontEndServices) {
    this.services = services
    this.scanner = new LogScanner(services)
    services.context.cluster.leaders?.onChange(() => this.review())
  }

  /** Call it when the metadata has changed, and periodically. */
  review(): void {
    const { link } = this.services.queues
    if (this.isStopped) return
    for (const coordinator of link.topic?.partitions ?? []) {
      const { partitionId } = coordinator
      if (this.sessions.has(partitionId) || !link.leads(coordinator)) continue
      const session = { partitionId, feeder: link.newId(), scans: new Map(), isOver: false }
      this.sessions.set(partitionId, session)
      this.run(session, this.serve(session))
    }
  }

  stop(): void {
    this.isStopped = true
    this.services.queues.endWait()
    for (const session of this.sessions.values()) this.end(session)
  }

  private async serve(session: Session): Promise<void> {
    const { feeder, scans } = session
    for (let isFirst = true; !session.isOver; isFirst = false) {
      const orders = await this.ask(session, 'orders', { feeder, isFirst })
      if (session.isOver) return
      for (const order of orders.scans) {
        const { ticket } = order
        scans.set(ticket, () => undefined)
        const onWait = (cancel: () => void): void => (scans.has(ticket) ? void scans.set(ticket, cancel) : cancel())
        const scan = this.scanner.scan(order, onWait)
        this.run(
          session,
          scan.then((result) => (scans.delete(ticket) ? this.ask(session, 'scanned', { feeder, ticket, result }) : {})),
        )
      }
      for (const order of orders.letters) {
        const written = writeLetters(this.services, order)
        this.run(
          session,
          written.then((result) => this.ask(session, 'lettersStored', { feeder, ticket: order.ticket, ...result })),
        )
      }
      for (const ticket of orders.cancelled) cancel(session, ticket)
    }
  }

  private run(session: Session, work: Promise<unknown>): void {
    work.catch(() => this.end(session))
  }

  private end(session: Session): void {
    if (session.isOver) return
    session.isOver = true
    for (const ticket of session.scans.keys()) cancel(session, ticket)
    if (this.isStopped) return
    this.services.context.loop.after(retryMs, () => {
      this.sessions.delete(session.partitionId)
      this.review()
    })
  }

  private async ask<Name extends 'orders' | 'scanned' | 'lettersStored'>(
    { partitionId }: Session,
    name: Name,
    asked: Asked<Name>,
  ): Promise<Answered<Name>> {
    const { groups, context } = this.services
    const { api, request, response } = shareMessages[name]
    const answer = groups.sendHere(brokerCaller, partitionId, api, encode(request, asked))
    context.router.flushShards()
    return decode(response, await answer)
  }
}

function cancel({ scans }: Session, ticket: number): void {
  const endWait = scans.get(ticket)
  scans.delete(ticket)
  endWait?.()
}
